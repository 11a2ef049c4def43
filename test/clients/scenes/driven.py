"""A client library in a process of its own. It reads one command a line, flushes, and prints `ok`.

    sub SUBJECT [QUEUE]        prints `SUBJECT TEXT` for each message, and echoes requests
    pub SUBJECT TEXT
    request SUBJECT TEXT       prints `reply TEXT`, or `reply none` without responders
    count SUBJECT N            prints `counted` after N messages
    flood SUBJECT N SIZE
    crowd N                    opens N further connections
    flush

Each connection prints `reconnected` and `ldm` when its library reports that.
"""

import json
import os
import subprocess
import threading
import unittest

from harness import wait_until
from harness.server import die_with_parent

DRIVERS: dict[str, list[str]] = json.loads(os.environ.get("CLIENTS_DRIVERS", "{}"))
PATIENCE = 60


class Driven:
    def __init__(self, case: unittest.TestCase, library: str, url: str, **env: str) -> None:
        self.library, self.commands = library, 0
        self.lines: list[list[str]] = []
        self.process = subprocess.Popen([*DRIVERS[library], url], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                                        env={**os.environ, **env}, preexec_fn=die_with_parent)
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()
        case.addCleanup(self.process.wait)
        case.addCleanup(self.process.kill)
        self.do("flush")

    def _read(self) -> None:
        for line in self.process.stdout or ():
            self.lines.append(line.split())

    def kill(self) -> None:
        """Ends the process, and waits until `said` has all that it has printed."""
        self.process.kill()
        self._reader.join(PATIENCE)

    def begin(self, command: str) -> None:
        self.commands += 1
        print(command, file=self.process.stdin, flush=True)

    def do(self, *commands: str) -> None:
        for command in commands:
            self.begin(command)
        self.wait_for("ok", self.commands)

    def said(self, word: str) -> list[str]:
        """The rest of each line that began with this word."""
        return [" ".join(line[1:]) for line in list(self.lines) if line[0] == word]

    def wait_for(self, word: str, times: int = 1) -> list[str]:
        wait_until(lambda: len(self.said(word)) >= times or self.process.poll() is not None,
                   f"{self.library} to say {word!r} {times} times", PATIENCE)
        assert self.process.poll() is None, f"the driver of {self.library} has ended"
        return self.said(word)
