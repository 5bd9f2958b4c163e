"""Makes snowflakes for Slack's things. A later export of a workspace gives the same ones again.

The ID of a message is its time in milliseconds, then 10 bits of microseconds, then the `slot` of
its channel. No two messages of a channel have the same time. The index gives a message a spare slot
if another channel with the same slot has a message of the same microsecond.
"""

import re
from hashlib import blake2b

from hearth.core.ids import EPOCH_MS, MAX_ID, first_id

STARTER_BIT = 1
"""The bit that turns the ID of a thread into that of the thread's first message."""

SPARE_BIT = 2
"""The bit that only spare slots have."""

SLOT_MASK = (1 << 12) - 1

_TS = re.compile(r"([0-9]{1,11})(?:\.([0-9]{1,6})[0-9]*)?")
_SLACK_EPOCH_S = 1_325_376_000
"""Start of 2012, before Slack had any user."""
_NAME_ID_BASE = 1 << 54
"""Start of the IDs of people. They stand for early 2015, before Discord had any user."""


def parse_slack_ts(ts: str | float | None) -> int:
    """Return a timestamp such as "1614859200.000200" in microseconds, or 0 if it is invalid."""
    found = _TS.fullmatch(ts if isinstance(ts, str) else f"{ts or 0:.6f}")
    micros = int(found[1] + (found[2] or "").ljust(6, "0")) if found else 0
    return (
        micros if micros > _SLACK_EPOCH_S * 1_000_000 and first_id(micros // 1000) < MAX_ID else 0
    )


def predates_snowflakes(micros: int) -> bool:
    """Return whether a time lies before 2015, where snowflakes start."""
    return micros < EPOCH_MS * 1000


def channel_slot(name: str) -> int:
    """Return the lowest 12 bits of the messages of a channel."""
    return _hash(name) & SLOT_MASK & ~(STARTER_BIT | SPARE_BIT)


def make_message_id(micros: int, slot: int) -> int:
    """Return the ID of a message. Before 2015, each second takes a millisecond of 2015."""
    if predates_snowflakes(micros):
        seconds, counter = divmod(micros, 1_000_000)
        return first_id(EPOCH_MS + seconds - _SLACK_EPOCH_S) | counter % 1024 << 12 | slot
    return first_id(micros // 1000) | micros % 1000 << 12 | slot


def id_from_name(name: str) -> int:
    """Return the ID of something without a time of creation, such as a person."""
    return _NAME_ID_BASE + _hash(name) % _NAME_ID_BASE


def id_from_creation_time(name: str, created_s: float | None) -> int:
    """Return an ID within the second before `created_s`, so that it precedes all messages."""
    micros = parse_slack_ts(created_s) - 1_000_000
    if predates_snowflakes(micros):
        return (1 << 22) + _hash(name) % (1 << 44)
    return first_id(micros // 1000) + _hash(name) % (1000 << 22)


def _hash(name: str) -> int:
    return int.from_bytes(blake2b(name.encode(), digest_size=8).digest())
