"""Homes: everything that changes for one guild, private channel or user."""

from collections.abc import Sequence
from typing import Any, Protocol

import msgspec
from msgspec import Raw, Struct

from hearth.core.models.attachments import Attachment, AttachmentObject
from hearth.core.models.channels import FORUMS
from hearth.core.models.guilds import Snapshot
from hearth.core.models.members import Member, member_object
from hearth.core.models.presence import Presence, Shown, showing
from hearth.core.models.users import User
from hearth.core.ports.clock import Clock
from hearth.core.ports.message_log import MessageLog
from hearth.core.raids import JoinMeter
from hearth.core.visibility import Views, tables
from hearth.core.voice import Ticket
from hearth.world.automod import Watch
from hearth.world.busy import Busy

UNCONFIRMED = -2
"""The number of a copy that was not compared with the present owner yet. No commit follows it."""


class Surroundings(Protocol):
    """The part of the world that homes use."""

    @property
    def clock(self) -> Clock:
        """The clock of the process."""
        ...

    @property
    def log(self) -> MessageLog:
        """The message log."""
        ...

    def user(self, user_id: int) -> User:
        """Return a user that was loaded before; an unknown one is shown as deleted."""
        ...

    def files(
        self, channel_id: int, attachments: Sequence[Attachment]
    ) -> tuple[AttachmentObject, ...]:
        """Return attachments with signed addresses that are valid for a day."""
        ...


class _Rendered(Struct, frozen=True, gc=False):
    """The JSON of a member, with the objects that it was made from."""

    member: Member
    user: User
    json: Raw


class Kept(Struct, gc=False):
    """Rendered parts of a guild, with the objects that they were made from."""

    sources: tuple[object, ...]
    newest: list[tuple[int | None, int | None]]
    """The newest message and the time of the newest pin, by channel."""
    parts: dict[str, Any]
    sure: bool = True
    """Whether nothing but presences has changed since the last comparison."""


class Home:
    """Everything that changes for one key: the ID of a guild, a private channel or a user.

    The owner process changes the home under its lock. Other processes have a copy with the snapshot
    and its number. The home of an idle user must stay small: there is one for each session.
    """

    __slots__ = (
        "_automod",
        "_busy",
        "_kept",
        "_rendered",
        "_tickets",
        "_world",
        "joins",
        "key",
        "n",
        "presences",
        "snapshot",
        "touched",
        "views",
        "went_offline",
    )

    def __init__(self, world: Surroundings, key: int) -> None:
        self._world = world
        self.key = key
        self.n = 0
        """Number of the last commit."""
        self.snapshot: Snapshot | None = None
        self.views: Views | None = None
        self.presences: tuple[Shown, ...] = ()
        """The presence of each session, in the home of a user."""
        self.went_offline = False
        """Whether this owner has ever shown the user as offline."""
        self.touched = world.clock.now()
        """Time of the last use, in monotonic seconds."""
        self.joins: JoinMeter | None = None
        """The recent joins of a guild, in its owner process."""
        self._rendered: dict[int, _Rendered] | None = None
        self._kept: dict[tuple[int, ...], Kept] | None = None
        self._busy: Busy | None = None
        self._automod: Watch | None = None
        self._tickets: dict[int, Ticket] | None = None

    @property
    def busy(self) -> Busy:
        """The lock and the counters of calls; created at the first use."""
        if self._busy is None:
            self._busy = Busy()
        return self._busy

    @property
    def automod(self) -> Watch:
        """The compiled rules and recent messages of a guild; created at the first use."""
        if self._automod is None:
            self._automod = Watch()
        return self._automod

    @property
    def tickets(self) -> dict[int, Ticket]:
        """The voice tickets by user; created at the first use."""
        if self._tickets is None:
            self._tickets = {}
        return self._tickets

    @property
    def kept(self) -> dict[tuple[int, ...], Kept]:
        """Rendered parts by visible channels, until the next `tidy`; created at the first use."""
        if self._kept is None:
            self._kept = {}
        return self._kept

    def doubt(self) -> None:
        """Compare `kept` parts before their next use, because a commit may have changed them."""
        if self._kept is not None:
            for each in self._kept.values():
                each.sure = False

    def rest(self) -> None:
        """Free `busy` after the last call, if nothing is counted."""
        if self._busy is not None and self._busy.idle:
            self._busy = None

    def tidy(self, now: float) -> bool:
        """Free what is not needed any more; return whether no call is running or counted."""
        self._kept = None
        if self._busy is not None and self._busy.tidy(now):
            self._busy = None
        return self._busy is None

    def see(self, snapshot: Snapshot, *, rebuild: bool = True) -> None:
        """Replace the snapshot. `rebuild` the views if channels or roles may have changed."""
        self.snapshot = snapshot
        if rebuild and snapshot.guild is not None:
            self.views = tables(snapshot)

    def shown_of(self, saved: Sequence[object]) -> set[int]:
        """Return the users of those presences in `saved` that the snapshot has already."""
        known = {} if self.snapshot is None else self.snapshot.presences
        return {
            each.user_id
            for each in saved
            if type(each) is Presence and known.get(each.user_id) == showing(each)
        }

    def member_json(self, member: Member) -> Raw:
        """Return a member as JSON for lists of all members, rendered once and kept."""
        if self._rendered is None:
            self._rendered = {}
        user = self.user(member.user_id)
        kept = self._rendered.get(member.user_id)
        if kept is not None and kept.member is member and kept.user is user:
            return kept.json
        made = Raw(msgspec.json.encode(member_object(member, user)))
        self._rendered[member.user_id] = _Rendered(member, user, made)
        return made

    # The context that events are rendered in (`core.events.base.Context`)

    def user(self, user_id: int) -> User:
        """Return a user that was loaded before; an unknown one is shown as deleted."""
        return self._world.user(user_id)

    def last_id(self, channel_id: int) -> int | None:
        """Return the ID of the newest message of a channel, or of a forum's newest active post."""
        last_id, snapshot = self._world.log.last_id(channel_id), self.snapshot
        if last_id is None and snapshot is not None and snapshot.threads:
            forum = snapshot.channels.get(channel_id)
            if forum is not None and forum.type in FORUMS:
                threads = snapshot.threads.items()
                return max((i for i, t in threads if t.channel.parent_id == forum.id), default=None)
        return last_id

    def files(
        self, channel_id: int, attachments: Sequence[Attachment]
    ) -> tuple[AttachmentObject, ...]:
        """Return attachments with signed addresses that are valid for a day."""
        return self._world.files(channel_id, attachments)

    def pinned(self, channel_id: int, message_id: int) -> bool:
        """Return whether a message is pinned."""
        return self._world.log.pinned(channel_id, message_id)

    def last_pin_ms(self, channel_id: int) -> int | None:
        """Return the time of a channel's newest pin."""
        return self._world.log.last_pin_ms(channel_id)
