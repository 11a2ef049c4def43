"""The manual stays short. Words are counted as by `wc -w`."""

import unittest

import tree
from rules import Rules

MAX_PAGES, MAX_WORDS, MAX_INTERNAL_WORDS = 38, 58_000, 32_000


def words(pages: list[str]) -> int:
    return sum(len(tree.read(page).split()) for page in pages)


class Size(Rules):
    def setUp(self) -> None:
        pages = {page.relative_to(tree.ROOT).as_posix() for page in tree.ROOT.glob("docs/**/*.md")}
        self.internal = [page for page in pages if page.startswith(("docs/internals/", "docs/architecture.md"))]
        self.users = sorted(pages - set(self.internal))

    def test_the_pages_for_users(self) -> None:
        self.assertIn("docs/reference/configuration.md", self.users)
        self.assertLessEqual(len(self.users), MAX_PAGES, "one page for a topic")
        self.assertLessEqual(words(self.users), MAX_WORDS, "keep what a user can act on")

    def test_the_pages_for_developers(self) -> None:
        self.assertIn("docs/architecture.md", self.internal)
        self.assertLess(words(self.internal), MAX_INTERNAL_WORDS)

    def test_only_the_release_notes_speak_of_older_releases(self) -> None:
        self.none([f"{page}: {name}" for page in self.users if page != "docs/release-notes.md"
                   for name in ("0.1.0", "0.2.0", "early build") if name in tree.read(page)], "move it to docs/release-notes.md")


if __name__ == "__main__":
    unittest.main()
