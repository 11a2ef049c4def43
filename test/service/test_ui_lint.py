"""ESLint and the TypeScript checker over the dashboard's scripts. ui_lint/ has their versions and rules."""

import os
import pathlib
import shutil
import subprocess
import sys
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "test" / "wire"))

from harness import toolbox  # noqa: E402

SETUP = sorted(map(str, (ROOT / "test" / "service" / "ui_lint").glob("*.js*")))
UI = ROOT / "http" / "ui"


def install(folder: str) -> None:
    for path in SETUP:
        shutil.copy(path, folder)
    subprocess.run(["npm", "ci", "--silent", "--engine-strict", "--ignore-scripts", "--no-audit", "--no-fund"], cwd=folder, check=True)


@unittest.skipIf(os.environ.get("WIRE_SANITIZED"), "the scripts are the same in every build")
class Scripts(unittest.TestCase):
    def setUp(self) -> None:
        try:
            self.tools = toolbox.installed(toolbox.cache("ui-lint", *SETUP), install)
        except (OSError, subprocess.CalledProcessError) as e:
            if os.environ.get("CI"):
                raise
            self.skipTest(f"npm could not install the checkers: {e}")

    def check(self, tool: str, *flags: str) -> None:
        done = subprocess.run([f"{self.tools}/node_modules/.bin/{tool}", *flags, *UI.glob("*.js")], cwd=UI, capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_eslint(self) -> None:
        self.check("eslint", "--config", f"{self.tools}/eslint.config.js")

    def test_types(self) -> None:
        self.check("tsc", "--allowJs", "--checkJs", "--strict", "--noEmit", "--skipLibCheck", "--target", "es2022", "--module", "es2022")


if __name__ == "__main__":
    unittest.main()
