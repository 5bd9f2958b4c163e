"""A guild as it would be after an undo. Nothing is stored until the whole draft is committed."""

from collections.abc import Iterator, Mapping, Sequence
from itertools import chain
from typing import Any, Generic, NamedTuple, TypeVar

from hearth.core.community.scheduled_events.models import Attendance
from hearth.core.events.base import Event
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.bans import Ban
from hearth.core.guilds.channels import Channel, ChannelType
from hearth.core.guilds.members import Member
from hearth.core.messages.files.assets import Asset
from hearth.core.moderation.retention.models import RetentionRule
from hearth.core.moderation.undo.effects import EntityChange
from hearth.core.moderation.undo.models import RestorableObject
from hearth.core.permissions import P
from hearth.core.threads.models import Thread
from hearth.runtime.member_scans import find_role_holders
from hearth.runtime.scopes import GuildScope
from hearth.util.batches import paced

T = TypeVar("T")
K = TypeVar("K")


class Overlay(Generic[K, T]):
    """A keyed collection with three layers: stored, accepted steps, and the current step."""

    def __init__(self, stored: Mapping[K, T]) -> None:
        self.stored = stored
        self.accepted: dict[K, T | None] = {}
        self.step: dict[K, T | None] = {}

    def get(self, key: K) -> T | None:
        """Return an object's current draft value."""
        return self.step[key] if key in self.step else self._before_step(key)

    def put(self, key: K, value: T | None) -> None:
        """Update an object in this step. None deletes it."""
        self.step[key] = value

    def all(self) -> list[T]:
        """Return all objects with their current draft values."""
        entries = {**self.stored, **self.accepted, **self.step}
        return [value for value in entries.values() if value is not None]

    def step_changes(self) -> Iterator[tuple[T | None, T | None]]:
        """Yield the objects that this step changes, before and after it."""
        for key, new in self.step.items():
            if (old := self._before_step(key)) != new:
                yield old, new

    def accepted_changes(self) -> Iterator[tuple[T | None, T | None]]:
        """Yield the objects that the accepted steps change, as stored and as they will be."""
        for key, new in self.accepted.items():
            if (old := self.stored.get(key)) != new:
                yield old, new

    def _before_step(self, key: K) -> T | None:
        return self.accepted[key] if key in self.accepted else self.stored.get(key)


class RestoredObject(NamedTuple):
    """An object that comes back, the rows that belong to it, and how to announce it."""

    entity: RestorableObject
    rows: Sequence[Asset | Attendance]
    event: Event | None
    audit: AuditAction


class UndoDraft:
    """Pending changes to a guild. Each step reverts one action, and is accepted or discarded."""

    def __init__(
        self,
        scope: GuildScope,
        deleted: Sequence[Channel],
        bans: Sequence[Ban],
        threads: Sequence[Thread],
    ) -> None:
        """`bans` and `threads` are those affected by the actions, including deleted threads."""
        self._scope = scope
        self.threads = {thread.channel.id: thread for thread in threads}
        snapshot = scope.snapshot
        self.guild = Overlay({scope.guild.id: scope.guild})
        self.channels = Overlay(snapshot.channels)
        self.deleted = Overlay({item.id: item for item in deleted})
        """Soft-deleted channels and threads."""
        self.roles = Overlay(snapshot.roles)
        self.members = Overlay(snapshot.members)
        self.bans = Overlay({ban.user_id: ban for ban in bans})
        self.stored_rules: dict[int, RetentionRule] = {}
        """The retention rules that steps have loaded, by target."""
        self.rules = Overlay(self.stored_rules)
        self.images = Overlay[str, Asset]({})
        self.objects = Overlay[int, RestoredObject]({})
        self.message_counts: Mapping[int, Mapping[int, int]] = {}
        """Retained message counts, by action and channel."""
        self.message_channels: dict[int, int] = {}
        """The channels that accepted steps move messages back to, by message."""
        self._overlays: tuple[Overlay[int, Any], ...] = (
            self.guild,
            self.channels,
            self.roles,
            self.members,
            self.bans,
            self.rules,
        )

    def channel(self, id: int) -> Channel | None:
        """Return a channel or thread, even if it is deleted."""
        thread = self.threads.get(id)
        return thread.channel if thread else self.channels.get(id) or self.deleted.get(id)

    def stored_channel(self, id: int) -> Channel | None:
        """Return the stored channel, even if deleted. Permissions are checked against it."""
        return self.channels.stored.get(id) or self.deleted.stored.get(id)

    def permissions_in(self, id: int) -> int:
        """Return the caller's permissions in a channel or thread, as if it were not deleted."""
        scope, thread = self._scope, self.threads.get(id)
        channel = self.stored_channel(thread.channel.parent_id or 0 if thread else id)
        bits = 0 if channel is None else scope.permissions_in(channel)
        if channel is None or not scope.has_message_access(channel):
            bits &= ~P.MANAGE_MESSAGES
        private = thread is not None and thread.channel.type == ChannelType.PRIVATE_THREAD
        if thread and private and not thread.admits(scope.caller.user_id):
            return bits if bits & P.MANAGE_THREADS else 0
        return bits

    def put_channel(self, channel: Channel) -> None:
        """Update a channel. A deleted one stays deleted."""
        overlay = self.channels if self.channels.get(channel.id) else self.deleted
        overlay.put(channel.id, channel)

    async def find_holders(self, role_id: int) -> list[Member]:
        """Return the members who have a role in the draft."""
        stored_ids = await find_role_holders(self._scope.snapshot, role_id)
        user_ids = dict.fromkeys([*stored_ids, *self.members.accepted, *self.members.step])
        members = paced(map(self.members.get, user_ids))
        return [member async for member in members if member and role_id in member.roles]

    async def step_changes(self) -> list[EntityChange]:
        """Return what this step changes."""
        pairs = chain.from_iterable(overlay.step_changes() for overlay in self._overlays)
        return [pair async for pair in paced(pairs)]

    def end_step(self, *, accept: bool) -> None:
        """Accept or drop the changes of this step."""
        for overlay in (*self._overlays, self.deleted, self.images, self.objects):
            if accept:
                overlay.accepted.update(overlay.step)  # pyright: ignore[reportCallIssue, reportArgumentType]
            overlay.step.clear()
