"""The manual agrees with itself: links resolve, no page is orphaned, and figures and features have one source."""

import os
import re
import unittest

import tree
from rules import Rules

PARTS = ("docs/guides", "docs/reference", "docs/internals")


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


def figures(text):
    """The cells of Troupe, of nats-server and of their ratio, in each row that has a number in all three."""
    rows = (tuple(cell.strip() for cell in line.split("|")[2:5]) for line in text.splitlines() if line.startswith("|"))
    return {row for row in rows if len(row) == 3 and all(re.search(r"\d", cell) for cell in row)}


def pages():
    return [path for path in tree.files() if path.endswith(".md")]


def mentions():
    """(file, page, anchor) wherever a file names a page by its path from the root."""
    return [(path, *found) for path in tree.texts() for found in re.findall(r"(?<![\w/])(docs/[\w/-]+\.md)#?([\w-]*)", tree.read(path))]


def is_dead(path, anchor):
    return not (tree.ROOT / path).exists() or (anchor and anchor not in anchors(path))


class Manual(Rules):
    def test_links_lead_to_files_and_headings(self):
        found = [(page, *link) for page in pages() for link in links(page)]
        self.assertTrue([path for page, path, anchor in found if page == "README.md" and path.startswith(PARTS) and anchor])
        self.none([f"{page}: {path}#{anchor}" for page, path, anchor in found if is_dead(path, anchor)], "no such file or heading")

    def test_pages_that_programs_and_comments_name_exist(self):
        self.none({f"{path}: {page}#{anchor}" for path, page, anchor in mentions() if is_dead(page, anchor)}, "no such page or heading")

    def test_the_indexes_lead_to_every_page(self):
        self.assertIn("docs/README.md", dict(links("README.md")))
        listed = set(dict(links("docs/README.md") + links("docs/internals/README.md")))
        manual = {page.relative_to(tree.ROOT).as_posix() for page in tree.ROOT.glob("docs/**/*.md")}
        self.none(manual - listed - {"docs/README.md"}, "link it from docs/README.md or from docs/internals/README.md")

    def test_the_readme_repeats_only_rows_of_the_bench_page(self):
        repeated = figures(prose("README.md").split("\n## Speed and memory\n")[1].split("\n## ")[0])
        self.assertTrue(repeated)
        self.none({" | ".join(row) for row in repeated - figures(prose("bench/README.md"))}, "no row of bench/README.md has these figures")

    def test_features_names_the_blocks_that_are_not_built(self):
        rows = re.findall(r"^\| `(\w+)`[^|]*\| map \|(.*) See \[\1\]", tree.read("docs/reference/configuration.md"), re.M)
        self.assertTrue(rows)
        blocks = [block for block, text in rows if "State: not yet" in text]
        missing = prose("docs/reference/features.md").split("## Not built")[1].split("\n## ")[0].lower()
        self.none([block for block in blocks if block not in missing], "docs/reference/features.md does not list it as not built")


if __name__ == "__main__":
    unittest.main()
