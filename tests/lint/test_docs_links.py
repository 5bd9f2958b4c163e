"""Links to the documentation lead to existing pages, and the site menu lists every page."""

import re
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from hearth.core.operator.upgrade_notes import find_notes
from tests.support.paths import ROOT

DOCS = ROOT / "docs"
PAGES = sorted([*ROOT.glob("*.md"), *DOCS.rglob("*.md")])
SITE = tomllib.loads((ROOT / "zensical.toml").read_text())["project"]


def text_of(page: Path) -> str:
    """Return a page without its code examples."""
    return re.sub(r"^```.*?^```|`[^`\n]*`", "", page.read_text(), flags=re.DOTALL | re.MULTILINE)


def links(page: Path) -> list[str]:
    """Return the links of a page within the repository."""
    found = re.findall(r"\]\(<?([^)>\s]+)>?\)", text_of(page))
    return [link for link in found if not re.match(r"[a-z]+:", link)]


def anchors(page: Path) -> set[str]:
    """Return the anchors of a page's headings."""
    without = re.sub(r"^```.*?^```", "", page.read_text(), flags=re.DOTALL | re.MULTILINE)
    headings = re.findall(r"^#+ (.+)$", without, re.MULTILINE)
    plain = [re.sub(r"[^\w\s-]", "", heading.lower()).strip() for heading in headings]
    return {re.sub(r"[\s]+", "-", heading) for heading in plain}


def resolves(page: Path, link: str) -> bool:
    """Return whether a link leads to a page and a heading that exist."""
    path, _, anchor = link.partition("#")
    target = (page.parent / path).resolve() if path else page
    is_on_site = DOCS in target.parents or target == ROOT / "COMPATIBILITY.md"
    if not target.exists() or (DOCS in page.parents and not is_on_site):
        return False
    return not anchor or anchor in anchors(target)


def test_link_targets_exist() -> None:
    broken = [f"{page}: {to}" for page in PAGES for to in links(page) if not resolves(page, to)]
    assert not broken, "\n".join(broken)


def test_printed_links_work() -> None:
    sources = [*ROOT.glob("hearth/[!w]*/**/*.py"), *ROOT.glob("hearth/web/src/**/*.ts*")]
    sources += [ROOT / "config.example.toml", *ROOT.glob("packaging/*.*")]
    text = " ".join([*(path.read_text() for path in sources), *find_notes(0)])
    # The console's table of remedies leaves out the folder.
    found = re.findall(r'(?:docs/|"(?=[a-z/-]+\.md#))([a-z/-]+\.md(?:#[\w-]+)?)', text)
    assert found
    assert not {link for link in found if not resolves(DOCS / "index.md", link)}


def shown(nav: list[Any]) -> Iterator[str]:
    """Return the pages in the site menu."""
    for entry in nav:
        for value in entry.values():
            if isinstance(value, str):
                yield value
            else:
                yield from shown(value)


def test_the_site_menu_has_every_page() -> None:
    menu = list(shown(SITE["nav"]))
    assert len(menu) == len({*menu})
    assert {DOCS / page for page in menu} == {*DOCS.rglob("*.md")}


def test_the_design_index_lists_every_page() -> None:
    design = DOCS / "develop" / "design"
    pages = {page.name for page in design.glob("*.md")} - {"index.md"}
    assert pages == {link for link in links(design / "index.md") if "/" not in link}


def test_links_are_recognized() -> None:
    assert "docs/install/index.md" in links(ROOT / "README.md")
    assert "connect-a-bot" in anchors(ROOT / "README.md")
