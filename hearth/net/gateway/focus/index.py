"""Indexes one guild's focused sessions by what they want. It never decides what they may see."""

from collections.abc import Iterable, Iterator

from hearth.core.empty import EMPTY
from hearth.core.users.subscriptions import GuildFocus
from hearth.net.gateway.session import Session

MAX_TRACKED_CHANNELS = 1000
"""Maximum channels and threads whose last event is remembered."""

NOBODY = frozenset[Session]()


class SessionsByChannel(dict[int, set[Session]]):
    """A multimap without empty entries."""

    __slots__ = ()

    def add(self, channel_ids: Iterable[int], session: Session) -> None:
        for channel_id in channel_ids:
            self.setdefault(channel_id, set()).add(session)

    def discard(self, channel_ids: Iterable[int], session: Session) -> None:
        for channel_id in self.keys() & channel_ids:
            self[channel_id].discard(session)
            if not self[channel_id]:
                del self[channel_id]


class FocusIndex:
    """Finds a channel's viewers, its listeners, and the sessions that may think it is read."""

    __slots__ = (
        "_changed_at",
        "_exceptions",
        "_listeners",
        "_read_since",
        "_serial",
        "_told",
        "_tracked_since",
        "foreground",
        "sessions",
        "viewers",
    )

    def __init__(self, now: float) -> None:
        self.sessions: dict[Session, int] = {}
        """Each session's serial number, in ascending order."""
        self.foreground: dict[Session, None] = EMPTY
        """The sessions that view a channel here, or notify of more than mentions."""
        self.viewers = SessionsByChannel()
        self._listeners: set[Session] = set()
        self._exceptions = SessionsByChannel()
        self._serial = 0
        self._told: dict[int, int] = EMPTY
        """By channel: sessions up to this serial number were told that it is unread."""
        self._read_since: dict[int, dict[int, int]] = EMPTY
        """By channel: the users who have read it since, and up to which message."""
        self._changed_at: dict[int, float] = EMPTY
        self._tracked_since = now

    def set_foreground(self, session: Session, *, is_foreground: bool) -> None:
        if is_foreground:
            self.foreground = self.foreground or {}
            self.foreground[session] = None
        else:
            self.foreground.pop(session, None)

    # Notifications for all messages

    def listen(self, session: Session, focus: GuildFocus) -> None:
        if focus.notify:
            self._listeners.add(session)
        self._exceptions.add(focus.exceptions, session)

    def stop_listening(self, session: Session, focus: GuildFocus) -> None:
        self._listeners.discard(session)
        self._exceptions.discard(focus.exceptions, session)

    def listeners(self, channel_id: int) -> set[Session]:
        """Return the sessions that want a channel's next message."""
        return self._listeners ^ self._exceptions.get(channel_id, NOBODY)

    # Unread marks

    def reset_session(self, session: Session) -> None:
        """Add a session, or forget what it was told."""
        self._serial += 1
        self.sessions.pop(session, None)
        self.sessions[session] = self._serial

    def reset_channel(self, channel_id: int) -> None:
        """Forget who was told that a channel is unread."""
        self._told.pop(channel_id, None)
        self._read_since.pop(channel_id, None)

    def note_read(self, channel_id: int, user_id: int, message_id: int) -> None:
        self._read_since = self._read_since or {}
        self._read_since.setdefault(channel_id, {})[user_id] = message_id

    def take_untold(self, channel_id: int) -> Iterator[Session]:
        """Yield the sessions that were added or reset since the last call for this channel."""
        self._told = self._told or {}
        told, self._told[channel_id] = self._told.get(channel_id, 0), self._serial
        for session, serial in reversed(self.sessions.items()):
            if serial <= told:
                return
            yield session

    def take_readers(self, channel_id: int, message_id: int) -> list[int]:
        """Return the users for whom this is the first unread message.

        In a cluster, a read mark can overtake its message. That user waits for the next one.
        """
        positions = self._read_since.get(channel_id, {})
        user_ids = [user_id for user_id, read_id in positions.items() if read_id < message_id]
        for user_id in user_ids:
            del positions[user_id]
        return user_ids

    # Cache validation

    def note_change(self, channel_id: int, now: float) -> None:
        self._changed_at = self._changed_at or {}
        self._changed_at.pop(channel_id, None)
        self._changed_at[channel_id] = now
        if len(self._changed_at) > MAX_TRACKED_CHANNELS:
            oldest = next(iter(self._changed_at))
            self._tracked_since = self._changed_at.pop(oldest)
            self.reset_channel(oldest)

    def quiet_ms(self, channel_id: int, now: float) -> int:
        """Return for how long no event of a channel was withheld, at least."""
        return int((now - self._changed_at.get(channel_id, self._tracked_since)) * 1000)
