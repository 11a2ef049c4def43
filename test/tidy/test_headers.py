"""Each header compiles alone. What has not changed since it was found good is not compiled.

Headers that include the same things share a precompiled header with exactly those, where that pays: none sees
anything that it does not include itself. No precompiled header stands on another, since clang 14 fails on such chains.
"""

import collections
import concurrent.futures
import contextlib
import functools
import itertools
import os
import shutil
import subprocess
import tempfile
import unittest
from collections.abc import Set

import tree
from rules import Rules
from stamps import Stamps, closure

COMMAND = ["clang++", "-std=c++20", "-w", f"-I{tree.ROOT}"]
_numbers = itertools.count()


@functools.cache
def unconditional_includes(path: str) -> frozenset[str]:
    return frozenset(what for _, what in tree.INCLUDE.findall(tree.read(path).split("\n#if")[0]))


def weight(include: str) -> int:
    """About how long it takes to compile."""
    if include.startswith("caf/") or include == "test/catch.hpp":
        return 100
    if include in ("string", "functional", "memory", "chrono", "algorithm"):
        return 10
    return 1 if "." in include else 3


def compile_includes(names: list[str], base: list[str], folder: str, keep: bool) -> tuple[str, list[str]]:
    """The compiler's complaint, and the options that make this precompiled header the base of others."""
    source = f"{folder}/{next(_numbers)}.hpp"
    with open(source, "w", encoding="utf-8") as f:
        f.writelines(f"#include <{name}>\n" for name in names)
    # Templates are instantiated once, in the precompiled header, and not again by each of its users.
    how = ["-xc++-header", "-fpch-instantiate-templates", "-o", source + ".pch"] if keep else ["-xc++", "-fsyntax-only"]
    done = subprocess.run([*COMMAND, *base, *how, source], capture_output=True, text=True)
    words = "\n".join([f"{', '.join(names[:3])}:", *done.stderr.splitlines()[:6]])
    return words if done.returncode else "", ["-include-pch", source + ".pch"]


def split(needs: dict[str, set[str]]) -> list[dict[str, set[str]]]:
    """Groups of headers that share the most; each of the others alone."""
    groups = []
    while shared := [(n * weight(name), name) for name, n in collections.Counter(itertools.chain(*needs.values())).items()
                     if (n - 1) * weight(name) >= 4]:
        best = max(shared)[1]
        groups.append({h: names for h, names in needs.items() if best in names})
        needs = {h: names for h, names in needs.items() if best not in names}
    return groups + [{h: names} for h, names in needs.items()]


def complaints(needs: dict[str, set[str]], base: list[str], folder: str, in_base: Set[str] = frozenset()) -> list[str]:
    """`needs`: by header, all that it includes. `in_base`: what the precompiled header of `base` has."""
    if len(needs) == 1:
        wrong, _ = compile_includes(list(needs), base, folder, keep=False)
        return [wrong] if wrong else []
    common = set.intersection(*needs.values())
    with contextlib.ExitStack() as cleanup:
        if (len(needs) - 1) * sum(map(weight, common - in_base)) > 2 * sum(map(weight, common)):
            wrong, better = compile_includes(sorted(common), [], folder, keep=True)
            if not wrong:  # otherwise the headers name the cause
                base, in_base = better, common
                cleanup.callback(os.remove, base[1])
        groups = split({h: names - common for h, names in needs.items()})
        return [c for group in groups for c in complaints({h: needs[h] for h in group}, base, folder, in_base)]


class Headers(Rules):
    def setUp(self):
        if not shutil.which(COMMAND[0]):
            print("skipped: no clang++", flush=True)
            self.skipTest("no clang++")
        self.folder = self.enterContext(tempfile.TemporaryDirectory())

    def test_each_header_compiles_alone(self):
        stamps = Stamps("headers")
        due = {h: stamp for h in tree.sources(".hpp") if not (stamp := stamps.of(COMMAND, closure(h))).exists()}
        needs = {h: set().union(*map(unconditional_includes, closure(h))) for h in due}
        with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
            wrong = sum(pool.map(lambda group: complaints(group, [], self.folder), split(needs)), [])
        self.none(wrong, "include what you use")
        for stamp in due.values():
            stamp.touch()

    def test_what_a_neighbour_includes_does_not_help(self):
        needs = {f"{self.folder}/good.hpp": {"cstddef", "bitset"}, f"{self.folder}/bad.hpp": {"cstddef"}}
        for path, names in needs.items():
            with open(path, "w", encoding="utf-8") as f:
                f.writelines([*(f"#include <{name}>\n" for name in names), "extern std::bitset<1> bits;\n"])
        self.assertEqual([c.split(":")[0] for c in complaints(needs, [], self.folder)], [f"{self.folder}/bad.hpp"])


if __name__ == "__main__":
    unittest.main()
