"""The installed tools and manual, under a prefix that was moved to a path with a blank. PATH has only that prefix and Python."""

import json
import re
import runpy
import shlex
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from prefix import TREE, install_tools

sys.path.insert(0, str(TREE / "test/wire"))

from harness import server_binary  # noqa: E402


def links(page: Path) -> list[Path]:
    prose = re.sub(r"^ *```.*?^ *```$|`[^`\n]*`", "", page.read_text(encoding="utf-8"), flags=re.M | re.S)
    return [(page.parent / path).resolve() for path in re.findall(r"\]\((?!https?:)([^)#\s]+)", prose)]


class Installed(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.home = Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="installed-"))).resolve()
        install_tools(cls.home / "first", server_binary())
        cls.prefix = (cls.home / "first").rename(cls.home / "moved here")
        cls.manual = cls.prefix / "share/doc/troupe"
        cls.files = set(cls.prefix.rglob("*"))
        (cls.home / "python3").symlink_to(Path(sys.executable).resolve())

    def tearDown(self) -> None:
        self.assertEqual(set(self.prefix.rglob("*")), self.files)

    def output(self, *argv: str, code: int = 0, in_path: bool = True) -> str:
        path = f"{self.home}:{self.prefix}/bin" if in_path else str(self.home)
        done = subprocess.run(argv, env={"PATH": path, "HOME": str(self.home)}, cwd=self.home, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=60, check=False)
        self.assertEqual(done.returncode, code, done.stdout)
        self.assertNotRegex(done.stdout, "deploy/|build/release")
        return done.stdout

    def test_a_cluster_runs_the_installed_server(self) -> None:
        self.addCleanup(self.output, "troupe-cluster", "stop")
        self.assertIn("end it with: troupe-cluster stop\n", self.output("troupe-cluster", "-n", "2", "--port", "0"))
        nodes = json.loads((self.home / ".local/state/troupe/cluster/cluster.json").read_text())["nodes"]
        self.assertEqual({node["server"] for node in nodes}, {str(self.prefix / "bin/troupe")})

    def test_help_names_the_installed_commands_and_pages(self) -> None:
        for tool, named in (("cluster", "troupe-cluster stop"), ("faults", f"{self.manual}/docs/"), ("rolling-upgrade", "of troupe-cluster")):
            text = self.output(f"troupe-{tool}", "--help")
            self.assertIn(f"usage: troupe-{tool} ", text)
            self.assertIn(named, text)

    def test_pages_and_completions_match_the_tools(self) -> None:
        written = runpy.run_path(str(TREE / "deploy/manual/write.py"))["files"]()
        self.assertEqual({name: (TREE / "deploy/manual" / name).read_text() for name in written}, written, "run deploy/manual/write.py")

    def test_each_option_of_a_tool_is_in_its_page_and_completions(self) -> None:
        for tool in "troupe-cluster", "troupe-faults", "troupe-rolling-upgrade":
            flags = set(re.findall(r"--[a-z-]+", self.output(tool, "--help").split("\noptions:")[1])) - {"--"}
            self.assertEqual(set(self.completed(tool, "--")), flags)
            for path in f"man/man1/{tool}.1", f"zsh/site-functions/_{tool}":
                text = (self.prefix / "share" / path).read_text().replace(r"\-", "-")
                self.assertEqual([flag for flag in flags if flag not in text], [], path)
                self.assertNotIn("deploy/", text)

    def completed(self, tool: str, *words: str) -> list[str]:
        script = f'. "$0"; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _{tool.replace("-", "_")}; echo "${{COMPREPLY[*]}}"'
        file = self.prefix / "share/bash-completion/completions" / tool
        return self.output(str(shutil.which("bash")), "-c", script, str(file), tool, *words).split()

    def test_completion_of_values(self) -> None:
        self.assertEqual(self.completed("troupe-cluster", "st"), ["start", "status", "stop"])
        self.assertEqual(self.completed("troupe-cluster", "--port", "st"), [])
        self.assertEqual(self.completed("troupe-faults", "slow-d"), ["slow-disk"])
        self.assertEqual(self.completed("troupe-rolling-upgrade", "--server", "=", "pyth"), ["python3"])
        self.assertEqual(self.completed("troupe-rolling-upgrade", "--dir", "pyth"), [])

    def test_a_wait_is_seconds_or_a_duration(self) -> None:
        for wait, said in ("90", "name --server"), ("5m", "name --server"), ("5x", "a duration such as"):
            self.assertIn(said, self.output("troupe-rolling-upgrade", "--wait", wait, code=2))

    def test_a_hint_repeats_the_name_of_the_call(self) -> None:
        tool = str(self.prefix / "bin/troupe-cluster")
        self.assertIn(f"`{shlex.quote(tool)}` starts one", self.output(tool, "status", "--dir", "none", code=2, in_path=False))
        (self.home / "nodes").symlink_to(tool)
        self.assertIn("`nodes` starts one", self.output("nodes", "status", "--dir", "none", code=2))

    def test_scenarios_are_found_by_name(self) -> None:
        listed = self.output("troupe-faults", "slow-rout", code=2).split("has: ")[1].strip().split(", ")
        self.assertCountEqual(listed, [path.stem for path in TREE.glob("deploy/scenarios/*.toml")])
        run = ("troupe-faults", "slow-route", "--server", "./none")
        self.assertIn("the server ./none is missing", self.output(*run, code=2))
        (self.home / "slow-route").touch()
        self.assertIn("slow-route is empty", self.output(*run, code=2))

    def test_the_manual_has_no_dead_link(self) -> None:
        self.assertEqual([(page, target) for page in self.prefix.rglob("*.md") for target in links(page) if target not in self.files], [])

    def test_links_to_installed_files_stay_links(self) -> None:
        internal = {TREE / "docs/architecture.md", *TREE.glob("docs/internals/*")}
        self.assertEqual([page for page in internal if self.manual / page.relative_to(TREE) in self.files], [])
        for page in set(TREE.glob("docs/**/*.md")) - internal:
            expected = {self.manual / target.relative_to(TREE) for target in set(links(page)) - internal if target.is_relative_to(TREE / "docs")}
            self.assertLessEqual(expected, set(links(self.manual / page.relative_to(TREE))), page)
        self.assertIn(self.manual / "docs/troubleshooting.md", links(self.prefix / "share/troupe/observe/README.md"))

    def test_the_data_is_installed(self) -> None:
        for name in ("observe/alerts.yml", "observe/grafana.json", "examples/worker/main.go", "helm/values.yaml", "troupe.conf"):
            self.assertEqual((self.prefix / "share/troupe" / name).read_bytes(), (TREE / "deploy" / name).read_bytes())


if __name__ == "__main__":
    unittest.main()
