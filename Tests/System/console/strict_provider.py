"""An OpenID provider that takes each refresh token once, and holds the client to one way of sending its secret."""

from __future__ import annotations

import base64
import hashlib
import json
import secrets
import threading
import time
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.parse import parse_qsl, quote, urlencode, urlsplit

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

API = "https://fraud.bank.example"
SECRET = "a secret: 100% +/"
Form = dict[str, str]


def encoded(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


@dataclass
class Behaviour:
    """What a test asks of the provider, and what the provider has seen."""

    subject: str = field(default_factory=lambda: f"ada-{secrets.token_hex(4)}")
    # In the access token, if the sign-on named the API. Without any, that token is opaque.
    permissions: list[str] = field(default_factory=lambda: ["fraud-leads"])
    # In the ID token.
    groups: list[str] = field(default_factory=list)
    method: str = "post"
    # Tokens last this long at the nodes, which add 30 s for clocks.
    seconds: int = 3600
    refresh_bytes: int = 1800
    renews_id_token: bool = True
    refusal: tuple[int, Form] | None = None
    refresh_tokens: dict[str, Form] = field(default_factory=dict)
    renewals: int = 0
    reuses: int = 0
    visits: dict[str, Form] = field(default_factory=dict)


class StrictProvider(ThreadingHTTPServer):
    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.issuer = f"http://127.0.0.1:{self.server_port}"
        self.now = Behaviour()
        self._key = Ed25519PrivateKey.generate()
        self._codes: dict[str, Form] = {}
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def settings(self, secret_file: str) -> dict[str, Any]:
        return {
            "issuer": self.issuer,
            "audience": [API, "console"],
            "roles_claim": ["permissions", "groups"],
            "roles": {"viewer": ["staff"], "supervisor": ["fraud-leads"]},
            "console": {"client_id": "console", "client_secret": secret_file, "audience": API},
        }

    def code(self, asked: Form) -> str:
        self._codes[code := secrets.token_hex(16)] = asked
        return code

    def answer(self, path: str, form: Form, authorization: str | None) -> tuple[int, Any]:
        """The status, and a document or the address of a redirect."""
        self.now.visits[path] = form
        if path == "/keys":
            point = encoded(self._key.public_key().public_bytes_raw())
            return 200, {"keys": [{"kty": "OKP", "crv": "Ed25519", "kid": "k", "x": point}]}
        if path == "/authorization":
            return 302, f"{form['redirect_uri']}?{urlencode({'code': self.code(form), 'state': form['state']})}"
        if path == "/end_session":
            return 302, form["post_logout_redirect_uri"]
        if path not in ("/token", "/revocation"):
            names = ("authorization", "token", "revocation", "end_session")
            return 200, {f"{name}_endpoint": f"{self.issuer}/{name}" for name in names} | {
                "issuer": self.issuer,
                "jwks_uri": f"{self.issuer}/keys",
                "token_endpoint_auth_methods_supported": ["client_secret_basic", "client_secret_post"],
            }
        basic = "Basic " + base64.b64encode(f"console:{quote(SECRET, safe='')}".encode()).decode()
        expected = (basic, None) if self.now.method == "basic" else (None, SECRET)
        if (authorization, form.get("client_secret")) != expected:
            return 401, {"error": "invalid_client"}
        if self.now.refusal:
            return self.now.refusal
        if path == "/revocation":
            self.now.refresh_tokens.pop(form["token"], None)
            return 200, {}
        return self._grant(form)

    def _grant(self, form: Form) -> tuple[int, Any]:
        now = self.now
        if "code" in form:
            asked = self._codes.pop(form["code"], {})
            if asked.get("code_challenge") != encoded(hashlib.sha256(form["code_verifier"].encode()).digest()):
                return 400, {"error": "invalid_grant"}
        elif asked := now.refresh_tokens.pop(form["refresh_token"], {}):
            # Time for a second tab to send the same token.
            time.sleep(0.2)
            now.renewals += 1
        else:
            now.reuses += 1
            return 400, {"error": "invalid_grant", "error_description": f"{form['refresh_token']} has no session"}
        now.refresh_tokens[refresh := secrets.token_hex(now.refresh_bytes // 2)] = asked
        # A renewal is due after a second.
        answer = {"access_token": "opaque", "refresh_token": refresh, "expires_in": 3}
        if now.permissions and asked.get("audience") == API:
            answer["access_token"] = self._token(aud=API, permissions=now.permissions)
        if "code" in form or now.renews_id_token:
            answer["id_token"] = self._token(aud="console", groups=now.groups)
        return 200, answer

    def _token(self, **claims: object) -> str:
        second = int(time.time())
        claims |= {"iss": self.issuer, "sub": self.now.subject, "iat": second, "exp": second + self.now.seconds - 30}
        text = ".".join(encoded(json.dumps(part).encode()) for part in ({"alg": "EdDSA", "kid": "k"}, claims))
        return f"{text}.{encoded(self._key.sign(text.encode()))}"


class Handler(BaseHTTPRequestHandler):
    server: StrictProvider

    def do_GET(self) -> None:
        url = urlsplit(self.path)
        form = url.query or self.rfile.read(int(self.headers["Content-Length"] or 0)).decode()
        status, content = self.server.answer(url.path, dict(parse_qsl(form)), self.headers["Authorization"])
        body = json.dumps(content).encode()
        self.send_response_only(status)
        if status == 302:
            self.send_header("Location", content)
        # Cuts the tie between the console and the window that it has opened.
        self.send_header("Cross-Origin-Opener-Policy", "same-origin")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_GET
