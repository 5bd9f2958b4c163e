"""The web client's sources: layers, opening comments and forbidden functions."""

import re
from collections.abc import Iterator
from pathlib import Path

from tests.support.paths import ROOT

WEB = ROOT / "hearth" / "web"
SOURCES = sorted(path for path in (WEB / "src").rglob("*") if path.suffix in (".ts", ".tsx"))

# Layers that each layer may import, besides itself and the catalogs of texts. `ui` knows nothing of
# chat.
LAYERS = {
    "i18n": set[str](),
    "core": set[str](),
    "ui": {"core"},
    "api": {"core"},
    "gateway": {"core"},
    "voice": {"core", "gateway"},
    "worker": {"core"},
    "store": {"core", "api", "gateway", "voice"},
    "actions": {"core", "api", "gateway", "voice", "store"},
    "parts": {"core", "store", "actions", "ui"},
    "views": {"core", "store", "actions", "ui", "parts"},
    "routes.ts": {"ui", "views"},
    "main.tsx": {"core", "store", "actions", "ui", "parts", "views", "routes.ts"},
}
FORBIDDEN = re.compile(
    r"innerHTML|outerHTML|insertAdjacentHTML|document\.write|dangerously|\beval\("
)
SOLID_LOADERS = re.compile(r'import \{[^}]*\b(lazy|createResource)\b[^}]*\} from "solid-js"')
DEVICE_CLOCK = re.compile(r"Date\.now\b|new Date\b(?!\([^)])|Temporal\.Now")
PAGE_ADDRESS = re.compile(
    r"\blocation\.(?:origin|host|hostname|href|toString)\b|\$\{(?:window\.)?location\}"
    r"|\b(?:window|self)\.origin\b|\bdocument\.(?:URL|baseURI|documentURI)\b"
)

PAGE_ADDRESS_USES = {
    "views/console/server/Confirmation.tsx": (1, "names the copy that this page is connected to"),
    "actions/messages/media/fileUrls.ts": (1, "this page loads the file"),
    "actions/shell/proxyLogin.ts": (2, "a login must return to this page"),
    "actions/users/signIn.ts": (1, "a login must return to this page"),
    "actions/voice/voice.ts": (1, "this page connects"),
    "api/loadFile.ts": (1, "parses a relative URL"),
    "api/setup.ts": (1, "there is no public URL yet"),
    "api/upload.ts": (1, "parses a relative URL"),
    "core/api/early.ts": (1, "this page connects"),
    "core/users/passkeys.ts": (2, "a passkey belongs to one origin"),
    "parts/messages/markup/Markdown.tsx": (2, "links to this page need no confirmation"),
    "parts/notifications/alerts.ts": (1, "parses a relative URL"),
    "store/shell/origins.ts": (4, "decides which address a link gets"),
    "ui/router.ts": (2, "parses a relative URL"),
    "views/console/setup/Trust.tsx": (3, "explains the address that the visitor has opened"),
    "views/users/WaysIn.tsx": (1, "a passkey belongs to one origin"),
    "worker/shell.ts": (1, "caches this origin's files"),
}
"""How often each file reads the page's own address, and why that makes no link for others."""


def _layer(path: Path) -> str:
    return path.relative_to(WEB / "src").parts[0]


def _imports(path: Path) -> set[str]:
    found = re.findall(r"(?:from|import)\s*\(?\s*\"(\.[^\"]+)\"", path.read_text())
    return {_layer((path.parent / each).resolve()) for each in found if not each.endswith(".css")}


def _violations(path: Path, text: str, all_sources: str) -> Iterator[str]:
    layer = _layer(path)
    if forbidden := _imports(path) - LAYERS[layer] - {layer, "i18n"}:
        yield f"{layer} imports {sorted(forbidden)}"
    if found := FORBIDDEN.search(text):
        yield f"uses {found[0]}"
    # Workers and worklets have no connection from which to learn the server's time.
    has_own_clock = layer == "worker" or path.name.endswith(("serverClock.ts", ".worklet.ts"))
    has_own_clock |= path.match("voice/gate.ts") or path.match("voice/processor.ts")
    has_own_clock |= path.match("notifications/answer.ts")  # It compares with the worker's time.
    if not has_own_clock and DEVICE_CLOCK.search(text):
        yield "reads the device's clock; use serverNow from core/time/serverClock.ts"
    if path.parent != WEB / "src/ui/loading" and (found := SOLID_LOADERS.search(text)):
        yield f"uses Solid's {found[1]}, which hides failures; import it from ui/loading/"
    if not text.startswith("// "):
        yield "has no opening comment"
    may_connect = layer in ("api", "gateway", "voice", "worker")
    may_connect |= path.match("i18n/loading/assets.ts")  # `api` itself waits for the texts.
    if not may_connect and re.search(r"\bfetch\(|new WebSocket", text):
        yield f"{layer} uses the network"
    is_screen = layer == "views"
    if "export default" in text and not is_screen and f'{path.name}")' not in all_sources:
        yield "has a default export, but is not loaded on demand"


def test_the_sources_follow_the_rules() -> None:
    texts = {path: path.read_text() for path in SOURCES}
    all_sources = "\n".join(texts.values())
    found = [
        f"{path.relative_to(WEB)}: {violation}"
        for path, text in texts.items()
        if not path.name.endswith(".test.ts")
        for violation in _violations(path, text, all_sources)
    ]
    assert not found, "\n".join(found)


def test_links_for_other_people_use_the_public_url() -> None:
    found = {
        path.relative_to(WEB / "src").as_posix(): count
        for path in SOURCES
        if ".test." not in path.name and (count := len(PAGE_ADDRESS.findall(path.read_text())))
    }
    expected = {path: count for path, (count, _) in PAGE_ADDRESS_USES.items()}
    assert found == expected, "Use publicOrigin() from store/shell/origins.ts, or list the use."


def test_no_stylesheet_uses_has_on_the_whole_page() -> None:
    """Chromium would restyle the page whenever an element is inserted."""
    selector = re.compile(r"(#root\)?|:root|(?<![.\w])(html|body)):has\(")
    sheets = (WEB / "src").rglob("*.css")
    assert not [path.name for path in sheets if selector.search(path.read_text())]


def test_sibling_selectors_name_a_class_or_an_attribute_on_the_right() -> None:
    """Chromium matches from the right, so `.a + div` marks the parent of every `div`.

    Once a formula has loaded its MathML rules, an insertion restyles all of a marked parent.
    """
    # A radio button's label has nothing else to restyle.
    selector = re.compile(r"^(?!.*\[type=.radio.\])[^:/\n]*(?::\S.*)? [+~] [a-z*:].*[{,]$", re.M)
    sheets = (WEB / "src").rglob("*.css")
    found = {path.name: hits for path in sheets if (hits := selector.findall(path.read_text()))}
    assert not found, "Name one, or use :not(:first-child)."
