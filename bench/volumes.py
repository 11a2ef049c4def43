"""Real file systems on modelled network volumes: a loop device over volume_model.c. Used by trips and the test of power cuts.

No mount, device or model outlives this process, even after `kill -9`: the mounts are in its own namespace, a loop device detaches itself
when its last user is gone, and a model ends with its input.
"""

import contextlib
import ctypes
import errno
import fcntl
import functools
import os
import pathlib
import shutil
import struct
import subprocess
import tempfile
from collections.abc import Iterator

from disk import device_bytes

SOURCE = pathlib.Path(__file__).with_name("volume_model.c")
VOLUME_BYTES = 4 << 30  # only written blocks take memory
# No lazy initialization, which would write beside the measured work.
MKFS = {"ext4": ["mkfs.ext4", "-q", "-b", "4096", "-E", "nodiscard,lazy_itable_init=0,lazy_journal_init=0"], "xfs": ["mkfs.xfs", "-q", "-K"]}
LOOP_CTL_GET_FREE, LOOP_CONFIGURE, LO_FLAGS_AUTOCLEAR, LO_FLAGS_DIRECT_IO = 0x4C82, 0x4C0A, 4, 16
LOOP_CONFIG = struct.Struct("=II52xI240x")  # the file, the block size, and lo_flags
MS_REC, MS_PRIVATE, MNT_DETACH = 1 << 14, 1 << 18, 2
LIBC = ctypes.CDLL(None, use_errno=True)


class Unavailable(Exception):
    """This machine lacks something that the volumes need. The text says what."""


def _check(result: int, what: str) -> None:
    if result:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()), what)


def _mount(source: str, target: object, kind: str, options: str = "", flags: int = 0) -> None:
    _check(LIBC.mount(source.encode(), str(target).encode(), kind.encode(), ctypes.c_ulong(flags), options.encode()), f"mount {target}")


def _unmount(target: pathlib.Path, flags: int = 0) -> None:
    _check(LIBC.umount2(bytes(target), flags), f"umount {target}")


@functools.cache
def _leave_mount_namespace() -> int:
    """Gives the calling thread, and all that it starts, private mounts. Returns a descriptor of the earlier namespace."""
    earlier = os.open("/proc/thread-self/ns/mnt", os.O_RDONLY)
    os.unshare(os.CLONE_NEWNS)
    _mount("none", "/", "", flags=MS_REC | MS_PRIVATE)
    return earlier


def _require(kind: str) -> None:
    if os.geteuid():
        raise Unavailable("modelled volumes need root")
    for program in (MKFS[kind][0], "cc", "pkg-config"):
        if not shutil.which(program):
            raise Unavailable(f"{program} is not in PATH: see deploy/packages/volumes.txt")
    if subprocess.run(["pkg-config", "--exists", "fuse3"]).returncode:
        raise Unavailable("libfuse3-dev is not installed: see deploy/packages/volumes.txt")
    try:
        for device in ("/dev/fuse", "/dev/loop-control"):
            os.close(os.open(device, os.O_RDWR))
        _leave_mount_namespace()
    except OSError as e:
        raise Unavailable(f"modelled volumes need FUSE, loop devices and a mount namespace: {e}") from None


@contextlib.contextmanager
def _loop_device(file: int) -> Iterator[str]:
    """Attaches a free loop device to `file`. The kernel refuses a device that another process has taken meanwhile."""
    config = LOOP_CONFIG.pack(file, 512, LO_FLAGS_AUTOCLEAR | LO_FLAGS_DIRECT_IO)
    for _ in range(100):
        with open("/dev/loop-control", "rb", buffering=0) as control:
            path = f"/dev/loop{fcntl.ioctl(control, LOOP_CTL_GET_FREE)}"
        if not os.path.exists(path):
            raise Unavailable(f"the free loop device {path} is not in /dev")
        with open(path, "r+b", buffering=0) as device:
            try:
                fcntl.ioctl(device, LOOP_CONFIGURE, config)
            except OSError as e:
                if e.errno != errno.EBUSY:
                    raise
            else:
                yield path
                return
    raise Unavailable("no loop device stays free")


class Volume:
    """An empty file system at `path`, without delays until `pace`. `stack` removes it; its users must have ended by then."""

    def __init__(self, stack: contextlib.ExitStack, program: pathlib.Path, kind: str, path: pathlib.Path) -> None:
        self.kind, self.path = kind, path
        self._file = self._start_model(stack, program)
        self._mounted = stack.enter_context(contextlib.ExitStack())
        path.mkdir()
        self._attach(is_new=True)

    def _start_model(self, stack: contextlib.ExitStack, program: pathlib.Path) -> int:
        """Returns a descriptor of the model's file.

        The model runs in the earlier mount namespace. As the last process of ours it would unmount the file system while it exits,
        and wait for its own answer for ever. Its own session keeps it serving after Ctrl-C."""
        image = self.path.with_suffix(".image")
        image.touch()
        with open("/dev/fuse", "r+b", buffering=0) as fuse:
            _mount("volume", image, "fuse", f"fd={fuse.fileno()},rootmode=100000,user_id=0,group_id=0")
            stack.callback(_unmount, image, MNT_DETACH)
            self._model = stack.enter_context(subprocess.Popen(
                [program, f"/dev/fd/{fuse.fileno()}", str(VOLUME_BYTES)], stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0,
                pass_fds=[fuse.fileno()], start_new_session=True,
                preexec_fn=functools.partial(os.setns, _leave_mount_namespace(), os.CLONE_NEWNS)))
        return stack.enter_context(open(image, "r+b", buffering=0)).fileno()

    def _attach(self, is_new: bool = False) -> None:
        device = self._mounted.enter_context(_loop_device(self._file))
        if is_new:
            subprocess.run([*MKFS[self.kind], device], check=True, stdin=subprocess.DEVNULL)
        try:
            _mount(device, self.path, self.kind)
        except OSError as e:
            if e.errno == errno.ENODEV:
                raise Unavailable(f"this kernel has no {self.kind}") from None
            raise
        self._mounted.callback(self._detach)

    def _detach(self) -> None:
        with contextlib.suppress(OSError):  # restore_power has unmounted it
            _unmount(self.path, MNT_DETACH)

    def _tell(self, *words: object) -> int:
        assert self._model.stdin and self._model.stdout
        self._model.stdin.write(" ".join(map(str, words)).encode() + b"\n")
        answer = self._model.stdout.readline()
        assert answer, f"the model of {self.path} has ended"
        return int(answer)

    def pace(self, write_seconds: float = 0, flush_seconds: float = 0, bytes_per_second: float = 0) -> None:
        """Sets the time of each write and each flush, and the cap of the rate. Writes overlap, but a flush holds up later requests."""
        self._tell("pace", round(write_seconds * 1e9), round(flush_seconds * 1e9), round(bytes_per_second))

    def written(self) -> int:
        """Returns the bytes that the loop device has written."""
        count = device_bytes(self.path)
        assert count is not None, "/sys has no counters of the loop device"
        return count

    def enable_cache(self) -> None:
        """Makes each later write volatile until a flush."""
        self._tell("cache")

    def cut_power(self, surviving_percent: int = 0, seed: int = 0) -> int:
        """Drops the volatile blocks of 4 KiB, except for a random part, and fails all requests. Returns the number of lost blocks."""
        return self._tell("cut", surviving_percent, seed)

    def restore_power(self) -> None:
        """Mounts what the cut has left, without the kernel's cache. Raises OSError if a process still uses the file system."""
        _unmount(self.path)  # unlike a lazy one, this proves that the cache is gone before the power returns
        self._mounted.close()
        self._tell("on")
        self._attach()


@contextlib.contextmanager
def fresh_volumes(kind: str, count: int) -> Iterator[list[Volume]]:
    """Makes `count` volumes with the file system `kind`, or raises Unavailable. Call it from the main thread."""
    _require(kind)
    with contextlib.ExitStack() as stack:
        folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="troupe-volumes-")))
        flags = subprocess.check_output(["pkg-config", "--cflags", "--libs", "fuse3"], text=True).split()
        subprocess.run(["cc", "-std=c23", "-O3", "-Wall", "-Wextra", SOURCE, *flags, "-o", folder / "volume_model"], check=True)
        yield [Volume(stack, folder / "volume_model", kind, folder / f"volume{number}") for number in range(count)]
