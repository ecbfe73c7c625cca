"""Drives one tab of a headless Chromium through the DevTools protocol, over a pair of pipes."""
import base64
import json
import os
import subprocess
from pathlib import Path
from typing import Any

OPTIONS = [
    "--headless", "--no-sandbox", "--disable-gpu", "--disable-quic", "--no-first-run", "--hide-scrollbars",
    "--disable-background-networking", "--disable-component-update", "--disable-sync", "--no-proxy-server",
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "--remote-debugging-pipe",
]


class Browser:
    def __init__(self, chromium: str, directory: Path) -> None:
        self.downloads = directory / "downloads"
        self.complaints: list[str] = []  # uncaught exceptions, dialogs, and violations of the page's policy
        self._sent = 0
        self._received = b""
        self._session: dict[str, str] = {}
        # Chromium reads from descriptor 3, and writes to 4.
        with open(directory / "chromium.log", "wb") as log:
            command = [chromium, *OPTIONS, f"--user-data-dir={directory / 'profile'}", "about:blank"]
            self._process = subprocess.Popen(
                ["sh", "-c", 'exec "$@" 3<&0 4>&1 </dev/null >&2', "sh", *command],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, bufsize=0,
            )
        self.call("Browser.setDownloadBehavior", behavior="allow", downloadPath=str(self.downloads))
        self.call("Browser.grantPermissions", permissions=["clipboardReadWrite", "clipboardSanitizedWrite"])
        tab = self.call("Target.createTarget", url="about:blank")["targetId"]
        self._session = {"sessionId": self.call("Target.attachToTarget", targetId=tab, flatten=True)["sessionId"]}
        for domain in ("Page", "Runtime", "Log"):
            self.call(f"{domain}.enable")
        self.call("Emulation.setFocusEmulationEnabled", enabled=True)
        self.look_like(width=1200)

    def close(self) -> None:
        self._process.stdin.close()  # Chromium ends with its pipe
        self._process.wait()

    def call(self, method: str, **parameters: Any) -> dict:
        self._sent += 1
        request = {"id": self._sent, "method": method, "params": parameters, **self._session}
        self._process.stdin.write(json.dumps(request).encode() + b"\0")
        while (message := self._receive()).get("id") != self._sent:
            self._note(message)
        assert "error" not in message, f"{method}: {message['error']}"
        return message["result"]

    def value(self, expression: str) -> Any:
        answer = self.call("Runtime.evaluate", expression=expression, returnByValue=True, awaitPromise=True)
        assert "exceptionDetails" not in answer, f"{expression}: {answer['result'].get('description')}"
        return answer["result"].get("value")

    def text(self, selector: str) -> str:
        """The visible text of all elements that match."""
        return self.value(f"{_all(selector)}.filter(e => e.checkVisibility()).map(e => e.innerText).join('\\n')")

    def press(self, selector: str, text: str = "") -> None:
        """Uses the keyboard on the first element that matches and has `text` in its content or label."""
        has_text = f"e => (e.ariaLabel ?? e.innerText).includes({json.dumps(text)})"
        self.value(f"{_all(selector)}.find({has_text}).focus()")
        for kind in ("keyDown", "keyUp"):
            self.call("Input.dispatchKeyEvent", type=kind, key="Enter", text="\r", windowsVirtualKeyCode=13)

    def look_like(self, width: int, scheme: str = "light") -> None:
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=800, deviceScaleFactor=1, mobile=False)
        self.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])

    def screenshot(self, path: Path) -> None:
        size = self.call("Page.getLayoutMetrics")["cssContentSize"]
        picture = self.call("Page.captureScreenshot", captureBeyondViewport=True, clip={**size, "scale": 1})
        path.write_bytes(base64.b64decode(picture["data"]))

    def _receive(self) -> dict:
        while b"\0" not in self._received:
            piece = os.read(self._process.stdout.fileno(), 1 << 20)
            assert piece, "Chromium has ended"
            self._received += piece
        message, _, self._received = self._received.partition(b"\0")
        return json.loads(message)

    def _note(self, event: dict) -> None:
        method, details = event.get("method"), event.get("params", {})
        assert method != "Page.javascriptDialogOpening", "the page has opened a dialog"
        is_violation = method == "Log.entryAdded" and details["entry"]["source"] == "security"
        if is_violation or method == "Runtime.exceptionThrown":
            self.complaints.append(json.dumps(details))


def _all(selector: str) -> str:
    return f"[...document.querySelectorAll({json.dumps(selector)})]"
