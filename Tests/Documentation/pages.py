"""The repository's Markdown pages, with the parts of them that name something: links, code spans and shell blocks."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import cache
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote

from markdown_it import MarkdownIt
from markdown_it.token import Token

REPOSITORY = Path(__file__).resolve().parents[2]
# Tables, indented blocks and HTML blocks are read as paragraphs, so that no link or code span in them is skipped.
MARKDOWN = MarkdownIt("commonmark").disable(["code", "html_block"])


def pages_in(folder: str) -> list[str]:
    """Leaves out symbolic links: the links of such a page resolve only in the folder of the page itself."""
    files = (REPOSITORY / folder).rglob("*.md")
    return sorted(str(file.relative_to(REPOSITORY)) for file in files if not file.is_symlink())


# These describe today's repository and programs.
MANUAL = ["README.md", "CONTRIBUTING.md", *pages_in("docs")]
# The others may name paths and commands of the past or of another folder.
ALL_PAGES = [*MANUAL, "CHANGELOG.md", "SECURITY.md", "clients/python/README.md", "clients/node/README.md"]
ALL_PAGES += pages_in("Tests")


@dataclass
class Page:
    # The targets of links and pictures.
    links: list[str] = field(default_factory=list)
    # The names that a link may have after its `#`.
    anchors: set[str] = field(default_factory=set)
    spans: list[str] = field(default_factory=list)
    shell_blocks: list[str] = field(default_factory=list)


@cache
def read_page(path: str) -> Page:
    return parse_page((REPOSITORY / path).read_text(encoding="utf-8"))


def parse_page(text: str) -> Page:
    page = Page()
    is_heading = False
    for block in MARKDOWN.parse(text):
        if block.type == "fence" and block.info.split()[:1] in (["sh"], ["bash"]):
            page.shell_blocks.append(block.content)
        tokens = list(descendants(block))
        page.spans += [token.content for token in tokens if token.type == "code_inline"]
        page.links += [unquote(target) for token in tokens for target in targets(token)]
        if is_heading:
            heading = "".join(token.content for token in tokens if token.type in ("text", "code_inline"))
            page.anchors.add(anchor(heading, page.anchors))
        is_heading = block.type == "heading_open"
    return page


def descendants(token: Token) -> Iterator[Token]:
    for child in token.children or []:
        yield child
        yield from descendants(child)


def targets(token: Token) -> list[str]:
    if token.type == "html_inline":
        tag = TagTargets()
        tag.feed(token.content)
        return tag.targets
    return [str(value) for name, value in token.attrs.items() if name in ("href", "src")]


class TagTargets(HTMLParser):
    def __init__(self) -> None:
        super().__init__()
        self.targets: list[str] = []

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.targets += [value for name, value in attrs if name in ("href", "src") and value]


def anchor(heading: str, taken: set[str]) -> str:
    """The name that GitHub gives a heading. A repeated one gets a number."""
    name = "".join(letter for letter in heading.lower() if letter.isalnum() or letter in " -_").replace(" ", "-")
    free, number = name, 0
    while free in taken:
        number += 1
        free = f"{name}-{number}"
    return free
