"""The disk below TMPDIR without a server, and the bytes that a process or a device writes."""

import contextlib
import ctypes
import os
import pathlib
import statistics
import tempfile
import time

BARE_SYNCS = 300


def bare_sync(written_ahead: bool) -> float:
    """The median of a write of 128 B and its fdatasync, in microseconds."""
    block, spans = b"x" * 128, []
    with tempfile.TemporaryFile(buffering=0) as file:
        if written_ahead:
            file.write(bytes(len(block) * BARE_SYNCS))
        os.fsync(file.fileno())
        for n in range(BARE_SYNCS):
            began = time.perf_counter()
            os.pwrite(file.fileno(), block, n * len(block))
            os.fdatasync(file.fileno())
            spans.append(time.perf_counter() - began)
    return statistics.median(spans) * 1e6


def disk_rate(mebibytes: int = 1000) -> float:
    """MB a second of a plain write and its sync."""
    with tempfile.TemporaryFile() as file:
        block, began = os.urandom(2**20), time.monotonic()
        file.writelines(block for _ in range(mebibytes))
        file.flush()
        os.fdatasync(file.fileno())
        return mebibytes * len(block) / 1e6 / (time.monotonic() - began)


def written_bytes(pid: int) -> int:
    """A page counts each time that it becomes dirty, so the figure does not wait for the write-back."""
    return int(pathlib.Path(f"/proc/{pid}/io").read_text().split("\nwrite_bytes:")[1].split()[0])


def device_bytes(folder: str | os.PathLike[str]) -> int | None:
    """Returns the bytes that the block device of `folder` has written, for any process. overlayfs, tmpfs and btrfs name no device."""
    device = os.stat(folder).st_dev
    try:
        return int(pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat").read_text().split()[6]) * 512
    except FileNotFoundError:
        return None


def sync_file_system(folder: str | os.PathLike[str]) -> None:
    """Writes out all that is cached for the file system of `folder`."""
    descriptor = os.open(folder, os.O_RDONLY)
    try:
        if ctypes.CDLL(None, use_errno=True).syncfs(descriptor):
            raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()), folder)
    finally:
        os.close(descriptor)


def clean(folder: str, advice: int = os.POSIX_FADV_NORMAL) -> None:
    """Syncs the files below `folder`, so that the next write to a page counts in `written_bytes`."""
    for path in pathlib.Path(folder).rglob("*"):
        with contextlib.suppress(FileNotFoundError, IsADirectoryError), open(path, "rb") as file:
            os.fdatasync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, advice)


def evict(folder: str) -> None:
    """Takes the files below `folder` out of the page cache."""
    clean(folder, os.POSIX_FADV_DONTNEED)
