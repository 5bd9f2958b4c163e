"""Seats: the voice sessions of this process.

A seat is one user's place in one voice room. It survives a lost socket for a few seconds.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Protocol

import msgspec

from hearth.core.ports.voice import May, MediaPeer
from hearth.net.voice.conversation import Identify

_encode = msgspec.json.Encoder().encode


class Line(Protocol):
    """A client's socket."""

    def write(self, data: bytes) -> None:
        """Send one text message."""
        ...

    def close(self, code: int) -> None:
        """Close the socket with a code."""
        ...

    def dismiss(self) -> None:
        """Close the socket with code 4014, after the client has had time to get a new token."""
        ...


class Sent:
    """The numbered messages of a voice session. Unacknowledged ones are kept for a resume."""

    __slots__ = ("_base", "_kept")

    MOST = 256
    """Maximum messages that are kept."""

    def __init__(self) -> None:
        self._base = 0
        """The number before the first message that is kept."""
        self._kept: list[bytes] = []

    def number(self, op: int, d: bytes) -> bytes:
        """Return a message with the next number. The first is 1."""
        made = b'{"op":%d,"d":%b,"seq":%d}' % (op, d, self.last + 1)
        self._kept.append(made)
        if len(self._kept) > self.MOST:
            self._base += 1
            del self._kept[0]
        return made

    @property
    def last(self) -> int:
        """The number of the newest message."""
        return self._base + len(self._kept)

    def acknowledge(self, seq: int) -> None:
        """Forget the messages up to `seq`: the client has them."""
        if self._base < seq <= self.last:
            del self._kept[: seq - self._base]
            self._base = seq

    def after(self, seq: int) -> list[bytes] | None:
        """Return the messages after `seq`, or None if some are lost. -1 returns all."""
        seq = max(seq, 0)
        if not self._base <= seq <= self.last:
            return None
        return self._kept[seq - self._base :]


class Seat:
    """One user's place in one voice room, with or without a socket."""

    def __init__(
        self, home_id: int, wish: Identify, channel_id: int, peer: MediaPeer, now: float
    ) -> None:
        self.home_id = home_id
        self.user_id = wish.user_id
        self.session_id = wish.session_id
        self.token = wish.token
        self.channel_id = channel_id
        self.peer = peer
        self.sent = Sent()
        self.line: Line | None = None
        self.since = now
        """When the socket was lost."""
        self.detached_seq = 0
        """The number of the last message before that."""
        self.user_agent = ""
        self.active_at = now
        """When the user last spoke."""
        self.browser = False
        """Whether the client is a browser. Otherwise it is a bot."""
        self.speaking = 0
        """The speaking flags that others were told last."""
        self.says = False
        """Whether the client says that the user speaks, as with push-to-talk."""
        self.screen = False
        """Whether the user shares a screen."""
        self.watchers_changed = False
        """Whether the room must be told who watches the user's screens."""
        self.slots: dict[str, tuple[int, int]] = {}
        """MID of a section of the browser's offer → the user and the stream that it carries."""
        self.direct = False
        """Whether the client allows a direct connection."""
        self.may = May(False, False, False, False)
        self.vad = True
        """Whether the user may use voice activity instead of push-to-talk."""

    def missed(self, seq_ack: int | None) -> list[bytes] | None:
        """Return the messages to replay on a resume, or None if some are no longer kept."""
        if seq_ack is None:
            seq_ack = self.detached_seq if self.line is None else self.sent.last
        return self.sent.after(seq_ack)

    def say(self, op: int, d: Any) -> None:
        """Send a message that the client gets even if its socket is lost."""
        made = self.sent.number(op, _encode(d))
        if self.line is not None:
            self.line.write(made)


class Seats:
    """All seats, found by voice session, by home and user, or by peer of the media server."""

    def __init__(self) -> None:
        self.by_session: dict[str, Seat] = {}
        self._by_home: dict[int, dict[int, Seat]] = {}
        self._by_peer: dict[MediaPeer, Seat] = {}

    def add(self, seat: Seat) -> None:
        """Add a seat."""
        self.by_session[seat.session_id] = seat
        self._by_home.setdefault(seat.home_id, {})[seat.user_id] = seat
        self._by_peer[seat.peer] = seat

    def remove(self, seat: Seat) -> None:
        """Remove a seat."""
        del self.by_session[seat.session_id]
        del self._by_peer[seat.peer]
        of_home = self._by_home[seat.home_id]
        del of_home[seat.user_id]
        if not of_home:
            del self._by_home[seat.home_id]

    def homes(self) -> Mapping[int, Mapping[int, Seat]]:
        """Return the seats of each home, by user ID."""
        return self._by_home

    def in_home(self, home_id: int) -> Mapping[int, Seat]:
        """Return the seats of a guild or private channel, by user ID."""
        return self._by_home.get(home_id, {})

    def of_peer(self, peer: MediaPeer) -> Seat | None:
        """Return the seat of a peer of the media server."""
        return self._by_peer.get(peer)

    def others(self, seat: Seat) -> list[Seat]:
        """Return the other seats of the same room."""
        return [
            other
            for other in self._by_home.get(seat.home_id, {}).values()
            if other is not seat and other.channel_id == seat.channel_id
        ]
