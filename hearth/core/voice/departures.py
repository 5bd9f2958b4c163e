"""Remembers how users left voice without asking to, so that a rejoin can be decided later."""

from collections.abc import Callable

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.caches import BoundedDict
from hearth.core.voice.models import VoiceState
from hearth.core.voice.voice_rooms import RECONNECT_GRACE_S

MAX_CACHED_ENTRIES = 4096
"""How many departures and how many joins are kept. A forgotten rejoin counts as a plain join."""

GRACE_S = 900.0
"""How long a lost user keeps what a moderator has granted, and a DM call waits for them."""


class Departure(Struct, frozen=True, gc=False, kw_only=True):
    """A voice state that has ended against its client's will."""

    state: VoiceState
    left_at: float
    by_moderator: bool
    occasion_id: int | None
    """The live stage at that time, or the message of the DM call."""

    def is_recent(self, now: float) -> bool:
        return now - self.left_at <= GRACE_S


class DepartureLog:
    """The departures and joins in the guilds and DMs that this process leads."""

    def __init__(self) -> None:
        self._departures = BoundedDict[str, Departure](MAX_CACHED_ENTRIES)
        """By voice session."""
        self._joins = BoundedDict[int, VoiceState](MAX_CACHED_ENTRIES)
        """The newest of each user."""
        self._granted = BoundedDict[int, set[str]](MAX_CACHED_ENTRIES)
        """The voice sessions that may return with what a moderator has granted, by guild or DM."""

    def record_join(self, state: VoiceState) -> None:
        self._departures.pop(state.session_id, None)
        self._joins[state.user_id] = state

    def record_departure(self, departure: Departure) -> None:
        state = departure.state
        self._departures[state.session_id] = departure
        self._granted[state.home_id] = {*self._granted.get(state.home_id, ()), state.session_id}

    def revoke_grants(
        self, home_id: int, may_stay: Callable[[VoiceState], bool], now: float
    ) -> None:
        """Take the place on a stage and the admission from absent users who couldn't have stayed.

        They would otherwise get both back after a short timeout, or a kick and a new invite.
        """
        kept: set[str] = set()
        for session_id in self._granted.pop(home_id, ()):
            departure = self._departures.get(session_id)
            if departure is None or not departure.is_recent(now):
                continue
            if may_stay(departure.state):
                kept.add(session_id)
                continue
            state = replace(departure.state, suppress=True, request_to_speak_ms=None, let_in=False)
            self._departures[session_id] = replace(departure, state=state)
        if kept:
            self._granted[home_id] = kept

    def find(self, home_id: int, user_id: int, session_id: str) -> Departure | None:
        """Return a user's own departure. Voice session IDs are public."""
        departure = self._departures.get(session_id)
        if departure and (departure.state.home_id, departure.state.user_id) == (home_id, user_id):
            return departure
        return None

    def is_superseded(self, state: VoiceState) -> bool:
        """Return whether the user has since joined voice with another client."""
        newest = self._joins.get(state.user_id, state)
        return newest.session_id != state.session_id and newest.joined_at_ms >= state.joined_at_ms

    def expects_others(self, state: VoiceState, now: float) -> bool:
        """Return whether someone else was lost from the same channel, and may still return."""
        return any(
            other.state.channel_id == state.channel_id
            and other.state.user_id != state.user_id
            and other.is_recent(now)
            and not self.is_superseded(other.state)
            for other in self._departures.values()
        )

    def keeps_stage_open(self, stage_id: int, now: float) -> bool:
        """Return whether someone was just lost from a live stage, as in a reload of their page."""
        return any(
            departure.occasion_id == stage_id
            and not departure.by_moderator
            and now - departure.left_at < RECONNECT_GRACE_S
            and not self.is_superseded(departure.state)
            for departure in self._departures.values()
        )
