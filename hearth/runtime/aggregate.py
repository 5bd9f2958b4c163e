"""Aggregates: the mutable state of one guild, DM or user."""

from collections.abc import Hashable, Sequence
from typing import Any, Protocol

from msgspec import Raw, Struct

from hearth.core.guilds.channels import FORUM_TYPES
from hearth.core.guilds.member_table import MemberTable
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.messages.files.attachments import Attachment, AttachmentObject
from hearth.core.messages.log import MessageLog
from hearth.core.messages.models import Message
from hearth.core.moderation.raid_detection import JoinMeter
from hearth.core.ports.clock import Clock
from hearth.core.users.models import User
from hearth.core.visibility import VisibilityIndex, build_visibility
from hearth.core.voice.permissions import VoiceTicket
from hearth.runtime.caches.members import MemberCache
from hearth.runtime.caches.users import UserCache
from hearth.runtime.call_state import CallState
from hearth.runtime.state.automod import AutomodState

UNCONFIRMED = -2
"""The version of a replica that is not yet verified against the current leader.

No commit can follow it.
"""


class AggregateHost(Protocol):
    """The part of the runtime that aggregates use."""

    @property
    def clock(self) -> Clock:
        """The process's clock."""
        ...

    @property
    def log(self) -> MessageLog:
        """The message log."""
        ...

    @property
    def users(self) -> UserCache:
        """The process's user cache."""
        ...

    def user(self, user_id: int) -> User:
        """Return a cached user, or a deleted-user placeholder."""
        ...

    def renew_links(self, message: Message) -> Message:
        """Return a message with new signatures on the attachment links that it shares."""
        ...

    def sign_attachments(
        self, channel_id: int, attachments: Sequence[Attachment]
    ) -> tuple[AttachmentObject, ...]:
        """Return attachments with signed URLs that are valid for a day."""
        ...


class RenderedGuild(Struct, gc=False):
    """Cached parts of a guild payload, with the objects they were rendered from."""

    sources: tuple[object, ...]
    newest: list[tuple[int | None, int | None]]
    """The newest message and the time of the newest pin, by channel."""
    parts: dict[str, Any]
    is_fresh: bool = True
    """Whether nothing but presences has changed since the last comparison."""


class GuildPart(Struct, gc=False):
    """Some fields of a guild payload, compressed, with the objects they were rendered from."""

    sources: object
    hash: str
    segment: bytes | None
    """None as long as every client has had the fields in its own cache."""
    users_version: int | None = None
    """For members: the user cache's version at the last comparison, if it had all of them."""
    is_fresh: bool = True
    """Whether nothing but presences has changed since the last comparison."""


class Aggregate:
    """The mutable state of one guild, DM or user.

    The leader modifies an aggregate under its lock. Other processes hold a replica with the
    snapshot and its version. Keep idle user aggregates small: there is one per session.
    """

    __slots__ = (
        "_automod",
        "_call_state",
        "_kept_until",
        "_member_cache",
        "_part_cache",
        "_render_cache",
        "_runtime",
        "_tickets",
        "id",
        "joins",
        "snapshot",
        "used_at",
        "version",
        "visibility",
    )

    def __init__(self, runtime: AggregateHost, aggregate_id: int) -> None:
        self._runtime = runtime
        self.id = aggregate_id
        self.version = 0
        """The sequence number of the last commit."""
        self.snapshot: Snapshot | None = None
        self.visibility: VisibilityIndex | None = None
        self.used_at = runtime.clock.now()
        """Time of the last use, in monotonic seconds."""
        self.joins: JoinMeter | None = None
        """A guild's recent joins. Leader only."""
        self._member_cache: MemberCache | None = None
        self._render_cache: dict[tuple[int, ...], RenderedGuild] | None = None
        self._part_cache: dict[Hashable, GuildPart] | None = None
        self._call_state: CallState | None = None
        self._automod: AutomodState | None = None
        self._tickets: dict[int, VoiceTicket] | None = None
        self._kept_until: dict[int, float] | None = None

    @property
    def call_state(self) -> CallState:
        """The lock and rate limit counters, created lazily."""
        if self._call_state is None:
            self._call_state = CallState()
        return self._call_state

    @property
    def automod(self) -> AutomodState:
        """A guild's compiled rules and recent messages, created lazily."""
        if self._automod is None:
            self._automod = AutomodState()
        return self._automod

    @property
    def tickets(self) -> dict[int, VoiceTicket]:
        """Voice tickets by user, created lazily."""
        if self._tickets is None:
            self._tickets = {}
        return self._tickets

    @property
    def kept_until(self) -> dict[int, float]:
        """When each voice room may be deleted if it is empty, created lazily."""
        if self._kept_until is None:
            self._kept_until = {}
        return self._kept_until

    @property
    def render_cache(self) -> dict[tuple[int, ...], RenderedGuild]:
        """Rendered parts by visible channels, created lazily and kept until `prune`."""
        if self._render_cache is None:
            self._render_cache = {}
        return self._render_cache

    @property
    def part_cache(self) -> dict[Hashable, GuildPart]:
        """Compressed parts, created lazily. Only the members outlast `prune`."""
        if self._part_cache is None:
            self._part_cache = {}
        return self._part_cache

    @property
    def has_part_cache(self) -> bool:
        """Whether `part_cache` has been used since `prune`, or has outlasted it."""
        return self._part_cache is not None

    @property
    def member_cache(self) -> MemberCache:
        """A guild's rendered members, created lazily."""
        if self._member_cache is None:
            self._member_cache = MemberCache(self._runtime.users, self._runtime.user)
        return self._member_cache

    def mark_cache_stale(self) -> None:
        """Make the caches revalidate their entries, which a commit may have outdated."""
        if self._render_cache is not None:
            for entry in self._render_cache.values():
                entry.is_fresh = False
        if self._part_cache is not None:
            for part in self._part_cache.values():
                part.is_fresh = False

    def release_if_idle(self) -> None:
        """Free `call_state` after the last call, unless a rate limit is active."""
        if self._call_state is not None and self._call_state.is_idle:
            self._call_state = None

    def prune(self, now: float) -> bool:
        """Free unused state; return whether no call or rate limit is active."""
        # Members are by far the costliest part, and a small guild's logins are minutes apart.
        is_full = self.snapshot is not None and not self.snapshot.is_partial
        members = self._part_cache.get("members") if is_full and self._part_cache else None
        self._render_cache, self._part_cache = None, {"members": members} if members else None
        if self._member_cache is not None:
            self._member_cache.prune()
        if self.snapshot is not None and isinstance(self.snapshot.members, MemberTable):
            self.snapshot.members.prune(self.snapshot.presences)
        if self._call_state is not None and self._call_state.prune(now):
            self._call_state = None
        return self._call_state is None

    def set_snapshot(self, snapshot: Snapshot, *, rebuild: bool = True) -> None:
        """Replace the snapshot. `rebuild` the views if channels or roles may have changed."""
        self.snapshot = snapshot
        if rebuild and snapshot.guild is not None:
            self.visibility = build_visibility(snapshot)

    def member_json(self, member: Member) -> Raw:
        """Return a member's cached JSON for full member lists."""
        return self.member_cache.json(member)

    def clear_member_cache(self) -> None:
        """Free `member_cache`."""
        self._member_cache = None

    # Event rendering context (see `core.events.base`)

    def user(self, user_id: int) -> User:
        """Return a cached user, or a deleted-user placeholder."""
        return self._runtime.user(user_id)

    def last_id(self, channel_id: int) -> int | None:
        """Return the ID of the newest message of a channel, or of a forum's newest active post."""
        last_id, snapshot = self._runtime.log.last_id(channel_id), self.snapshot
        if last_id is None and snapshot is not None and snapshot.threads:
            forum = snapshot.channels.get(channel_id)
            if forum is not None and forum.type in FORUM_TYPES:
                threads = snapshot.threads.items()
                return max((i for i, t in threads if t.channel.parent_id == forum.id), default=None)
        return last_id

    def sign_attachments(
        self, channel_id: int, attachments: Sequence[Attachment]
    ) -> tuple[AttachmentObject, ...]:
        """Return attachments with signed URLs that are valid for a day."""
        return self._runtime.sign_attachments(channel_id, attachments)

    def renew_links(self, message: Message) -> Message:
        """Return a message with new signatures on the attachment links that it shares."""
        return self._runtime.renew_links(message)

    def pinned(self, channel_id: int, message_id: int) -> bool:
        """Return whether a message is pinned."""
        return self._runtime.log.is_pinned(channel_id, message_id)

    def last_pin_ms(self, channel_id: int) -> int | None:
        """Return the time of a channel's newest pin."""
        return self._runtime.log.last_pin_ms(channel_id)
