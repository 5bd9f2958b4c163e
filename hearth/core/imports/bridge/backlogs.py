"""Dates a restriction back if it answers a backlog, as if the messages had arrived in time."""

from collections.abc import Hashable
from typing import NamedTuple

MAX_RESPONSE_MS = 600_000
"""How long after a message's arrival a new restriction counts as a response to it."""


class _Arrival(NamedTuple):
    written_ms: int
    arrived_ms: int


class Backlogs:
    """Remembers the last message that arrived free of each restriction."""

    def __init__(self) -> None:
        self._arrivals: dict[Hashable, _Arrival] = {}

    def is_stopped(self, key: Hashable, written_ms: int, end_ms: float, now_ms: int) -> bool:
        """Record a message, and return whether a restriction until `end_ms` stops its backlog.

        `key` names the author and the restriction. One that isn't in force ends in the past.
        """
        if end_ms <= now_ms:
            self._arrivals[key] = _Arrival(written_ms, now_ms)
            return False
        last = self._arrivals.get(key)
        if last is None or now_ms - last.arrived_ms > MAX_RESPONSE_MS:
            return False
        delay_ms = last.arrived_ms - last.written_ms
        return last.written_ms <= written_ms < min(last.arrived_ms, end_ms - delay_ms)
