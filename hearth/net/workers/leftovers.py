"""Removes presences and voice states from a worker's copies if only a former owner knew them.

Both live in memory. A new owner publishes those that go on again, which replaces their objects.
"""

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from itertools import repeat

from hearth.actions.people.presences import presence_of
from hearth.core.commits import IN_SNAPSHOT, Commit, Noun, apply
from hearth.core.errors import Refused
from hearth.core.events.base import Event
from hearth.core.events.presence import PresenceUpdate
from hearth.core.events.social import FriendPresence
from hearth.core.events.voice import CallDelete, StageInstanceDelete, VoiceStateUpdate
from hearth.core.models.presence import Presence, Showing, renew_showings
from hearth.core.models.voice import Call, StageInstance, VoiceState
from hearth.core.ports.failures import Unavailable
from hearth.net.gateway.audience import Audience
from hearth.net.gateway.connection import ABSENT_S
from hearth.net.workers.door import Line
from hearth.world.home import Home
from hearth.world.world import World

_VOICE = "voice_states", "voice_channels", "stages", "calls"

RETRY_S = 1.0
"""Pause after the database or the owner did not answer, in seconds."""

STEP = 500
"""Copies that are looked at in one step of the event loop."""

Left = tuple[Home, Noun]

LeftPresences = tuple[Home, dict[int, Showing]]


class Leftovers:
    """The leftovers in `world`. Presences stay for `ABSENT_S`, and voice states for `voice_s`."""

    def __init__(self, world: World, audience: Audience, line: Line, voice_s: float) -> None:
        self._world, self._audience, self._line, self._voice_s = world, audience, line, voice_s
        self._doubted: set[int] = set()
        """Users whom a former owner has shown as online."""
        self._waiting: asyncio.Task[None] | None = None
        self._unnoted: dict[int, Home] = {}
        self._voice: list[Left] = []
        self._presences: list[LeftPresences] = []

    def begin(self, homes: Mapping[int, Home], confirmed: asyncio.Event) -> None:
        """Doubt what these copies hold, because there is a new owner.

        Presences stay longer if the owner needs long until all copies are `confirmed`.
        """
        if self._waiting is not None:
            self._waiting.cancel()
        renew_showings()
        for shown in self._audience.online_friends, self._audience.online_in_ready:
            self._doubted |= shown
            shown.clear()
        self._unnoted, self._voice, self._presences = dict(homes), [], []
        self._waiting = self._world.tasks.start(self._wait(confirmed), name="leftovers")

    def note(self, key: int) -> None:
        """Note what a copy holds. Call this before it gets the first commit of the new owner."""
        if (home := self._unnoted.pop(key, None)) is not None:
            self._voice += _voice_of(home)
            if home.snapshot is not None and home.snapshot.presences:
                self._presences.append((home, dict(home.snapshot.presences)))

    async def _wait(self, confirmed: asyncio.Event) -> None:
        await self._line.caught_up()
        await asyncio.sleep(self._voice_s)
        for count, key in enumerate([*self._unnoted], 1):
            self.note(key)
            if not count % STEP:
                await asyncio.sleep(0)
        voice, presences = self._voice, self._presences
        self._unnoted, self._voice, self._presences = {}, [], []
        self._remove([*filter(self._stays, voice)])
        await confirmed.wait()
        await asyncio.sleep(ABSENT_S - self._voice_s)
        removed = [(home, each) for home, held in presences for each in self._kept(home, held)]
        self._remove(removed)
        self._doubted.update(each.user_id for _, each in removed)
        self._doubted -= self._audience.online_friends
        for user_id in [*self._doubted]:
            await insist(partial(self._tell_friends, user_id))
            self._doubted.remove(user_id)

    async def _tell_friends(self, user_id: int) -> None:
        """Show a user as offline to the friends here, unless the owner has a presence for them."""
        world = self._world
        _, friends = (await world.directory.audiences([user_id]))[user_id]
        is_gone = friends and await presence_of(world, user_id) is None
        if is_gone and user_id not in self._audience.online_friends:
            offline = [FriendPresence(each, user_id, None) for each in friends]
            tell_here(world, world.nowhere, offline)

    def _stays(self, left: Left) -> bool:
        home, noun = left
        if self._world.homes.get(home.key) is not home:
            return False
        table, key = IN_SNAPSHOT[type(noun)]
        return getattr(home.snapshot, table).get(getattr(noun, key)) is noun

    def _kept(self, home: Home, held: Mapping[int, Showing]) -> list[Presence]:
        """Return those of a home's presences that the owner has not replaced."""
        if self._world.homes.get(home.key) is not home or home.snapshot is None:
            return []
        now = home.snapshot.presences
        return [each.of(user_id) for user_id, each in held.items() if now.get(user_id) is each]

    def _remove(self, left: Iterable[Left]) -> None:
        for home, noun in left:
            tell_here(self._world, home, _ending(noun), [noun])


async def insist(work: Callable[[], Awaitable[None]]) -> None:
    """Repeat `work` until the database and the owner answer."""
    while True:
        try:
            return await work()
        except (Refused, Unavailable):
            await asyncio.sleep(RETRY_S)


def tell_here(world: World, home: Home, tell: Sequence[Event], delete: Sequence[Noun] = ()) -> None:
    """Change a copy and tell its sessions, in this process only. The copy keeps its number."""
    commit = Commit(home.key, 0, home.n, (), delete, tell)
    if delete and home.snapshot is not None:
        home.see(apply(home.snapshot, commit), rebuild=False)
        home.doubt()
    for receiver in world.receivers:
        receiver(home, home.views, commit)


def _voice_of(home: Home) -> Iterator[Left]:
    for table in _VOICE if home.snapshot is not None else ():
        if held := getattr(home.snapshot, table):
            yield from zip(repeat(home), held.values())


def _ending(noun: Noun) -> list[Event]:
    """Return the events that tell clients of an object's end."""
    match noun:
        case Presence():
            return [PresenceUpdate(noun.user_id, None)]
        case VoiceState():
            return [VoiceStateUpdate(noun, None, gone=True)]
        case StageInstance():
            return [StageInstanceDelete(noun)]
        case Call():
            return [CallDelete(noun)]
        case _:
            return []
