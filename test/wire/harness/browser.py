"""Drives a headless Chromium over its debugging pipe: JSON messages, each ended by a zero byte."""

import base64
import json
import os
import select
import shutil
import signal
import subprocess
import tempfile
import time
import unittest

from .server import Timeout, die_with_parent, server_binary, wait_until

NAMES = ("chromium", "chromium-browser", "google-chrome", "google-chrome-stable")


def find():
    """The browser's path, or None."""
    return os.environ.get("CHROMIUM") or next(filter(None, map(shutil.which, NAMES)), None)


def require() -> None:
    """Skips the test unless it should drive a browser."""
    if os.environ.get("WIRE_SANITIZED"):
        raise unittest.SkipTest("the browser's side is the same in every build")
    if not find():
        raise unittest.SkipTest("no Chromium on this machine (apt-get install chromium)")


class Browser:
    """One page. `events` gathers what the page logged, threw or was refused."""

    def __init__(self, width=1280, height=1000, deadline=60):
        self.deadline = deadline
        self.dir = tempfile.mkdtemp(prefix="browser-")
        to_browser, self._out = os.pipe()
        self._in, from_browser = os.pipe()
        self._left = b""
        self._last = 0
        self.events = []

        def wire():
            die_with_parent()
            saved = [os.dup(to_browser), os.dup(from_browser)]
            os.dup2(saved[0], 3)
            os.dup2(saved[1], 4)

        flags = ["--headless=new", "--remote-debugging-pipe", "--disable-gpu", "--disable-dev-shm-usage",
                 "--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync",
                 "--disable-extensions", "--no-proxy-server", f"--window-size={width},{height}",
                 # The browser's own pages and a spare process take two fifths of its start.
                 "--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup,PreloadTopChromeWebUI,InitialWebUI,"
                 "WebUIReloadButton,SpareRendererForSitePerProcess",
                 f"--user-data-dir={self.dir}", "about:blank"]
        if os.geteuid() == 0:
            flags.insert(0, "--no-sandbox")
        with open(os.path.join(self.dir, "log"), "wb") as log:
            self.process = subprocess.Popen([find(), *flags], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                            close_fds=False, preexec_fn=wire, start_new_session=True)
        os.close(to_browser)
        os.close(from_browser)
        try:
            page = next(t for t in self._call("Target.getTargets")["targetInfos"] if t["type"] == "page")
            self._session = None
            self._session = self._call("Target.attachToTarget", targetId=page["targetId"], flatten=True)["sessionId"]
            for domain in ("Page", "Runtime", "Log"):
                self._call(domain + ".enable")
        except BaseException:
            self.close()
            raise

    _session = None

    def _receive(self):
        end = time.monotonic() + self.deadline
        while b"\0" not in self._left:
            if not select.select([self._in], [], [], max(0, end - time.monotonic()))[0]:
                raise Timeout(f"the browser said nothing for {self.deadline}s")
            piece = os.read(self._in, 1 << 20)
            if not piece:
                with open(os.path.join(self.dir, "log"), "r", encoding="utf-8", errors="replace") as f:
                    raise AssertionError("the browser has ended\n" + f.read()[-2000:])
            self._left += piece
        message, _, self._left = self._left.partition(b"\0")
        return json.loads(message)

    def _call(self, method, **params):
        self._last += 1
        request = {"id": self._last, "method": method, "params": params}
        if self._session:
            request["sessionId"] = self._session
        data = json.dumps(request).encode() + b"\0"
        while data:
            data = data[os.write(self._out, data):]
        while True:
            message = self._receive()
            if message.get("id") == self._last:
                if "error" in message:
                    raise AssertionError(f"{method}: {message['error']}")
                return message["result"]
            if message.get("method") in ("Runtime.exceptionThrown", "Runtime.consoleAPICalled", "Log.entryAdded",
                                         "Page.javascriptDialogOpening"):
                self.events.append(message)

    def open(self, url):
        failed = self._call("Page.navigate", url=url).get("errorText")
        if failed:
            raise AssertionError(f"{url}: {failed}")
        wait_until(lambda: self.value("document.readyState") == "complete", "the page", self.deadline)

    def value(self, expression):
        got = self._call("Runtime.evaluate", expression=expression, returnByValue=True, awaitPromise=True)
        if "exceptionDetails" in got:
            raise AssertionError(f"{expression}: {got['exceptionDetails']}")
        return got["result"].get("value")

    def wait(self, expression, what):
        return wait_until(lambda: self.value(expression), what, self.deadline)

    def screenshot(self):
        return self._call("Page.captureScreenshot", format="png")["data"]

    def save(self, name: str) -> None:
        """A screenshot in the folder of the server's binary."""
        with open(os.path.join(os.path.dirname(server_binary()), f"ui-{name}.png"), "wb") as f:
            f.write(base64.b64decode(self.screenshot()))

    def emulate(self, width: int, height: int, scheme: str = "light") -> None:
        self._call("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=False)
        self._call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])

    def press(self, *keys: str) -> None:
        for key in keys:
            code, text = {"Enter": (13, "\r"), "Tab": (9, "")}.get(key, (0, key))
            self._call("Input.dispatchKeyEvent", type="keyDown", key=key, text=text, windowsVirtualKeyCode=code)
            self._call("Input.dispatchKeyEvent", type="keyUp", key=key, windowsVirtualKeyCode=code)

    def shows(self, selector: str, *texts: str) -> None:
        """Waits until an element has all these texts."""
        self.wait(f"[...document.querySelectorAll({json.dumps(selector)})]"
                  f".some((e) => {json.dumps(texts)}.every((text) => e.innerText.includes(text)))", f"{texts} in {selector}")

    def follow(self, text: str) -> None:
        """Activates the first link or button that begins with the text and takes the focus, by keyboard."""
        self.wait(f"[...document.querySelectorAll('a, button')].some((a) => a.innerText?.startsWith({json.dumps(text)})"
                  " && !a.focus() && document.activeElement === a)", text)
        self.press("Enter")

    def submit(self, **fields: str) -> None:
        """Types over the inputs of these names, and presses Enter in the last one."""
        for name, text in fields.items():
            self.wait(f"[...document.getElementsByName('{name}')].some((e) => (e.value = '', e.focus(), document.activeElement === e))", name)
            self.press(*text)
        self.press("Enter")

    def arrives(self, url: str) -> None:
        """Waits for a navigation that the page has begun."""
        def is_there() -> bool:
            try:
                return bool(self.value(f"location.href.startsWith({json.dumps(url)}) && document.readyState === 'complete'"))
            except AssertionError:  # the old document has just ended
                return False

        wait_until(is_there, url, self.deadline)

    def close(self):
        if self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGKILL)  # its own session: its own processes
        self.process.wait(timeout=10)
        os.close(self._in)
        os.close(self._out)
        shutil.rmtree(self.dir, ignore_errors=True)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()
