"""Request log models: an application's recent failed requests, with reasons and remedies."""

from collections.abc import Iterable
from typing import Literal

from msgspec import Struct
from msgspec.structs import replace

MAX_LOG_ENTRIES = 100
"""Maximum number of entries in the request log of one application."""

RequestSource = Literal["rest", "gateway", "interaction"]


class RequestLogEntry(Struct, frozen=True, gc=False, kw_only=True):
    """A request log entry. It never contains a token or message content.

    `subject` identifies the request, such as "POST /channels/1/messages", and is empty for a closed
    connection. `code` is the error code or gateway close code, and `status` is the HTTP status; 0
    means none. `details` lists invalid fields, or missing permissions or intents. One entry
    represents `count` identical failures, most recently at `at_ms`.
    """

    source: RequestSource
    subject: str
    reason: str
    remedy: str
    code: int = 0
    status: int = 0
    details: tuple[str, ...] = ()
    at_ms: int = 0
    count: int = 1


class RequestLog(Struct, frozen=True, gc=False, kw_only=True):
    """An application's failed requests, newest first."""

    application_id: int
    refusals: tuple[RequestLogEntry, ...] = ()


def merge_log_entries(entries: Iterable[RequestLogEntry]) -> tuple[RequestLogEntry, ...]:
    """Return the most recent entries, newest first, merging duplicates into one with a count."""
    merged: dict[RequestLogEntry, RequestLogEntry] = {}
    for entry in sorted(entries, key=lambda entry: -entry.at_ms):
        key = replace(entry, at_ms=0, count=1)
        newer = merged.get(key)
        merged[key] = entry if newer is None else replace(newer, count=newer.count + entry.count)
    return tuple(merged.values())[:MAX_LOG_ENTRIES]
