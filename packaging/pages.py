"""pages.py REPOSITORY FOLDER: copies the documentation into a package, and fails at a link to what it lacks."""

from __future__ import annotations

import gzip
import os
import re
import sys
from pathlib import Path

# The pages outside of docs/, and their names in a package.
OTHERS = {
    "README.md": "README.md",
    "CONTRIBUTING.md": "CONTRIBUTING.md",
    "SECURITY.md": "SECURITY.md",
    "CHANGELOG.md": "NEWS.gz",
    "clients/python/README.md": "python-client.md",
    "clients/node/README.md": "node-client.md",
}
# Code, which stays as it is, or the file of a link or a picture.
LINK = re.compile(r'```.*?```|`[^`]*`|(\]\(|<img src=")([\w./-]+)(?=[#)"])', re.DOTALL)


def relinked(text: str, page: str, place: str, places: dict[str, str]) -> str:
    def replace(found: re.Match[str]) -> str:
        if not found[2]:
            return found[0]
        target = os.path.normpath(Path(page).parent / found[2])
        if target not in places:
            sys.exit(f"{page} links to {target}, which the packages do not have")
        return found[1] + os.path.relpath(places[target], Path(place).parent)

    return LINK.sub(replace, text)


def main(repository: Path, folder: Path) -> None:
    docs = repository / "docs"
    files = [file.relative_to(docs) for file in docs.rglob("*") if file.suffix in (".md", ".yaml", ".png", ".svg")]
    places = {f"docs/{file}": str(file) for file in files} | OTHERS
    for source, place in places.items():
        (folder / place).parent.mkdir(parents=True, exist_ok=True)
        content = (repository / source).read_bytes()
        if source.endswith(".md"):
            # A symbolic link is an earlier name of a page, whose links start from the folder of the page itself.
            page = os.path.relpath((repository / source).resolve(), repository.resolve())
            content = relinked(content.decode(), page, place, places | {"LICENSE": "copyright"}).encode()
        (folder / place).write_bytes(gzip.compress(content, mtime=0) if place.endswith(".gz") else content)


if __name__ == "__main__":
    main(Path(sys.argv[1]), Path(sys.argv[2]))
