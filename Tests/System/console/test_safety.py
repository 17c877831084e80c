"""What comes from outside: names that are no markup, scripts that do not run, and requests of other pages."""

from __future__ import annotations

import json
import ssl
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import quote

from desk import RUN, UNFOLD, ConsoleTest, Desk
from programs import IS_SHORT

NAMES = [
    """<img class=planted src=x onerror=alert(1)>"'><b class=planted>&amp;{{7*7}}</b>""",
    "שלום (עולם) مرحبا",
    "=1+1 " + "long " * 20 + "name",
]
# The elements that have this text where its direction could change the order of what stands beside it.
# The editor's coloured copy must lie exactly behind its textarea.
LOOSE = """(text => {
    const isIsolated = holder => holder.closest('bdi, [dir=auto], option, textarea, .editor .copy, title')
        || holder.textContent.trim() === text && getComputedStyle(holder).display !== 'inline'
    const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT)
    const found = []
    while (texts.nextNode()) {
        const { data, parentElement: holder } = texts.currentNode
        if (data.includes(text) && !data.startsWith('\u2068') && !isIsolated(holder)) found.push(holder.outerHTML)
    }
    return found
})"""

ELSEWHERE = b"""<!doctype html><title>Elsewhere</title>
<form method="post" enctype="text/plain" target="frame"><input name="body"></form><iframe name="frame"></iframe>"""
# A form can send any text, but no header of its own.
SUBMIT = """(url, text) => new Promise(resolve => {
    const [form, frame] = [document.querySelector('form'), document.querySelector('iframe')]
    form.elements[0].name = text.slice(0, -2)
    form.elements[0].value = ''
    form.action = url
    frame.onload = resolve
    form.submit()
})"""
# Returns what the page could read of the answer.
FETCH = """(url, options) => fetch(url, { credentials: 'include', ...options })
    .then(async answer => answer.type === 'opaque' ? '' : `${answer.status} ${await answer.text()}`, () => '')"""


class ElsewhereHandler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response(200)
        self.send_header("Content-Type", "text/html")
        self.end_headers()
        self.wfile.write(ELSEWHERE)

    def log_request(self, code: int | str = "-", size: int | str = "-") -> None:
        pass


class SafetyTests(ConsoleTest):
    def check_text(self, desk: Desk, name: str, place: str, **query: str) -> None:
        with self.subTest(place=place.split("/")[0], name=name):
            desk.show(place, **query)
            self.check_shown(desk, name)

    def check_shown(self, desk: Desk, name: str) -> None:
        desk.settle()
        desk.page.until(lambda: desk.page.evaluate(UNFOLD) or name in desk.page.text(), "the name is shown")
        desk.settle()
        self.assertEqual(desk.page.evaluate("document.querySelectorAll('.planted').length"), 0)
        self.assertEqual(desk.page.evaluate(f"{LOOSE}({json.dumps(name)})"), [])

    def test_names_from_outside_show_as_text(self) -> None:
        for number, text in enumerate([f"{NAMES[1]} {NAMES[0]}"] if IS_SHORT else NAMES):
            name = f"{text} {RUN}"
            # An analyst's name comes from outside too.
            token = self.nodes.token(name, "operator")
            self.office.list_merchant("watched_merchants", name)
            fields = ("user_id", "merchant", "merchant_id", "device_id", "location", "reference")
            details = dict.fromkeys(("note", "email", "card", "customer_name", "shipping_address"), name)
            own = {"fields": details, "outcome": "authorised", "outcome_code": name[:64].strip()}
            [other, alert] = self.office.pay([{"user_id": name, "merchant": name}, dict.fromkeys(fields, name) | own])
            self.office.ask("POST", f"/alerts/{alert}/review", json.dumps({"action": "note", "note": name}), token)
            kept = f"outside_{RUN}_{number}"
            self.office.ask("PUT", f"/lists/{kept}", json.dumps({"kind": "user", "description": name}), token)
            entry = json.dumps({"entries": [name], "reason": name})
            self.office.ask("POST", f"/lists/{kept}/entries", entry, token)
            self.office.ask("POST", f"/transactions/{other}/allowance", json.dumps({"reason": name}), token)
            described = {"rules": self.office.ask("GET", "/rules")["rules"]}
            described["edit"] = {"id": "trusted_user", "description": name}
            rules = {
                "rules": self.office.ask("POST", "/rules/validate", json.dumps(described))["text"],
                "comment": name,
            }
            self.office.ask("PUT", "/rules", json.dumps(rules), token)

            desk = self.watched(Desk(self.browser, self.office.url, token))
            self.check_text(desk, name, "queue", merchant=name)
            self.check_text(desk, name, "payments", contains=name)
            for place in (f"payments/{alert}", f"payments/{other}", "lists", f"lists/{kept}", "rules", "rules/text"):
                self.check_text(desk, name, place)
            self.check_text(desk, name, "supervision/budget")
            self.check_text(desk, name, "supervision/access")
            for key in ("l", "b"):
                desk.show(f"payments/{alert}")
                desk.page.until(
                    lambda desk=desk: desk.page.find("button", "^confirm and block"), "the actions are there"
                )
                desk.page.press(key)
                desk.page.see("Cancel")
                self.check_shown(desk, name)
                desk.page.press("Escape")
            for kind in ("customers", "merchants", "merchant-names", "devices"):
                self.check_text(desk, name, f"{kind}/{quote(name, safe='')}")
            self.office.reject({"user_id": name, "merchant": name, "transaction_id": alert})
            self.check_text(desk, json.dumps(name, ensure_ascii=False)[1:-1], "cluster")

    def test_names_from_outside_leave_as_they_came(self) -> None:
        for text in NAMES:
            name = f"{text} export {RUN}"
            self.office.list_merchant("watched_merchants", name)
            [paid] = self.office.pay([{"user_id": name, "merchant": name}])
            alert = self.office.ask("GET", f"/alerts/{paid}?consistency=linearizable")
            index = int(alert["position"].split(".")[0])
            streamed = self.office.streamed(after=f"{index - 1}.0")
            for payment in (
                self.office.ask("GET", f"/transactions/{paid}"),
                alert["transaction"],
                streamed["transaction"],
            ):
                self.assertEqual((payment["user_id"], payment["merchant"]), (name, name))

    def test_a_script_of_somebody_else_does_not_run(self) -> None:
        """Nor does it go unnoticed: the other tests rely on that."""
        page = self.log_in("ada").page
        script = "Object.assign(document.createElement('script'), { text: 'window.isHere = true' })"
        page.evaluate(f"document.body.append({script})")
        page.until(lambda: page.problems, "the violation is noted")
        self.assertFalse(page.evaluate("'isHere' in window"))
        page.forgive("^security: .* Content Security Policy")

    def test_a_page_elsewhere_changes_nothing(self) -> None:
        """It is on another port of this machine, to which browsers send the cookie too."""
        [alert] = self.raise_alerts(1, f"Elsewhere {RUN}")
        desk = self.log_in("ada", "operator")
        paths = (f"/alerts/{alert}", "/alerts/counts", "/models", "/rules/history")
        before = [self.office.ask("GET", path) for path in paths]

        server = ThreadingHTTPServer(("127.0.0.1", 0), ElsewhereHandler)
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(self.nodes.home / "node-1/node.crt", self.nodes.home / "node-1/node.key")
        server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever).start()
        page = self.browser.open(f"https://127.0.0.1:{server.server_port}/", desk.page.profile)

        review = '{"action":"dismiss","note":"="}'
        node = self.office.url
        for path, body in (("/alerts/next", "{}"), (f"/alerts/{alert}/review", review), ("/models/rollback", "{}")):
            url = json.dumps(node + path)
            page.evaluate(f"({SUBMIT})({url}, {json.dumps(body)})")
            plain = {"method": "POST", "body": body, "mode": "no-cors"}
            marked = {"method": "POST", "body": body, "headers": {"Redoubt-Console": "1"}}
            for options in (plain, marked):
                self.assertEqual(page.evaluate(f"({FETCH})({url}, {json.dumps(options)})"), "")
        for method, path in (("GET", "/alerts"), ("DELETE", "/console/session")):
            options = {"method": method}
            self.assertEqual(page.evaluate(f"({FETCH})({json.dumps(node + path)}, {json.dumps(options)})"), "")
        # The cookie was there: without it the answer would be 401.
        self.assertTrue(any(" 403 " in problem for problem in page.problems), page.problems)
        self.assertFalse(any(" 401 " in problem for problem in page.problems), page.problems)
        self.browser.close(page)

        self.assertEqual([self.office.ask("GET", path) for path in paths], before)
        # The same request of the console itself counts.
        desk.page.press("g")
        desk.page.see("you")
