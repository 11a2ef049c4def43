"""How the release is built: optimized throughout, and hardened."""

import json
import os
import re
import subprocess
import sys
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "wire"))

from harness import build_note, server_binary  # noqa: E402

PRODUCT = re.compile(r"(protocol|storage|config|actors|http)(/|$)")


def elf(option: str) -> str:
    return subprocess.run(["readelf", "--wide", option, server_binary()], check=True, capture_output=True, text=True).stdout


class Release(unittest.TestCase):
    def test_every_unit_is_optimized_and_protected(self) -> None:
        with open(os.path.join(os.path.dirname(server_binary()), "compile_commands.json"), encoding="utf-8") as f:
            commands = [entry["command"].split() for entry in json.load(f)]
        units = {words[words.index("-o") + 1]: words for words in commands}
        product = {name: words for name, words in units.items() if PRODUCT.match(name)}
        self.assertEqual({name.split("/")[0] for name in product}, {"protocol", "storage", "config", "actors", "http"})
        for name, words in product.items():
            with self.subTest(name):
                self.assertEqual([word for word in words if word.startswith("-O")][-1], "-O2")
                self.assertEqual([word for word in words if "stack-protector" in word][-1], "-fstack-protector-strong")

    def test_our_messages_share_one_wrapper(self) -> None:
        symbols = subprocess.run(["nm", "--demangle", server_binary()], check=True, capture_output=True, text=True).stdout
        self.assertIn("troupe::wrap_for_mailbox", symbols)
        self.assertEqual(set(re.findall(r"vtable for caf::(?:mailbox_element_vals|detail::tuple_vals)<(.*troupe::.*)>", symbols)), set())

    def test_it_is_no_quick_build(self) -> None:
        self.assertEqual(build_note(), "")

    def test_the_binary_is_hardened(self) -> None:
        symbols = elf("--dyn-syms")
        self.assertIn("__stack_chk_fail", symbols)
        self.assertRegex(symbols, r"__(memcpy|snprintf)_chk")
        self.assertRegex(elf("--dynamic"), r"FLAGS_1.* NOW PIE")
        segments = elf("--segments")
        self.assertIn("GNU_RELRO", segments)
        self.assertRegex(segments, r"GNU_STACK.* RW +0")


if __name__ == "__main__":
    unittest.main()
