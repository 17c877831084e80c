"""Links between pages must resolve, and so must the paths of pages that released versions name."""

import re
import unittest
from functools import cache
from pathlib import Path

from programs import REPOSITORY

DOCS = REPOSITORY / "docs"
PAGES = ("*.md", "docs/**/*.md", "clients/*/*.md", "Tests/**/*.md")
# Released programs, scripts and templates print these names, or write them into a user's files.
RELEASED = ("configuration", "containers", "detection", "installation", "kafka", "kubernetes", "performance")


def prose(page: Path) -> str:
    return re.sub(r"(?s)```.*?```", "", page.read_text())


def links(page: Path) -> list[str]:
    """The relative ones, which have no colon."""
    return re.findall(r'(?:\]\(|<img src=")([^:\s)"]+)[)"]', re.sub(r"`[^`]*`", "", prose(page)))


@cache
def anchors(page: Path) -> set[str]:
    headings = re.findall(r"(?m)^#+ (.*)", prose(page))
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def resolves(link: str, page: Path) -> bool:
    name, _, anchor = link.partition("#")
    target = (page.parent / name).resolve() if name else page
    return target.exists() and (not anchor or anchor in anchors(target))


class Links(unittest.TestCase):
    def test_every_relative_link_and_anchor_resolves(self) -> None:
        pages = sorted({page.resolve() for pattern in PAGES for page in REPOSITORY.glob(pattern)})
        broken = [f"{page}: {link}" for page in pages for link in links(page) if not resolves(link, page)]
        self.assertFalse(broken)

    def test_pages_that_released_versions_name_point_to_their_new_places(self) -> None:
        for name in RELEASED:
            self.assertEqual([Path(link).stem for link in links(DOCS / f"{name}.md")], [name])
        self.assertIn("when-a-partition-stops", anchors(DOCS / "integrate/kafka.md"))
        self.assertTrue((DOCS / "internals/faults.md").is_file())

    def test_scripts_find_the_rules_at_the_old_path_of_the_cookbook(self) -> None:
        self.assertEqual((DOCS / "cookbook.md").read_text(), (DOCS / "analyse/cookbook.md").read_text())
