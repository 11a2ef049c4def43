"""Linters and type checkers over the files that were added since the first release; older ones stay as they are.

clang-format and clang-tidy are those of clang 22, since other versions judge otherwise. ruff and mypy are installed as
lint_requirements.txt has them. A linter that cannot run is skipped, except in CI. `test_lint.py --mend` lets clang-format
write the files.
"""

import concurrent.futures
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from typing import NoReturn

import tree
from rules import Rules
from stamps import Stamps, closure

sys.path.insert(0, str(tree.ROOT / "test" / "wire"))

from harness import toolbox  # noqa: E402

FIRST_RELEASE = "be077c4"
CLANG = "22"
REQUIREMENTS = pathlib.Path(__file__).with_name("lint_requirements.txt")
# The first three read only a unit's own text, which is a list of includes; the sanitizers look for the analyzer's faults.
# The code has no assert.
LEFT_OUT = ("clang-analyzer-*", "misc-unused-using-decls", "bugprone-suspicious-include", "bugprone-assert-side-effect",
            # g++ finds the same, with -Wall -Wextra.
            "bugprone-multiple-statement-macro", "bugprone-suspicious-semicolon", "bugprone-stringview-nullptr")


def run(*command: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(command, cwd=tree.ROOT, capture_output=True, text=True)


def cannot_run(reason: str) -> NoReturn:
    if os.environ.get("CI"):
        raise AssertionError(f"CI has to run all linters, but {reason}")
    print(f"skipped: {reason}", flush=True)
    raise unittest.SkipTest(reason)


def added() -> list[str]:
    """The files that git has and the first release had not."""
    done = run("git", "diff", "--name-only", "--diff-filter=A", FIRST_RELEASE)
    if done.returncode:
        cannot_run(f"git does not know the commit {FIRST_RELEASE}; a shallow clone needs `git fetch --unshallow`: {done.stderr.strip()}")
    return [f for f in done.stdout.splitlines() if (tree.ROOT / f).is_file()]


def cpp() -> list[str]:
    return [f for f in added() if tree.suffix(f) in (".cpp", ".hpp")]


def scripts(suffixes: tuple[str, ...], interpreter: bytes) -> list[str]:
    def is_script(path: str) -> bool:
        with open(tree.ROOT / path, "rb") as f:
            return tree.suffix(path) in suffixes or re.match(rb"#!.*" + interpreter, f.readline(100)) is not None

    return [f for f in added() if is_script(f)]


def python() -> list[str]:
    return scripts((".py",), b"python")


def unit_of(path: str) -> str:
    """The name of the files that clang-tidy reads together: a library, as in the build."""
    library, name = path.split("/", 1)
    if library == "bench":
        return os.path.dirname(path)
    return path if re.search(rf"ALONE[^)]* {re.escape(name)}", tree.read(f"{library}/CMakeLists.txt")) else library


def clang(tool: str) -> str:
    """The tool of the version whose judgement counts."""
    found = shutil.which(f"{tool}-{CLANG}") or shutil.which(tool)
    if not found or f"version {CLANG}." not in run(found, "--version").stdout:
        cannot_run(f"there is no {tool} {CLANG}")
    return found


def packaged(tool: str) -> str:
    try:
        return os.path.join(toolbox.python_packages("lint", str(REQUIREMENTS)), "bin", tool)
    except subprocess.CalledProcessError as e:
        cannot_run(f"{tool} could not be installed: {e}")


def installed(tool: str) -> str:
    return shutil.which(tool) or cannot_run(f"there is no {tool}")


class Lint(Rules):
    def judge(self, *command: str) -> None:
        done = run(*command)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_clang_format(self) -> None:
        tool = clang("clang-format")
        done = run(tool, "--dry-run", "--Werror", *cpp())
        wrong = (sorted(set(re.findall(r"^(\S+?):\d+:\d+: error", done.stderr, re.M))) or [done.stderr]) if done.returncode else []
        self.none(wrong, "format new files: python3 test/tidy/test_lint.py --mend")

    def test_clang_tidy(self) -> None:
        tool = clang("clang-tidy")
        ours = [f for f in cpp() if not f.startswith("test/")]
        folders = sorted({unit_of(f) for f in ours if tree.suffix(f) == ".cpp"})
        stamps = Stamps("clang-tidy")

        def complaint(folder: str) -> str:
            """Its new sources as one unit: most of the time goes into what they include."""
            sources = [f for f in ours if tree.suffix(f) == ".cpp" and unit_of(f) == folder]
            read = {".clang-tidy"}.union(*map(closure, sources))
            judged = "/(" + "|".join(re.escape(f) for f in ours if f in read) + ")$"
            options = ["--quiet", "--config-file=.clang-tidy", "--warnings-as-errors=*",
                       "--checks=" + ",".join("-" + check for check in LEFT_OUT), f"--header-filter={judged}"]
            stamp = stamps.of([tool, *options], read)
            if stamp.exists():
                return ""
            with tempfile.NamedTemporaryFile("w", suffix=".cpp") as unit:
                unit.writelines(f'#include "{f}"\n' for f in sources)
                unit.flush()
                done = run(tool, *options, unit.name, "--", *tree.clang_options(), "-I.")
            if done.returncode:
                return f"{folder}:\n{done.stdout}"
            stamp.touch()
            return ""

        with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
            self.none([c for c in pool.map(complaint, folders) if c], "mend what clang-tidy finds in new files")

    def test_ruff(self) -> None:
        if python():
            # The Debian package installs the tools of deploy/ for Debian 12's Python.
            shipped = 'per-file-target-version={"deploy/{cluster,faults,rolling-upgrade,lib/**}"="py311"}'
            self.judge(packaged("ruff"), "check", "--isolated", "--no-cache", "--target-version=py315", "--config", shipped,
                       "--select=E,F,W,B,ANN", "--ignore=E501,ANN401", "--per-file-ignores=test/**:ANN", *python())

    def test_shellcheck(self) -> None:
        self.judge(installed("shellcheck"), "--external-sources", "--source-path=SCRIPTDIR", *scripts((".sh", ".bash"), rb"sh\b"))

    def test_go_vet(self) -> None:
        for folder in sorted({(tree.ROOT / f).parent for f in added() if tree.suffix(f) == ".go"}):
            # A program outside of every module gets the libraries that nats-server uses.
            has_module = any((one / "go.mod").exists() for one in (folder, *folder.parents))
            with self.subTest(folder):
                done = subprocess.run([installed("go"), "vet", "-mod=readonly", *folder.glob("*.go")], capture_output=True, text=True,
                                      cwd=folder if has_module else tree.ROOT / "test/clients/gotypes", env=toolbox.go_environment())
                self.assertEqual(done.returncode, 0, done.stderr)

    def test_mypy(self) -> None:
        cache = self.enterContext(tempfile.TemporaryDirectory())  # most of a run's time is the standard library
        for path in python():
            if not path.startswith("test/"):
                is_shipped = re.match(r"deploy/(cluster|faults|rolling-upgrade|lib/)", path)
                with self.subTest(path):
                    self.judge(packaged("mypy"), "--strict", "--follow-imports=silent", "--ignore-missing-imports",
                               "--python-version=" + ("3.11" if is_shipped else "3.15"), "--cache-dir=" + cache, path)


if __name__ == "__main__":
    if "--mend" in sys.argv:
        sys.exit(run(clang("clang-format"), "-i", *cpp()).returncode)
    unittest.main()
