"""The manual agrees with itself: links resolve, no page is orphaned, and figures and features have one source."""

import os
import re
import unittest

import tree
from rules import Rules


def prose(page):
    return re.sub(r"^ *```.*?^ *```$", "", tree.read(page), flags=re.M | re.S)


def anchors(page):
    """Explicit ones, and those that GitHub makes of headings."""
    explicit = set(re.findall(r'<a id="([^"]+)">', prose(page)))
    return explicit | {re.sub(r"[^\w\- ]", "", title.lower()).replace(" ", "-") for title in re.findall(r"^#+ (.*)$", prose(page), re.M)}


def links(page):
    """(path from the root, anchor) of each link within the repository."""
    return [(os.path.normpath(os.path.join(os.path.dirname(page), path)) if path else page, anchor)
            for path, anchor in re.findall(r"\]\((?!https?:)([^)#\s]*)#?([^)\s]*)\)", re.sub(r"`[^`\n]*`", "", prose(page)))]


def first_table(page):
    return re.search(r"(^\|.*\n)+", prose(page), re.M)[0].splitlines()


def pages():
    return [path for path in tree.files() if path.endswith(".md")]


class Manual(Rules):
    def test_links_lead_to_files_and_headings(self):
        found = [(page, *link) for page in pages() for link in links(page)]
        self.assertIn(("README.md", "docs/guides/clusters.md", "jetstream"), found)
        self.none([f"{page}: {path}#{anchor}" for page, path, anchor in found
                   if not (tree.ROOT / path).exists() or (anchor and anchor not in anchors(path))], "no such file or heading")

    def test_pages_that_programs_and_comments_name_exist(self):
        self.none([f"{path}: {page}" for path in tree.texts() for page in re.findall(r"(?<![\w/])docs/[\w-]+\.md", tree.read(path))
                   if not (tree.ROOT / page).is_file()], "no such page")

    def test_the_readme_leads_to_every_page(self):
        linked = {path for page in ("README.md", "docs/architecture.md") for path, _ in links(page)}
        self.none({page for page in pages() if page.startswith("docs/")} - linked - {"docs/README.md"},
                  "add it to the README's table of pages")

    def test_the_readme_repeats_only_rows_of_the_bench_page(self):
        self.none(set(first_table("README.md")) - set(first_table("bench/README.md")), "not among the first rows of bench/README.md")

    def test_features_names_the_blocks_that_are_not_built(self):
        states = [found for section in tree.read("docs/reference/configuration.md").split("\n## ") if "| works |" in section
                  for found in re.findall(r"^\| `(\w+)`[^|]*\| map \|.*\| (works|not yet).*See \[\1\]", section, re.M)]
        self.assertTrue(states)
        blocks = [block for block, state in states if state == "not yet"]
        missing = prose("docs/reference/features.md").split("## Not built")[1].split("\n## ")[0].lower()
        self.none([block for block in blocks if block not in missing], "docs/reference/features.md does not list it as not built")


if __name__ == "__main__":
    unittest.main()
