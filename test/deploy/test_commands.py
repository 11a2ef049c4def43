"""deploy/run and deploy/test themselves, in a tree whose project has one small source and a few tests."""

import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
PROJECT = """cmake_minimum_required(VERSION 4.4)
project(small NONE)
option(TROUPE_WERROR "" OFF)
add_custom_command(OUTPUT troupe VERBATIM
  COMMAND sh -c "echo werror=${TROUPE_WERROR} >>compiled; echo true >troupe; chmod +x troupe")
add_custom_target(server ALL DEPENDS troupe)
enable_testing()
foreach(mode quick ci threads fuzz seeds outside scenes)
  add_custom_target(for_${mode} DEPENDS troupe)
  add_test(NAME ${TROUPE_SANITIZE}${mode} COMMAND sh -c "echo ${mode} >>ran; ! rm fails_once")
  set_tests_properties(${TROUPE_SANITIZE}${mode} PROPERTIES LABELS ${mode})
endforeach()
"""


class Commands(unittest.TestCase):
    def setUp(self) -> None:
        self.tree = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for folder in ("cmake", "deploy/lib", "test/wire"):
            (self.tree / folder).mkdir(parents=True)
        for name in ("CMakePresets.json", "deploy/run", "deploy/test", "deploy/lib/common.sh", "deploy/lib/ctest.sh",
                     "deploy/lib/huge_pages.c", "cmake/timed_tests.cmake"):
            shutil.copy(ROOT / name, self.tree / name)
        (self.tree / "deploy/lib/packages.sh").write_text("install_packages() { touch installed; }\nhave_package() { false; }\n")
        (self.tree / "CMakeLists.txt").write_text(PROJECT)
        (self.tree / "test/durations.txt").touch()
        (self.tree / ".gitignore").write_text("/build/\n/installed\n")
        for command in (["init"], ["add", "."], ["-c", "user.name=A", "-c", "user.email=a@example.com", "commit", "-m", "Begin"]):
            subprocess.run(["git", *command], cwd=self.tree, check=True, capture_output=True)

    def command(self, name: str, *args: str, passes: bool = True, **variables: str) -> str:
        environment = {key: value for key, value in os.environ.items() if not key.startswith("TROUPE_")}
        environment["TROUPE_REQUIRE_PROVIDERS"] = "0"  # this test runs --all also where there is neither Java nor Maven
        environment["TROUPE_TOOLCHAIN"] = str(self.tree / "toolchain")
        environment["XDG_CACHE_HOME"] = str(self.tree / "build/cache")
        done = subprocess.run(["bash", self.tree / "deploy" / name, *args], env=environment | variables, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=120, check=False)
        self.assertEqual(done.returncode == 0, passes, done.stdout)
        return done.stdout

    def take_lines(self, name: str) -> list[str]:
        path = self.tree / "build" / name
        lines = sorted(path.read_text().splitlines())
        path.unlink()
        return lines

    def test_a_test_that_fails_only_at_its_first_run_fails_the_run(self) -> None:
        for preset, *args in (("release",), ("dev", "--dev", "."), ("release", "--ci"), ("asan", "--ci"),
                              ("tsan", "--long", "threads"), ("fuzz", "--long", "fuzz")):
            with self.subTest(preset=preset, args=args):
                (self.tree / "build" / preset).mkdir(parents=True, exist_ok=True)
                (self.tree / "build" / preset / "fails_once").touch()
                self.assertIn(" 1 tests failed", self.command("test", *args, passes=False))
                self.command("test", *args)

    def test_the_server_is_compiled_once_and_only_ci_makes_warnings_errors(self) -> None:
        for name in ("run", "test"):
            self.assertRegex(self.command(name).splitlines()[0], r"about \d+ minutes")
        self.command("run")
        self.assertEqual(self.take_lines("release/compiled"), ["werror=OFF"])
        self.command("test", "--ci")
        self.command("test")
        self.assertEqual(self.take_lines("release/compiled"), ["werror=ON"])

    def test_a_quick_build_is_tested_until_there_is_a_release(self) -> None:
        self.command("run", "-js", "--quick")
        self.command("test")
        self.assertEqual((self.take_lines("quick/compiled"), self.take_lines("quick/ran")), (["werror=OFF"], ["quick"]))
        self.assertFalse((self.tree / "build" / "release").exists())
        self.command("run")
        self.command("test")
        self.assertEqual(self.take_lines("release/ran"), ["quick"])

    def test_the_server_gets_all_arguments_but_quick(self) -> None:
        self.command("run", "--quick")
        (self.tree / "build/quick/troupe").write_text('#!/bin/sh\necho "$@"\n')
        self.assertEqual(self.command("run", "-js", "--quick", "-DV").splitlines()[-1], "-m 8222 -js -DV")

    def fake(self, name: str, prints: str) -> str:
        """Makes a command in a folder of its own, and returns a PATH in which that comes first."""
        path = pathlib.Path(tempfile.mkdtemp(dir=self.tree), name)
        path.write_text(f"#!/bin/sh\necho {prints}\n")
        path.chmod(0o755)
        return f"{path.parent}:{os.environ['PATH']}"

    def test_an_old_or_missing_tool_is_named_before_anything_is_installed(self) -> None:
        for variables, named in (({"PATH": self.fake("g++", "14"), "CXX": ""}, "GCC 16 or later, and g++ is 14."),
                                 ({"PATH": self.fake("g++", "9.5.0"), "CXX": "clang++-22"}, "and g++ is 9.5.0."),
                                 ({"PATH": self.fake("other", "15"), "CXX": "other"}, "and other is 15."),
                                 ({"CXX": "no-such-g++"}, "and there is no no-such-g++."),
                                 ({"PATH": self.fake("cmake", "cmake version 3.31.6")}, "CMake 4.4 or later, and cmake is 3.31.6.")):
            for name in ("run", "test"):
                with self.subTest(named=named, name=name):
                    said = self.command(name, passes=False, **variables)
                    self.assertIn(named, said)
                    self.assertIn("deploy/toolchain", said)
                    self.assertFalse((self.tree / "build/release").exists())
                    self.assertFalse((self.tree / "installed").exists())

    def test_an_old_runtime_is_named_before_anything_is_installed(self) -> None:
        java = self.fake("java", "openjdk 25.0.1").split(":")[0]
        for path, named in ((self.fake("python3", "Python 3.9.2"), "Python 3.15 or later, and python3 is 3.9.2."),
                            (self.fake("node", "v18.19.0"), "Node.js 26 or later, and node is 18.19.0."),
                            (self.fake("java", "openjdk 17.0.9"), "Java 25 or later, and java is 17.0.9."),
                            (java + ":" + self.fake("mvn", "'\x1b[1mApache Maven 3.8.7'"), "Maven 3.10 or later, and mvn is 3.8.7.")):
            with self.subTest(named):
                self.assertIn(named, self.command("test", "--all", passes=False, PATH=path, TROUPE_REQUIRE_PROVIDERS="1"))
                self.assertFalse((self.tree / "installed").exists())

    def test_cxx_may_name_a_newer_compiler_for_the_release_only(self) -> None:
        path = self.fake("g++-17", "17").split(":")[0] + ":" + self.fake("g++", "14")
        self.command("run", PATH=path, CXX="g++-17")
        self.assertIn("and g++ is 14.", self.command("run", "--quick", passes=False, PATH=path, CXX="g++-17"))

    def test_the_summary_counts_repeated_step_downs(self) -> None:
        self.assertNotIn("step-down", self.command("test"))
        (self.tree / "output").write_text(".repeated step-down: n1 has not taken S over in time\n" * 2)
        (self.tree / "CMakeLists.txt").write_text(PROJECT + "add_test(NAME late COMMAND cat ${CMAKE_SOURCE_DIR}/output)\n"
                                                  "set_tests_properties(late PROPERTIES LABELS quick)\n")
        self.assertIn("repeated step-downs: 2, in late\n", self.command("test"))

    def take_runs(self) -> list[str]:
        return sorted(f"{mode} on {ran.parent.name}" for ran in list(self.tree.glob("build/*/ran"))
                      for mode in self.take_lines(f"{ran.parent.name}/ran"))

    def test_all_resumes_with_the_parts_that_have_not_passed_on_these_files(self) -> None:
        everything = ["ci on asan", "ci on release", "fuzz on fuzz", "outside on release", "scenes on release", "seeds on release",
                      "threads on tsan"]
        (self.tree / "build/tsan").mkdir(parents=True)
        (self.tree / "build/tsan/fails_once").touch()
        self.assertIn("runs them again: --long threads\n", self.command("test", "--all", passes=False))
        self.assertEqual(self.take_runs(), everything)
        self.command("test", "--all")
        self.assertEqual(self.take_runs(), ["threads on tsan"])
        self.command("test", "--all")
        self.assertEqual(self.take_runs(), [])
        (self.tree / "not_committed").touch()
        self.command("test", "--long", "seeds")
        self.command("test", "--all")
        self.assertEqual(self.take_runs(), everything)

    def test_a_part_that_fails_later_no_longer_counts_as_passed(self) -> None:
        self.command("test", "--long", "seeds")
        self.assertEqual(len(list(self.tree.glob("build/cache/troupe-test/passed/seeds-*"))), 1)
        (self.tree / "build/release/fails_once").touch()
        self.command("test", "--long", "seeds", passes=False)
        self.assertEqual(list(self.tree.glob("build/cache/troupe-test/passed/*")), [])

    def test_an_unknown_part_is_refused(self) -> None:
        for args in (("--long",), ("--long", "seed"), ("--long", "threads fuzz"), ("--long", "--ci")):
            self.assertIn("--long needs one of: threads", self.command("test", *args, passes=False))

    def test_the_slowest_test_starts_first_and_times_are_recorded(self) -> None:
        (self.tree / "spin.py").write_text("import time\nwhile time.process_time() < 1.6: pass\n")
        (self.tree / "CMakeLists.txt").write_text(PROJECT + """add_test(NAME "a [slow, one" COMMAND python3 ${CMAKE_SOURCE_DIR}/spin.py)
            set_tests_properties("a [slow, one" PROPERTIES LABELS quick)""")
        self.assertRegex(self.command("test"), r"(?s)Start +\d+: quick.*Start +\d+: a \[slow")
        recorded = (self.tree / "build/durations/quick").read_text()
        self.assertRegex(recorded, r"(?m)^quick \d+ 2 a \[slow, one$")
        (self.tree / "test/durations.txt").write_text("quick 3 2 a [slow, one\nci 9 9 quick\n")
        self.assertRegex(self.command("test"), r"(?s)Start +\d+: a \[slow.*Start +\d+: quick")

    def test_the_scripts_take_the_tools_of_deploy_toolchain_first(self) -> None:
        (self.tree / "toolchain").mkdir()
        (self.tree / "toolchain/bin").symlink_to(self.fake("g++", "16").split(":")[0])
        self.command("run", PATH=self.fake("g++", "12"), CXX="")


if __name__ == "__main__":
    unittest.main()
