"""The request log: the last refusals of an application, with their reasons and remedies."""

from collections.abc import Iterable
from typing import Literal

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.wire_names import wire_name

MAX_LOG_ENTRIES = 100
"""Maximum entries in the request log of one application."""

RequestSource = Literal["rest", "gateway", "interaction"]


@wire_name("Refusal")
class RequestLogEntry(Struct, frozen=True, gc=False, kw_only=True):
    """One entry. It never holds a token or the text of a message.

    `subject` names the request, such as "POST /channels/1/messages", and is empty for a closed
    connection. `code` is the error's code or the gateway's close code, and `status` the HTTP
    status; 0 stands for none. `details` are the wrong fields, or the missing permissions or
    intents. An entry stands for `count` equal refusals, the last of them at `at_ms`.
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


@wire_name("RequestLog")
class RequestLog(Struct, frozen=True, gc=False, kw_only=True):
    """The refusals of an application, the newest first."""

    application_id: int
    refusals: tuple[RequestLogEntry, ...] = ()


def merge_log_entries(entries: Iterable[RequestLogEntry]) -> tuple[RequestLogEntry, ...]:
    """Return the newest refusals, the newest first. Equal ones become one entry with a count."""
    merged: dict[RequestLogEntry, RequestLogEntry] = {}
    for entry in sorted(entries, key=lambda entry: -entry.at_ms):
        key = replace(entry, at_ms=0, count=1)
        newer = merged.get(key)
        merged[key] = entry if newer is None else replace(newer, count=newer.count + entry.count)
    return tuple(merged.values())[:MAX_LOG_ENTRIES]
