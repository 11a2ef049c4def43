"""Each header compiles alone. What has not changed since it was found good is not compiled.

One run of clang reads them all, each as a module that sees only what it includes. Modules also draw complaints where
a plain compiler has none, so that run only names suspects, and these are compiled alone.
"""

import concurrent.futures
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

import tree
from rules import Rules
from stamps import Stamps, closure

COMMAND = ["clang++-22", *tree.clang_options(), "-w", f"-I{tree.ROOT}"]
AS_MODULES = ["-fmodules", "-fno-implicit-module-maps", "-Xclang", "-fmodules-local-submodule-visibility",
              "-fmodule-name=all", "-Xclang", "-emit-module", "-ferror-limit=0", "-ftemplate-backtrace-limit=0", "-xc++", "-c"]
# Headers of libraries that are modules too; any other is read again by each module that includes it. Those of `bits`
# cannot be read twice, and the two of CAF do not stand alone.
LIBRARY_MODULE = re.compile(
    r"/c\+\+/(\d+/)?(?!cassert)[a-z_]+$|/simdjson\.h$|/catch2/|/caf/(?!detail/atom_val|interface_mismatch)"
    r"|/c\+\+/(\d+/)?bits/(chrono|cpp_type_traits|invoke|iterator_concepts|move|ptr_traits|ranges_(algobase|base|cmp|util)"
    r"|stl_(algobase|iterator|iterator_base_types|pair)|utility)\.h$")


def including(headers: list[str]) -> str:
    return "".join(f'#include "{h}"\n' for h in headers)


def owns_what_it_does_not_see(header: str) -> bool:
    """Modules miss faults here: they instantiate a unique_ptr's functions at the end, when everything is visible."""
    seen = "".join(map(tree.read, closure(header)))
    owned = re.findall(r"unique_ptr<(?:const )?(?!std::)(?:\w+::)*(\w+)>", tree.read(header))
    return not all(re.search(rf"(class|struct) [^;{{]*\b{name}\b[^;]*\{{|using {name}\b", seen) for name in owned)


def suspects(headers: list[str]) -> list[str]:
    """Of these absolute paths, all that may not compile alone."""
    listed = subprocess.run([*COMMAND, "-M", "-MG", "-xc++", "-"], input=including(headers), capture_output=True, text=True)
    read = map(os.path.realpath, re.findall(r"/\S+", listed.stdout))
    modules = [f for f in read if LIBRARY_MODULE.search(f) or f.startswith(f"{tree.ROOT}/")]
    with tempfile.TemporaryDirectory() as folder:
        # Lacks what its neighbour includes. The complaint about it proves that the run was strict to its end.
        neighbour, last, modulemap = (pathlib.Path(folder, name) for name in ("neighbour.hpp", "last.hpp", "all.modulemap"))
        neighbour.write_text("struct of_the_neighbour {};\n")
        last.write_text("inline of_the_neighbour not_included;\n")
        modules = list(dict.fromkeys([*modules, *headers, str(neighbour), str(last)]))
        modulemap.write_text("module all {\n%s}\n" % "".join(f'module m{i} {{ header "{f}" export * }}\n' for i, f in enumerate(modules)))
        done = subprocess.run([*COMMAND, *AS_MODULES, modulemap, "-o", f"{folder}/all.pcm"], capture_output=True, text=True)
        named = {os.path.realpath(f) for f in re.findall(r"^(\S+?):\d+:\d+: ", done.stderr, re.M)}
        if os.path.realpath(last) not in named:
            print(f"clang did not read all headers as modules; each is compiled alone:\n{done.stderr[-1000:]}", flush=True)
            return headers
    return [h for h in headers if h in named or owns_what_it_does_not_see(h)]


def complaint(header: str) -> str:
    done = subprocess.run([*COMMAND, "-fsyntax-only", "-xc++", "-"], input=including([header]), capture_output=True, text=True)
    return "\n".join([f"{header}:", *done.stderr.splitlines()[:6]]) if done.returncode else ""


def complaints(headers: list[str]) -> list[str]:
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        return [c for c in pool.map(complaint, suspects(headers)) if c]


class Headers(Rules):
    def setUp(self):
        if not shutil.which(COMMAND[0]):
            print(f"skipped: no {COMMAND[0]}", flush=True)
            self.skipTest(f"no {COMMAND[0]}")

    def test_each_header_compiles_alone(self):
        stamps = Stamps("headers")
        due = {h: stamp for h in tree.sources(".hpp") if not (stamp := stamps.of(COMMAND, closure(h))).exists()}
        self.none(complaints([str(tree.ROOT / h) for h in due]), "include what you use")
        for stamp in due.values():
            stamp.touch()

    def test_what_a_neighbour_includes_does_not_help(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        texts = {
            "good": '#include <bitset>\n#include <memory>\n#include <caf/sec.hpp>\n#include "protocol/nuid.hpp"\n'
                    "#define ONE 1\nstruct whole {};\nextern std::bitset<ONE> bits;",
            "standard": "#include <cstddef>\nextern std::bitset<1> more;",
            "library": "#include <caf/atom.hpp>\ninline auto code = caf::sec::none;",
            "ours": "extern troupe::nuid ids;",
            "macro": "inline int one = ONE;",
            "incomplete": "#include <memory>\nstruct whole;\ninline void end(std::unique_ptr<whole> p) { p.reset(); }",
        }
        for name, text in texts.items():
            (folder / f"{name}.hpp").write_text(text + "\n")
        found = complaints([f"{folder}/{name}.hpp" for name in texts])
        self.assertEqual([pathlib.Path(c.split(":")[0]).stem for c in found], list(texts)[1:], found)


if __name__ == "__main__":
    unittest.main()
