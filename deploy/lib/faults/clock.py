"""The system clock of one local node, which a preloaded library shifts. The machine's clock stays as it is."""

import os
import struct
import subprocess
import tempfile
import time
from datetime import datetime

from . import pages
from .cluster import Node
from .text import Problem, plain

SOURCE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "wrong_clock.c")
PREBUILT = SOURCE.removesuffix(".c") + ".so"
TOLERANCE_SECONDS = 0.01


def provide_library(path: str) -> None:
    """An installation has the library, and a checkout its source."""
    if os.path.exists(PREBUILT):
        os.symlink(PREBUILT, path)
        return
    try:
        subprocess.run(["cc", "-shared", "-fPIC", SOURCE, "-o", path], check=True, capture_output=True, timeout=60)
    except (OSError, subprocess.SubprocessError) as e:
        raise Problem(f"a wrong clock needs {PREBUILT}, or a checkout and a C compiler named cc: {plain(str(e))}") from None


class Clock:
    def __init__(self, node: Node) -> None:
        self.node = node
        self.folder = tempfile.TemporaryDirectory(prefix="troupe-clock-")  # LD_PRELOAD cannot name a path with blanks
        library, self.file = (os.path.join(self.folder.name, name) for name in ("clock.so", "shift"))
        provide_library(library)
        with open(self.file, "wb") as f:
            f.write(bytes(8))
        self.environment = {"LD_PRELOAD": f"{library} {os.environ.get('LD_PRELOAD', '')}".strip(), "TROUPE_CLOCK_SHIFT": self.file}

    def shift(self, seconds: float) -> str:
        """Returns the time that the node then shows, if it answers."""
        with open(self.file, "r+b") as f:
            f.write(struct.pack("=q", round(seconds * 1e9)))
        before = time.time()
        if not seconds or not (page := pages.fetch(self.node.monitor, "connz?limit=1")):
            return ""
        shown = datetime.fromisoformat(page["now"])
        if not before - TOLERANCE_SECONDS <= shown.timestamp() - seconds <= time.time() + TOLERANCE_SECONDS:
            raise Problem(f"the clock of {self.node.name} cannot be shifted: its server has to read it through a shared C library, "
                          "which nats-server does not")
        return f"{self.node.name} shows {shown:%Y-%m-%d %H:%M:%S}"
