"""The console's single sign-on: as its page asks the nodes, and in a browser."""

from __future__ import annotations

import hashlib
import json
import shutil
import unittest
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from itertools import cycle
from typing import Any
from urllib.parse import parse_qsl, urlsplit

from browser import PROGRAM, Browser, Page
from clusters import NODES, Cluster, new_folder
from programs import only_full
from strict_provider import SECRET, Behaviour, StrictProvider, encoded
from waiting import eventually

HOME = "https://127.0.0.1/console/"
RENEW = {"renew": True}


class SignOn(unittest.TestCase):
    provider: StrictProvider
    nodes: Cluster

    @classmethod
    def setUpClass(cls) -> None:
        cls.provider = cls.enterClassContext(StrictProvider())
        cls.addClassCleanup(cls.provider.shutdown)
        folder = new_folder()
        cls.addClassCleanup(shutil.rmtree, folder)
        secret = folder / "client.secret"
        secret.touch(0o600)
        secret.write_text(SECRET)
        cls.nodes = Cluster(folder / "cluster", 1, {"tokens": {"provider": cls.provider.settings(str(secret))}})
        cls.addClassCleanup(cls.nodes.script, "down", "--wipe")
        cls.nodes.script("up", "--no-sample")
        cls.addClassCleanup(cls.nodes.check_equal)

    def setUp(self) -> None:
        self.now = self.provider.now = Behaviour()
        self.cookie = self.location = ""
        self.balancer = cycle(NODES)

    def send(self, method: str, body: object = None, status: int | None = 200) -> Any:
        """Each request goes to another node."""
        with closing(self.nodes.connect(next(self.balancer))) as connection:
            headers = {"Redoubt-Console": "1", "Cookie": self.cookie}
            connection.request(method, "/console/session", json.dumps(body) if body else None, headers)
            answer = connection.getresponse()
            text = answer.read()
        self.assertEqual(answer.status, status or answer.status, text)
        self.assertLess(len(str(answer.headers)), 4000)
        self.cookie, _, self.attributes = answer.getheader("Set-Cookie", self.cookie).partition(";")
        self.location = answer.getheader("Location", "")
        return json.loads(text or "{}")

    def sign_on(self, status: int = 204) -> Any:
        asked = dict(parse_qsl(urlsplit(self.nodes.ask("GET", "/console/sign-on")["authorization_endpoint"]).query))
        code = self.provider.code(asked | {"code_challenge": encoded(hashlib.sha256(b"v" * 43).digest())})
        return self.send("POST", {"code": code, "code_verifier": "v" * 43, "redirect_uri": HOME}, status)

    def wait_until_due(self) -> None:
        eventually(
            "a due renewal", lambda: not any(self.send("GET", status=None).get("renew_in_seconds") for _ in NODES)
        )

    def renew(self, status: int = 200) -> Any:
        self.wait_until_due()
        return self.send("POST", RENEW, status)

    def test_the_access_token_is_for_the_api(self) -> None:
        self.sign_on()
        self.assertEqual(self.send("GET")["roles"], ["supervisor"])

    def test_the_cookie_lasts_a_working_day(self) -> None:
        self.sign_on()
        self.assertAlmostEqual(int(self.attributes.split("Max-Age=")[1].split(";")[0]), 12 * 3600, delta=60)

    def test_the_secret_goes_either_way(self) -> None:
        for method in ("basic", "post"):
            self.now.method = method
            for _ in NODES:
                self.sign_on()

    def test_the_reason_is_shown_and_logged(self) -> None:
        self.now.refusal = 400, {"error": "invalid_request", "error_description": f"E17:\nnot with {SECRET}"}
        self.assertIn("invalid_request: E17: not with ***", self.sign_on(401)["detail"])
        eventually("the warning", lambda: "E17: not with ***" in self.nodes.log(1))

    def test_200_groups_and_a_renewal_without_an_id_token(self) -> None:
        self.now.groups = [*(str(uuid.uuid4()) for _ in range(199)), "staff"]
        self.now.permissions, self.now.renews_id_token = [], False
        self.sign_on()
        self.assertEqual([self.send("GET")["roles"] for _ in NODES], [["viewer"]] * 3)
        self.assertEqual((self.renew()["roles"], self.now.renewals), (["viewer"], 1))

    def test_a_refresh_token_that_does_not_fit(self) -> None:
        self.now.refresh_bytes = 4000
        self.sign_on()
        self.assertNotIn("renew_in_seconds", self.send("POST", RENEW))
        eventually("the warning", lambda: "does not fit into a cookie" in self.nodes.log(1))

    def test_renewals_bring_new_roles_until_a_revocation(self) -> None:
        self.sign_on()
        self.wait_until_due()
        with ThreadPoolExecutor(6) as pool:
            list(pool.map(self.send, ["GET"] * 6))
        self.now.refusal = 502, {}
        self.renew(503)
        self.now.refusal, self.now.permissions = None, ["staff"]
        self.assertEqual(self.renew()["roles"], ["viewer"])
        self.renew()
        self.nodes.ask("POST", "/revocations", json.dumps({"subject": self.now.subject}))
        eventually("the revocation", lambda: all("detail" in self.send("GET", status=None) for _ in NODES))
        self.assertEqual(self.renew(401)["detail"], "the token is revoked")
        self.assertEqual((self.now.renewals, self.now.reuses), (2, 0))

    def test_a_logout_reaches_the_provider(self) -> None:
        self.now.refresh_bytes = 700
        self.sign_on()
        copy = self.cookie
        self.send("DELETE", status=204)
        asked = dict(parse_qsl(urlsplit(self.location).query))
        self.assertTrue(asked.pop("id_token_hint"))
        self.assertEqual(asked, {"client_id": "console", "post_logout_redirect_uri": HOME})
        self.send("GET", status=401)
        self.cookie = copy
        self.assertIn("*** has no session", self.renew(401)["detail"])
        self.assertEqual(self.cookie, "redoubt=")

    @only_full
    def test_repeated_logouts_leave_room_for_renewals(self) -> None:
        self.balancer = cycle([2])
        self.sign_on()
        ended = self.cookie
        self.sign_on()
        self.wait_until_due()
        with closing(self.nodes.connect(2)) as connection:
            for _ in range(400):
                connection.request("DELETE", "/console/session", None, {"Redoubt-Console": "1", "Cookie": ended})
                connection.getresponse().read()
        self.send("POST", RENEW)
        self.assertEqual(self.now.renewals, 1)

    @only_full
    def test_a_login_outlasts_its_token_and_restarts_but_keeps_its_subject(self) -> None:
        self.now.seconds = 10
        self.sign_on()
        for node in NODES:
            self.nodes.script("restart", node)
        eventually("the token's end", lambda: self.send("GET", status=None).get("detail") == "the token has expired")
        self.now.seconds = 3600
        self.renew()
        self.assertEqual({self.send("GET")["subject"] for _ in NODES}, {self.now.subject})
        self.now.subject = "eve"
        self.assertIn("another subject", self.renew(401)["detail"])

    @unittest.skipUnless(shutil.which(PROGRAM), "needs Debian")
    def test_tabs_renew_in_turn_and_keep_what_was_typed(self) -> None:
        def asks(page: Page) -> bool:
            return bool(page.evaluate("document.querySelector('#login').open"))

        browser = self.enterContext(Browser())
        url = f"https://127.0.0.1:{self.nodes.port(1)}/console/#/rules"
        first = browser.open(url)
        first.click("button", "single sign-on")
        first.see(self.now.subject)
        tabs = [first, browser.open(url, first.profile)]
        tabs[1].see(self.now.subject)
        before = self.now.renewals
        first.until(lambda: self.now.renewals >= before + 2, "the tabs renew the login")
        self.assertEqual(self.now.reuses, 0)

        first.click("searchbox")
        first.write("half a thought")
        self.now.refusal = 400, {"error": "invalid_grant", "error_description": "the shift is over"}
        reason = "document.querySelector('#login-error').textContent"
        first.until(lambda: any("the shift is over" in tab.evaluate(reason) for tab in tabs), "the login ends")
        for tab in tabs:
            tab.evaluate(
                "void import('./lib/api.js').then(api => api.get('/rules')).then(() => window.isAnswered = true)"
            )
        first.until(lambda: all(map(asks, tabs)), "both tabs ask for a login")
        self.now.refusal = None
        first.click("button", "single sign-on")
        first.until(lambda: all(tab.evaluate("window.isAnswered") for tab in tabs), "the requests go on")
        self.assertEqual(first.evaluate("document.querySelector('#search input').value"), "half a thought")

        first.click("button", "log out")
        first.until(lambda: "/end_session" in self.now.visits and all(map(asks, tabs)), "both tabs are logged out")
        first.click("button", "single sign-on")
        first.see(self.now.subject)
        self.assertEqual(self.now.visits["/authorization"].get("prompt"), "login")
        for tab in tabs:
            tab.forgive(r"^network: .* 401 ")
            self.assertEqual(tab.problems, [])
