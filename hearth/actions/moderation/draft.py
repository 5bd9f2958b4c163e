"""A guild as it would be after an undo. Nothing is stored until the whole draft is committed."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Generic, TypeVar

from hearth.core.effects import Pair
from hearth.core.models.assets import Asset
from hearth.core.models.bans import Ban
from hearth.core.models.channels import Channel, ChannelType
from hearth.core.models.threads import Thread
from hearth.core.permissions import P
from hearth.world.scopes import InGuild

T = TypeVar("T")
K = TypeVar("K")


class Layers(Generic[K, T]):
    """Objects by key in three layers: as stored, after the accepted steps, and after this step."""

    def __init__(self, stored: Mapping[K, T]) -> None:
        self.stored = stored
        self.accepted: dict[K, T | None] = {}
        self.step: dict[K, T | None] = {}

    def get(self, key: K) -> T | None:
        """Return an object as the draft has it now."""
        return self.step[key] if key in self.step else self._before_step(key)

    def put(self, key: K, value: T | None) -> None:
        """Change an object in this step. None deletes it."""
        self.step[key] = value

    def all(self) -> list[T]:
        """Return all objects as the draft has them now."""
        found = {**self.stored, **self.accepted, **self.step}
        return [each for each in found.values() if each is not None]

    def stepped(self) -> list[tuple[T | None, T | None]]:
        """Return the objects that this step changes, before and after it."""
        pairs = ((self._before_step(key), now) for key, now in self.step.items())
        return [(was, now) for was, now in pairs if was != now]

    def changed(self) -> Iterator[tuple[T | None, T | None]]:
        """Yield the objects that the accepted steps change, as stored and as they will be."""
        for key, now in self.accepted.items():
            if (was := self.stored.get(key)) != now:
                yield was, now

    def _before_step(self, key: K) -> T | None:
        return self.accepted[key] if key in self.accepted else self.stored.get(key)


class Draft:
    """The parts of a guild that an undo changes. A step takes back one action, or is dropped."""

    def __init__(
        self,
        here: InGuild,
        deleted: Sequence[Channel],
        bans: Sequence[Ban],
        threads: Sequence[Thread],
    ) -> None:
        """`bans` and `threads` are those that the actions are about, also deleted threads."""
        self._here = here
        self.threads = {each.channel.id: each for each in threads}
        snapshot = here.snapshot
        self.guild = Layers({here.guild.id: here.guild})
        self.channels = Layers(snapshot.channels)
        self.deleted = Layers({each.id: each for each in deleted})
        """Channels and threads that are deleted and kept."""
        self.roles = Layers(snapshot.roles)
        self.members = Layers(snapshot.members)
        self.bans = Layers({each.user_id: each for each in bans})
        self.pictures = Layers[str, Asset]({})
        self.messages: Mapping[int, Mapping[int, int]] = {}
        """The numbers of kept messages, by action and channel."""
        self._parts: tuple[Layers[int, Any], ...] = (
            self.guild,
            self.channels,
            self.roles,
            self.members,
            self.bans,
        )

    def channel(self, id: int) -> Channel | None:
        """Return a channel or thread, also a deleted one."""
        thread = self.threads.get(id)
        return thread.channel if thread else self.channels.get(id) or self.deleted.get(id)

    def stored_channel(self, id: int) -> Channel | None:
        """Return a channel as it is stored, also a deleted one. Rights are checked in this one."""
        return self.channels.stored.get(id) or self.deleted.stored.get(id)

    def rights_in(self, id: int) -> int:
        """Return the caller's permissions in a channel or thread, as if it were not deleted."""
        here, thread = self._here, self.threads.get(id)
        channel = self.stored_channel(thread.channel.parent_id or 0 if thread else id)
        bits = 0 if channel is None else here.permissions_in(channel)
        if channel is None or not here.has_message_access(channel):
            bits &= ~P.MANAGE_MESSAGES
        private = thread is not None and thread.channel.type == ChannelType.PRIVATE_THREAD
        if thread and private and here.who.user_id not in thread.members:
            return bits if bits & P.MANAGE_THREADS else 0
        return bits

    def put_channel(self, channel: Channel) -> None:
        """Change a channel. A deleted one stays deleted."""
        layers = self.channels if self.channels.get(channel.id) else self.deleted
        layers.put(channel.id, channel)

    def stepped(self) -> list[Pair]:
        """Return what this step changes."""
        return [pair for layers in self._parts for pair in layers.stepped()]

    def end_step(self, *, accept: bool) -> None:
        """Accept or drop the changes of this step."""
        for layers in (*self._parts, self.deleted, self.pictures):
            if accept:
                layers.accepted.update(layers.step)  # pyright: ignore[reportCallIssue, reportArgumentType]
            layers.step.clear()
