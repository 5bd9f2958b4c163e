"""The table in docs/reference/events.md matches hearth/core/events/.

`make tables` writes the table.
"""

import re
from pathlib import Path

import hearth.net.gateway
from hearth.core.events.all import EVENTS
from hearth.core.events.base import NO_INTENT_REQUIRED, USERS_ONLY_INTENT, Event, Intent
from hearth.core.permissions import permission_names
from tests.support.paths import ROOT

DOCS = ROOT / "docs/reference/events.md"
HEAD = "| Event | Intent | Recipients | Description |\n| --- | --- | --- | --- |\n"

AUDIENCES = {
    "guild": "all members",
    "channel": "members who can see the channel",
    "messages": "members with access to the channel's messages",
    "user": "the user",
    "place": "all members, or those who can see the event's channel",
}


def intent_of(kind: type[Event]) -> str:
    """Return the intent that a bot needs."""
    if kind.intent == USERS_ONLY_INTENT:
        return "users only"
    if kind.intent == NO_INTENT_REQUIRED:
        return "none"
    need = f"`{Intent(kind.intent).name}`"
    if kind.own:
        need += "; not for events about the bot itself"
    if kind.content:
        need += ", and `MESSAGE_CONTENT` for the content"
    return need


def told_to(kind: type[Event]) -> str:
    """Return who gets the event."""
    who = AUDIENCES[kind.to]
    if kind.needs:
        who += f" with `{'`, `'.join(permission_names(kind.needs))}`"
    if kind.small:
        who += "; in guilds above 250 members, users get only events about "
        who += "members that they subscribe to" if kind.followed else "themselves"
    if kind.to_others:
        who += "; not a bot that the event is about"
    return who


def table() -> str:
    """Return the table in Markdown, sorted by name."""
    return HEAD + "".join(
        f"| `{name}` | {intent_of(kind)} | {told_to(kind)} | {(kind.__doc__ or '').strip()} |\n"
        for name, kind in sorted(EVENTS.items())
    )


def test_the_docs_have_every_event() -> None:
    assert table() in DOCS.read_text(), "run: make tables"


def test_every_event_is_described_in_one_sentence() -> None:
    for name, kind in EVENTS.items():
        assert re.fullmatch(r"[A-Z][^|\n]*\.", (kind.__doc__ or "").strip()), name
        assert re.fullmatch(r"[A-Z]+(_[A-Z]+)*", name)


def test_the_docs_have_the_events_of_the_gateway_itself() -> None:
    text = DOCS.read_text()
    folder = Path(hearth.net.gateway.__file__).parent
    source = "".join(path.read_text() for path in folder.rglob("*.py"))
    created = set(re.findall(r'Payload\.from_json\(\s*"([A-Z_]+)"', source))
    assert created >= {"READY", "RESUMED", "GUILD_CREATE", "GUILD_MEMBERS_CHUNK", "RATE_LIMITED"}
    for name in created:
        assert f"`{name}`" in text, name


if __name__ == "__main__":
    text = DOCS.read_text()
    start = text.index(HEAD)
    end = text.find("\n\n", start)
    DOCS.write_text(text[:start] + table() + (text[end + 1 :] if end >= 0 else ""))
