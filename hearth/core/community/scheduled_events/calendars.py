"""Scheduled events as one member's calendar shows them."""

from collections.abc import Callable

from msgspec import Struct

from hearth.core.community.scheduled_events.models import ScheduledEvent
from hearth.core.text.markdown import MarkdownToken, outside_spoilers, parse


class CalendarEntry(Struct, gc=False, kw_only=True):
    """An event whose description and location are plain text.

    `answers` says whether the member attends, by occurrence ID. 0 is the whole event.
    """

    event: ScheduledEvent
    url: str
    answers: dict[int, bool] = {}


class CalendarAddressObject(Struct, gc=False):
    """The secret path of a user's calendar on this server."""

    path: str


def select_entries(entries: list[CalendarEntry], wall_ms: int, limit: int) -> list[CalendarEntry]:
    """Return entries up to a number of dates. Open, attended and near ones come first."""

    def rank(entry: CalendarEntry) -> tuple[bool, bool, int]:
        attends = any(entry.answers.values())
        return not entry.event.is_open, not attends, abs(entry.event.start_ms - wall_ms)

    selected: list[CalendarEntry] = []
    for entry in sorted(entries, key=rank):
        if limit <= 0:
            break
        selected.append(entry)
        changed_ids = {date.id for date in (*entry.event.exceptions, *entry.event.past_dates)}
        limit -= len({0, *changed_ids, *entry.answers})
    return selected


def to_plain_lines(source: str, spell: Callable[[MarkdownToken], str]) -> str:
    """Return Markdown as plain text with its line breaks and URLs. Spoilers stay hidden."""
    text = ""
    for token in outside_spoilers(parse(source)):
        if token.kind == "break":
            text += "" if text.endswith("\n") else "\n"
        elif token.kind == "target":
            text += f" ({token.text})"
        else:
            text += spell(token)
    return text.strip()
