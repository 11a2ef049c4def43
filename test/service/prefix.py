"""An installation around the server under test, which need not lie in a build folder."""

import subprocess
from pathlib import Path

TREE = Path(__file__).resolve().parents[2]


def install_tools(prefix: Path, server: str) -> None:
    subprocess.run(["cmake", f"-DCMAKE_INSTALL_PREFIX={prefix}", "-P", TREE / "cmake/install_tools.cmake"], check=True,
                   stdout=subprocess.DEVNULL)
    (prefix / "bin/troupe").symlink_to(server)
    (prefix / "lib/troupe/tools/lib/faults/wrong_clock.so").symlink_to(Path(server).with_name("wrong_clock.so"))
