"""Links between pages, and from released programs to pages, lead somewhere."""

import os
import unittest
from pathlib import Path

from pages import ALL_PAGES, REPOSITORY, read_page


def link_fault(path: str, link: str) -> str | None:
    file, has_anchor, anchor = link.partition("#")
    target = os.path.normpath(Path(path).parent / file) if file else path
    if target.startswith(("/", "..")):
        return "leaves the repository"
    if not (REPOSITORY / target).exists():
        return f"there is no {target}"
    if has_anchor and target.endswith(".md") and anchor not in read_page(target).anchors:
        return f"{target} has no such heading"
    return None


class Links(unittest.TestCase):
    def test_files_and_headings_exist(self):
        links = [(path, link) for path in ALL_PAGES for link in read_page(path).links if ":" not in link]
        self.assertTrue(links)
        faults = [f"{path}: {link}: {fault}" for path, link in links if (fault := link_fault(path, link))]
        self.assertFalse(faults, "\n".join(["", *faults]))


class ReleasedLinks(unittest.TestCase):
    """Released programs, scripts and templates print these paths, or write them into a user's files."""

    def test_their_targets_stay(self):
        self.assertIn("when-a-partition-stops", read_page("docs/integrate/kafka.md").anchors)
        self.assertTrue((REPOSITORY / "docs/internals/faults.md").exists())
