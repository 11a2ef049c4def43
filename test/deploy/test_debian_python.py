"""The shipped tools load on Debian's own Python, which is older than that of the tests."""

import os
import pathlib
import subprocess
import unittest

DEPLOY = pathlib.Path(__file__).resolve().parents[2] / "deploy"
PYTHON = "/usr/bin/python3"


@unittest.skipUnless(os.path.exists("/etc/debian_version") and os.path.exists(PYTHON), "no Python of Debian")
class DebianPython(unittest.TestCase):
    def python(self, *args: str) -> None:
        done = subprocess.run([PYTHON, "-B", *args], cwd=DEPLOY / "lib", capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_each_module_is_imported(self) -> None:
        """Before Python 3.14, an import also evaluates the annotations."""
        paths = [path.relative_to(DEPLOY / "lib").with_suffix("") for path in (DEPLOY / "lib").rglob("*.py")]
        self.python("-c", "import " + ", ".join(".".join(path.parts).removesuffix(".__init__") for path in paths))

    def test_each_tool_starts(self) -> None:
        for tool in ("cluster", "faults", "rolling-upgrade"):
            with self.subTest(tool):
                self.python(str(DEPLOY / tool), "--help")


if __name__ == "__main__":
    unittest.main()
