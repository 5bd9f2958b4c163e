"""Compares the copies of a worker with the owner, after the worker was without one."""

import asyncio
import logging
import time
from collections.abc import Iterable, Sequence

from msgspec.structs import replace

from hearth.core.commits import Commit, apply
from hearth.core.models.guilds import Snapshot
from hearth.core.models.private import Recipient
from hearth.net.gateway.connection import Gateway
from hearth.net.workers.door import Gap, Line
from hearth.net.workers.leftovers import Leftovers, tell_here
from hearth.world.home import Home
from hearth.world.world import World

logger = logging.getLogger(__name__)

STORED = (
    *("guild", "channels", "roles", "members", "recipients", "integrations", "automod_rules"),
    *("emojis", "stickers", "sounds", "scheduled_events", "webhooks"),
)
"""The parts of a snapshot that the owner had stored before it told anybody, without threads."""

BATCH = 100
"""Homes that are compared at once, and sessions that are announced at once."""


class Copies:
    """The copies of a worker. Voice states of a former owner stay for `voice_s`."""

    def __init__(self, world: World, gateway: Gateway, line: Line, voice_s: float) -> None:
        self._world, self._gateway, self._line = world, gateway, line
        self._leftovers = Leftovers(world, gateway.hub.audience, line, voice_s)

    async def compare(self) -> None:
        """Keep each copy in which nothing stored differs. The sessions of others identify again.

        The owner's commits wait meanwhile, and are told afterwards.
        """
        world, gateway, gap = self._world, self._gateway, self._line.gap()
        began = time.monotonic()
        homes = [home for home in world.homes.values() if home.snapshot is not None]
        if gap.is_new or not gap.complete:
            await self._read_again()
            await self._find_new_homes()
        numbers: list[int | None] = []
        for start in range(0, len(homes), BATCH):
            batch = homes[start : start + BATCH]
            numbers += await asyncio.gather(*(self._number(home, gap) for home in batch))
        # No await follows: the copies go on with this owner all together, or not at all.
        for home, n in zip(homes, numbers, strict=True):
            self._go_on(home, n)
        for commit in gap.missed:
            if (home := world.homes.get(commit.home)) is not None:
                tell_here(world, home, commit.tell)
        if gap.is_new:
            self._leftovers.note(homes)
        self._line.compared()
        world.tasks.start(announce(gateway, [*gateway.sessions]), name="announce")
        logger.info(
            "new owner homes=%d differing=%d missed=%d sessions=%d seconds=%.2f",
            len(homes), numbers.count(None), len(gap.missed), len(gateway.sessions),
            time.monotonic() - began,
        )  # fmt: skip

    async def _read_again(self) -> None:
        """Read users and tokens, because an owner may have changed them without telling it."""
        world, gateway = self._world, self._gateway
        world.tokens.clear()
        world.applications.clear()
        world.ties.clear()
        await world.users.read_again()
        sessions = list(gateway.sessions.values())
        valid = await world.directory.token_hashes({each.user_id for each in sessions})
        for session in sessions:
            if session.token not in valid:
                gateway.revoke(session)

    async def _find_new_homes(self) -> None:
        """Find homes without a copy here that users have joined, although no commit said so."""
        world, hub = self._world, self._gateway.hub
        for user_id, key in await world.directory.memberships(hub.of_user, private=False):
            for session in hub.of_user.get(user_id, ()) if key not in world.homes else ():
                hub.welcome_later(session, key)
        private = await world.directory.memberships(hub.of_user, private=True)
        for user_id, key in [each for each in private if each[1] not in hub.copies.users]:
            saved = (noun for commit in self._line.held_of(key) for noun in commit.save)
            if not any(isinstance(noun, Recipient) and noun.user_id == user_id for noun in saved):
                for session in hub.of_user.get(user_id, ()):
                    self._gateway.invalidate(session)

    async def _number(self, home: Home, gap: Gap) -> int | None:
        """Return the number that the owner has for the state of a copy, or None if it differs."""
        if not gap.complete or home.key in gap.unsure:
            return None
        theirs = await self._line.snapshot(home.key)
        if theirs is None or home.snapshot is None:
            return None
        held = [each for each in self._line.held_of(home.key) if 0 < each.n <= theirs.n]
        ours = _after(home.snapshot, held)
        if any(getattr(ours, name) != getattr(theirs, name) for name in STORED):
            return None
        if _stored_threads(ours) != _stored_threads(theirs):
            return None
        home.snapshot.archived = theirs.archived  # Each owner loads its own.
        home.snapshot.threads = {
            id: replace(each, count=theirs.threads.get(id, each).count)
            for id, each in home.snapshot.threads.items()
        }
        return held[0].n - 1 if held else theirs.n

    def _go_on(self, home: Home, n: int | None) -> None:
        world = self._world
        if world.homes.get(home.key) is not home:
            return
        if n is None:
            del world.homes[home.key]
            world.bus.publish(Commit(home.key, 0, 0))  # Its sessions identify again.
        else:
            home.n = n
            home.doubt()  # The old owner may have stored messages without telling them.


def _stored_threads(snapshot: Snapshot) -> dict[int, object]:
    """Return the active threads without their counters, which are no reason to log in again."""
    return {id: (each.channel, each.members) for id, each in snapshot.threads.items()}


def _after(snapshot: Snapshot, commits: Iterable[Commit]) -> Snapshot:
    """Return the stored parts of a snapshot after some commits. The snapshot does not change."""
    members, recipients = dict(snapshot.members), dict(snapshot.recipients)
    after = replace(snapshot, members=members, recipients=recipients, users={}, presences={})
    for commit in commits:
        after = apply(after, commit)
    return after


async def announce(gateway: Gateway, session_ids: Sequence[str]) -> None:
    """Tell the owner the presences of sessions, in batches, so that messages need not wait."""
    for start in range(0, len(session_ids), BATCH):
        batch = map(gateway.sessions.get, session_ids[start : start + BATCH])
        present = [each for each in batch if each is not None and each.present]
        if told := [gateway.announce(each) for each in present]:
            await asyncio.wait(told)
