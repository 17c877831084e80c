"""A real S3 server. Most tests read the backup that a release has stored, and need no cluster."""

import base64
import hashlib
import json
import os
import shutil
import tempfile
import time
import unittest
from collections import Counter
from datetime import UTC, datetime, timedelta
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from authlib.jose import RSAKey, jwt

from clusters import ClusterTest
from programs import PROGRAM, REPOSITORY, only_full, run
from s3_servers import KEY_ID, SECRET, Gate, minio, serving
from waiting import eventually

# MinIO names the role after the client.
ROLE = "arn:minio:iam:::role/" + base64.urlsafe_b64encode(hashlib.sha1(b"redoubt").digest()).decode().rstrip("=")


class Issuer(ThreadingHTTPServer):
    """Signs tokens as Kubernetes does for its pods."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Discovery)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.key = RSAKey.generate_key(options={"kid": "1"}, is_private=True)

    def token(self, audience: str) -> bytes:
        claims = {"iss": self.url, "sub": "node", "aud": audience, "exp": int(time.time()) + 3_600}
        return bytes(jwt.encode({"alg": "RS256", "kid": "1"}, claims, self.key))


class Discovery(BaseHTTPRequestHandler):
    server: Issuer

    def do_GET(self) -> None:
        self.send_response_only(200)
        self.end_headers()
        url = self.server.url
        self.wfile.write(json.dumps({"issuer": url, "jwks_uri": url, "keys": [self.server.key.as_dict()]}).encode())


@unittest.skipUnless(shutil.which("minio"), "needs micromamba, which installs from conda-forge")
class RealServer(ClusterTest):
    @classmethod
    def setUpClass(cls) -> None:
        cls.issuer = cls.enterClassContext(serving(Issuer()))
        openid = {"CONFIG_URL": cls.issuer.url, "CLIENT_ID": "redoubt", "ROLE_POLICY": "readwrite"}
        cls.s3 = cls.enterClassContext(minio(**{f"IDENTITY_OPENID_{key}": value for key, value in openid.items()}))
        cls.stored = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        archive = REPOSITORY / "Tests/ReleasedTests/0.2.0/store.tar.xz"
        run("tar", "-xf", archive, "-C", cls.stored, "--wildcards", "*backups/*", "*keys/backup.key")
        cls.make_bucket("vault")
        cls.upload("vault")

    @classmethod
    def make_bucket(cls, name: str) -> None:
        cls.s3.client.create_bucket(Bucket=name, ObjectLockEnabledForBucket=True)
        cls.lock(name)

    @classmethod
    def lock(cls, name: str) -> None:
        lock = {"ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "COMPLIANCE", "Days": 1}}}
        cls.s3.client.put_object_lock_configuration(Bucket=name, ObjectLockConfiguration=lock)

    @classmethod
    def put(cls, bucket: str, key: str, body: bytes) -> None:
        checksum = base64.b64encode(hashlib.md5(body).digest()).decode()
        cls.s3.client.put_object(Bucket=bucket, Key=key, Body=body, ContentMD5=checksum)

    @classmethod
    def upload(cls, bucket: str) -> list[str]:
        keys = [str(file.relative_to(cls.stored)) for file in cls.stored.glob("backups/*/*/*")]
        for key in keys:
            cls.put(bucket, key, (cls.stored / key).read_bytes())
        return keys

    def setUp(self) -> None:
        super().setUp()
        self.variables = {
            "PATH": os.environ["PATH"],
            "AWS_ENDPOINT_URL": f"https://127.0.0.1:{self.s3.port}",
            "AWS_CA_BUNDLE": str(self.s3.certificate),
            "AWS_ACCESS_KEY_ID": KEY_ID,
            "AWS_SECRET_ACCESS_KEY": SECRET,
        }

    def verify(self, *words: str, bucket: str = "vault", fails: bool = False, **variables: str) -> str:
        source = ["--from", f"s3://{bucket}/backups", "--key", self.stored / "keys/backup.key", "--patience", 0]
        return run(PROGRAM, "backup", "verify", *source, *words, fails=fails, environment=self.variables | variables)

    def go_through_proxy(self) -> Gate:
        gate = self.enterContext(serving(Gate(self.s3.port)))
        self.variables |= {"https_proxy": gate.url, "AWS_ENDPOINT_URL": "https://eu.s3.test"}
        return gate

    def test_authorities_come_from_the_environment(self) -> None:
        self.assertEqual(self.verify(), self.verify(AWS_CA_BUNDLE="", SSL_CERT_FILE=str(self.s3.certificate)))
        self.assertIn("not signed by an authority known here", self.verify(fails=True, AWS_CA_BUNDLE=""))
        self.verify(SSL_CERT_FILE=str(self.folder / "none.crt"))
        self.assertIn("none.crt cannot be used", self.verify(fails=True, AWS_CA_BUNDLE=str(self.folder / "none.crt")))

    def test_a_proxy_is_the_way_out(self) -> None:
        gate = self.go_through_proxy()
        self.verify()
        self.assertEqual(set(gate.tunnels), {"eu.s3.test:443"})
        # The certificate has the proxy's IP address, which proves nothing about these.
        for host in "s3.test", "a.eu.s3.test":
            self.assertIn(f"does not name {host}", self.verify(fails=True, AWS_ENDPOINT_URL=f"https://{host}"))
        refusal = self.verify(fails=True, https_proxy=gate.url.replace("p%40ss", "hush"))
        self.assertIn("answers 407", refusal)
        self.assertNotIn("hush", refusal)

    def test_a_web_identity_is_exchanged_for_credentials(self) -> None:
        token = self.folder / "token"
        self.variables |= {"AWS_ACCESS_KEY_ID": "", "AWS_ROLE_ARN": ROLE, "AWS_WEB_IDENTITY_TOKEN_FILE": str(token)}
        token.write_bytes(self.issuer.token("redoubt") + b"\n")
        self.verify()
        token.write_bytes(self.issuer.token("another"))
        self.assertRegex(self.verify(fails=True), "refuses the web identity .*: 400 InvalidParameterValue")

    def test_a_process_runs_again_only_when_its_credentials_are_refused(self) -> None:
        config, answers = self.folder / "config", self.folder / "next answers"
        command = f'echo noise >&2; head -n 1 "{answers}"; sed -i 1d "{answers}"'
        config.write_text(f"[profile backup]\ncredential_process = {command}\n")
        self.variables |= {"AWS_ACCESS_KEY_ID": "", "AWS_CONFIG_FILE": str(config), "AWS_PROFILE": "backup"}
        end = (datetime.now(UTC) + timedelta(hours=1)).isoformat()
        good = {"Version": 1, "AccessKeyId": KEY_ID, "SecretAccessKey": SECRET, "Expiration": end}
        answers.write_text(f"{json.dumps(good | {'AccessKeyId': 'revoked'})}\n{json.dumps(good)}\nleft\n")
        self.verify()
        self.assertEqual(answers.read_text(), "left\n")
        config.write_text("[profile backup]\ncredential_process = echo no JSON\n")
        self.assertIn("credential_process must print a JSON object", self.verify(fails=True))

    def test_locked_files_are_read_behind_delete_markers_and_newer_versions(self) -> None:
        self.make_bucket("deleted")
        keys = self.upload("deleted")
        whole, moment = self.verify(bucket="deleted"), datetime.now(UTC).isoformat()
        self.assertEqual(self.verify("--deleted-since", moment, bucket="deleted"), whole)
        for key in keys:
            self.put("deleted", key, b"overwritten")
            self.s3.client.delete_object(Bucket="deleted", Key=key)
        self.assertIn("--deleted-since", self.verify(bucket="deleted", fails=True))
        self.assertEqual(self.verify("--deleted-since", moment, bucket="deleted"), whole)

    @only_full
    def test_pieces_are_renewed_under_an_age_rule_and_under_a_lock(self) -> None:
        client, credentials = self.s3.client, self.folder / "credentials"
        client.create_bucket(Bucket="terms", ObjectLockEnabledForBucket=True)
        credentials.write_text(f"aws_access_key_id={KEY_ID}\naws_secret_access_key={SECRET}\n")
        cluster = self.cluster(backup={"retention": {"enabled": False}, "s3": {"credentials": str(credentials)}})
        cluster.variables |= self.variables
        cluster.script("up", "--no-sample", "--backup", "s3://terms")
        cluster.wait_for("full")

        def copies() -> Counter[str]:
            listing = client.list_objects_v2(Bucket="terms", Prefix=f"{cluster.name}/pieces/")
            return Counter(file["Key"][-41:] for file in listing.get("Contents", []))

        def share_a_piece_and_replace_it() -> None:
            for is_paying in True, False, True:
                if is_paying:
                    cluster.pay(1)
                cluster.redoubt("backup", "now")

        def check_renewal(*, warns: bool) -> None:
            earlier = copies()
            share_a_piece_and_replace_it()
            eventually("a copy", lambda: any(count > 1 for tag, count in copies().items() if tag not in earlier))
            self.assertEqual(any("s3:GetObjectRetention" in cluster.log(node) for node in (1, 2, 3)), warns)

        share_a_piece_and_replace_it()
        cluster.redoubt("backup", "now")
        self.assertEqual(set(copies().values()), {1})
        rule = {"ID": "old", "Status": "Enabled", "Filter": {"Prefix": ""}, "Expiration": {"Days": 40}}
        client.put_bucket_lifecycle_configuration(Bucket="terms", LifecycleConfiguration={"Rules": [rule]})
        check_renewal(warns=False)
        client.delete_bucket_lifecycle(Bucket="terms")
        self.lock("terms")
        check_renewal(warns=False)

        actions = ["s3:GetObject", "s3:PutObject", "s3:ListBucket"]
        statement = {"Effect": "Allow", "Action": actions, "Resource": ["arn:aws:s3:::*"]}
        policy = json.dumps({"Version": "2012-10-17", "Statement": [statement]})
        least = self.s3.token_service.assume_role(RoleArn=ROLE, RoleSessionName="node", Policy=policy)["Credentials"]
        form = (
            "aws_access_key_id={AccessKeyId}\naws_secret_access_key={SecretAccessKey}\naws_session_token={SessionToken}"
        )
        credentials.write_text(form.format(**least))
        check_renewal(warns=True)
        self.assertEqual(cluster.redoubt("backup", "verify")["faults"], [])

    @only_full
    def test_a_cluster_backs_up_through_a_proxy_with_credentials_that_expire(self) -> None:
        self.make_bucket("live")
        self.go_through_proxy()
        credentials, calls = self.folder / "credentials", self.folder / "calls"
        answer = json.dumps({"Version": 1, "AccessKeyId": KEY_ID, "SecretAccessKey": SECRET, "Expiration": "%s"})
        command = f"echo $PPID >>{calls}; printf '{answer}' $(date -Iseconds -d '6 seconds')"
        credentials.write_text(f"credential_process = {command}\n")
        cluster = self.cluster(backup={"log_seconds": 1, "s3": {"credentials": str(credentials)}})
        cluster.variables |= self.variables
        cluster.script("up", "--no-sample", "--backup", "s3://live")
        cluster.wait_for("test")
        with cluster.load():
            eventually("renewals", lambda: max(Counter(calls.read_text().split()).values()) > 3)
        index, digest = cluster.digest()
        cluster.wait_for("log", index)
        self.assertEqual(cluster.restored_digest(index), digest)

        moment = datetime.now(UTC).isoformat()
        # They sort first, and fill more than one page of the list of versions.
        for number in range(1_001):
            self.put("live", f"-/{number}", b"x")
        for file in self.s3.client.list_objects_v2(Bucket="live", Prefix=cluster.name)["Contents"]:
            self.s3.client.delete_object(Bucket="live", Key=file["Key"])
        words = ["backup", "verify", "--level", "restore", "--to", index, "--deleted-since", moment]
        self.assertEqual(cluster.redoubt(*words)["digest"], digest)
