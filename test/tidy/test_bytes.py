"""Bytes that another release reads are fixed by a test."""

import re
import unittest

import tree
from rules import Rules

FIELDS = re.compile(r"\bvoid\s+fields\([^,()]*,\s*(?:\w+::)*(\w+)\s*&")


def byte_tests():
    return "".join(tree.read(f) for f in tree.sources(".cpp") if f.startswith("test/actors/bytes_"))


class Bytes(Rules):
    def test_every_type_with_fields_has_a_sample(self):
        named = set(re.findall(r"\w+", byte_tests()))
        types = [(path, name) for path in tree.sources() if not path.startswith("test/") and "fields(" in tree.read(path)
                 for name in FIELDS.findall(tree.code_only(tree.read(path)))]
        self.assertTrue(types)
        self.none([f"{path}: {name}" for path, name in types if name not in named],
                  "record a value of these types in test/actors/bytes_*_test.cpp")

    def test_a_new_option_has_a_level(self):
        """An older meta leader would drop it, and an older replica would go offline."""
        tables = tree.read("protocol/jetstream/stream_record.hpp") + tree.read("protocol/jetstream/consumer_config.cpp")
        self.assertEqual(len(re.findall(r"\bfield(?:_if)?<", tables)), 99,
                         "give the option a level_feature (docs/internals/releases.md), then correct this count")

    def test_every_recorded_file_is_read(self):
        read = set(re.findall(r'\brecording \w+\("([^"]+)"', byte_tests()))
        self.none({f.name for f in (tree.ROOT / "test/actors/recorded").iterdir()} - read,
                  "no test reads these files of test/actors/recorded")


if __name__ == "__main__":
    unittest.main()
