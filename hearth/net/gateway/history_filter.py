"""Keeps earlier messages out of the events of sessions that lack READ_MESSAGE_HISTORY.

Such a session gets new messages and their edits. A reply, a pin or an edit must not bring it the
text of a message from before its time. Bots do get edits of older messages, as on Discord: a
moderation bot would otherwise miss spam that is edited in after each reconnect.
"""

from collections.abc import Hashable, Mapping

from hearth.core.empty import EMPTY
from hearth.core.guilds.models import Snapshot
from hearth.core.messages.events import MessageCreate, MessageUpdate
from hearth.core.messages.models import Message
from hearth.core.threads.access import can_read_history
from hearth.net.gateway.session import Cohort, Session

FRESH_EDIT_MS = 30_000
"""Age up to which an edit is taken as the cause of an update, and not a pin or a flag."""

_NO_KEYS = frozenset[Hashable]()
"""Shared, because each empty set takes 216 bytes."""


class HistoryFilter:
    """Tracks which sessions of one guild lack history, and what they have received live."""

    __slots__ = ("_first_live", "_restricted")

    def __init__(self) -> None:
        self._restricted: dict[int, frozenset[Hashable]] = EMPTY
        self._first_live: dict[Session, dict[int, int]] = EMPTY
        """By session and channel: the first message of an uninterrupted run of live messages."""

    def restricted(
        self, snapshot: Snapshot, cohorts: Mapping[Hashable, Cohort], channel_id: int
    ) -> frozenset[Hashable]:
        """Return the keys of the cohorts that may not read a channel's history."""
        keys = self._restricted.get(channel_id)
        if keys is None:
            channel = snapshot.channel(channel_id)
            if channel is None:
                return frozenset()
            if channel.is_thread:
                return self.restricted(snapshot, cohorts, channel.parent_id or 0)
            keys = frozenset(
                key
                for key, cohort in cohorts.items()
                # All members of a cohort have the same permissions.
                if (member := snapshot.members.get(next(iter(cohort.sessions)).user_id)) is None
                or not can_read_history(snapshot, member, channel)
            )
            self._restricted = self._restricted or {}
            self._restricted[channel_id] = keys or _NO_KEYS
        return keys

    def admit(self, session: Session, event: MessageCreate, wall_ms: int) -> bool:
        """Return whether a restricted session gets an event, and note a new message."""
        if isinstance(event, MessageUpdate):
            is_bot, edited_ms = not session.is_user, event.message.edited_at_ms
            if is_bot and edited_ms is not None and wall_ms - edited_ms < FRESH_EDIT_MS:
                return True
            return self.has_seen(session, event.message)
        self._first_live = self._first_live or {}
        self._first_live.setdefault(session, {}).setdefault(event.channel_id, event.message.id)
        return True

    def has_seen(self, session: Session, message: Message) -> bool:
        """Return whether a session received a message live, or its user wrote or invoked it."""
        invoker_id = message.interaction.user_id if message.interaction else None
        first_id = self._first_live.get(session, {}).get(message.channel_id)
        live = first_id is not None and first_id <= message.id
        return live or session.user_id in (message.author_id, invoker_id)

    def invalidate(self) -> None:
        """Drop cached permissions, after roles, channels or cohorts have changed."""
        self._restricted = EMPTY

    def forget(self, session: Session) -> None:
        """End a session's runs, because it may miss messages from now on."""
        self._first_live.pop(session, None)
