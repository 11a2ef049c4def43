"""Remembers the synced content of files that are written to, so that a power cut can bring it back."""

import os
import time
from dataclasses import dataclass, field

PAGE = 4096
WRITEBACK_SECONDS = 30  # Linux's dirty_expire_centisecs
# Beyond these the oldest file counts as written, as under memory pressure.
FILES_MAX, PAGES_MAX = 50, 65536


@dataclass
class DirtyFile:
    descriptor: int  # follows a rename
    size: int
    since: float
    pages: dict[int, bytes] = field(default_factory=dict)  # by offset
    written: int = 0


class Unsynced:
    """Creating, renaming, shortening and deleting a file count as durable at once."""

    def __init__(self) -> None:
        self.files: dict[int, DirtyFile] = {}  # by inode, the oldest first

    def before_write(self, path: str, offset: int, size: int) -> None:
        self._write_back()
        about = os.stat(path)
        if about.st_ino not in self.files:
            self.files[about.st_ino] = DirtyFile(os.open(path, os.O_RDWR), about.st_size, time.monotonic())
        file = self.files[about.st_ino]
        file.size = min(file.size, about.st_size)
        file.written += size
        for at in range(offset - offset % PAGE, min(offset + size, file.size), PAGE):
            if at not in file.pages:
                file.pages[at] = os.pread(file.descriptor, PAGE, at)

    def sync(self, inode: int) -> None:
        if file := self.files.pop(inode, None):
            os.close(file.descriptor)

    def sync_all(self) -> None:
        for inode in list(self.files):
            self.sync(inode)

    def discard(self) -> int:
        """Returns the bytes of the writes that it has undone. The writer must have ended."""
        self._write_back()
        undone = 0
        for file in self.files.values():
            about = os.fstat(file.descriptor)
            for at, page in file.pages.items():
                os.pwrite(file.descriptor, page, at)
            os.ftruncate(file.descriptor, min(file.size, about.st_size))
            undone += file.written if about.st_nlink else 0
        self.sync_all()
        return undone

    def _write_back(self) -> None:
        for inode, file in list(self.files.items()):
            crowded = len(self.files) > FILES_MAX or sum(len(f.pages) for f in self.files.values()) > PAGES_MAX
            if not crowded and time.monotonic() - file.since < WRITEBACK_SECONDS:
                return
            self.sync(inode)
