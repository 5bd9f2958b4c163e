"""Derives snowflake IDs for Slack objects. They are stable across exports of a workspace.

A message ID consists of its time in milliseconds, 10 bits of microseconds, and its channel's
`slot`. Timestamps are unique within a channel. If two channels with the same slot have a message in
the same microsecond, one message gets a spare slot.

Numbering channels instead would change all IDs whenever an export had a different set.
"""

import re
from hashlib import blake2b

from hearth.core.ids import EPOCH_MS, MAX_ID, raw_id

STARTER_BIT = 1
"""The bit that turns the ID of a thread into that of the thread's first message."""

SPARE_BIT = 2
"""The bit that only spare slots have."""

SLOT_MASK = (1 << 12) - 1

_TS = re.compile(r"([0-9]{1,11})(?:\.([0-9]{1,6})[0-9]*)?")
_SLACK_EPOCH_S = 1_325_376_000
"""The start of 2012, before Slack had any users."""
_NAME_ID_BASE = 1 << 54
"""The base for user IDs. They date from early 2015, before Discord had any users."""


def parse_slack_ts(ts: str | float | None) -> int:
    """Return a timestamp such as "1614859200.000200" in microseconds, or 0 if it is invalid."""
    match = _TS.fullmatch(ts if isinstance(ts, str) else f"{ts or 0:.6f}")
    micros = int(match[1] + (match[2] or "").ljust(6, "0")) if match else 0
    return micros if micros > _SLACK_EPOCH_S * 1_000_000 and raw_id(micros // 1000) < MAX_ID else 0


def predates_snowflakes(micros: int) -> bool:
    """Return whether a time is before the snowflake epoch in 2015."""
    return micros < EPOCH_MS * 1000


def channel_slot(name: str) -> int:
    """Return the low 12 bits for a channel's message IDs."""
    return _hash(name) & SLOT_MASK & ~(STARTER_BIT | SPARE_BIT)


def make_message_id(micros: int, slot: int) -> int:
    """Return a message ID. Each second before 2015 is mapped to a millisecond in 2015."""
    if predates_snowflakes(micros):
        seconds, counter = divmod(micros, 1_000_000)
        return raw_id(EPOCH_MS + seconds - _SLACK_EPOCH_S) | counter % 1024 << 12 | slot
    return raw_id(micros // 1000) | micros % 1000 << 12 | slot


def id_from_name(name: str) -> int:
    """Derive an ID for an object without a creation time, such as a user."""
    return _NAME_ID_BASE + _hash(name) % _NAME_ID_BASE


def id_from_creation_time(name: str, created_s: float | None) -> int:
    """Return an ID within the second before `created_s`, so that it precedes all messages."""
    micros = parse_slack_ts(created_s) - 1_000_000
    if predates_snowflakes(micros):
        return (1 << 22) + _hash(name) % (1 << 44)
    return raw_id(micros // 1000) + _hash(name) % (1000 << 22)


def _hash(name: str) -> int:
    return int.from_bytes(blake2b(name.encode(), digest_size=8).digest())
