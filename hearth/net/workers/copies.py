"""Compares the copies of a worker with the owner, after the worker was without one.

Events do not wait for most copies: each is compared when the owner loads its home (decision 0126).
"""

import asyncio
import logging
import time
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from functools import partial
from typing import TypeVar

from msgspec.structs import replace

from hearth.core.commits import Commit, apply, unpack
from hearth.core.fingerprints import fingerprint, stored_parts
from hearth.core.models.guilds import Snapshot
from hearth.core.models.members import Member
from hearth.core.models.private import Recipient
from hearth.core.models.threads import Thread, ThreadCount
from hearth.net.gateway.connection import Gateway
from hearth.net.workers.door import Gap, Line
from hearth.net.workers.leftovers import Leftovers, insist, tell_here
from hearth.net.workers.lost_joins import LostJoins
from hearth.net.workers.missed import missed
from hearth.world.home import UNCONFIRMED, Home
from hearth.world.world import World

T = TypeVar("T")

logger = logging.getLogger(__name__)

BATCH = 100
"""Homes that are compared at once, and sessions that are announced at once."""

GUILDS = 8
"""Guilds that the owner loads at once in the background. Guilds with messages wait behind them."""


class Copies:
    """The copies of a worker. Voice states of a former owner stay for `voice_s`."""

    def __init__(self, world: World, gateway: Gateway, line: Line, voice_s: float) -> None:
        self._world, self._gateway, self._line = world, gateway, line
        self._leftovers = Leftovers(world, gateway.hub.audience, line, voice_s)
        self._finishing: asyncio.Task[None] | None = None
        self._finished = asyncio.Event()
        """Set while the owner has all sessions and guilds of this worker."""
        self._doubts_users = False
        """Whether users may have changed, although no commit said so."""
        self._reload_task: asyncio.Task[None] | None = None
        self._needs_reload = False
        world.confirm = lambda home: self._confirm([home], is_urgent=True)
        self._former: dict[int, Home] = {}
        """The copies that are older than the present wire."""
        self._joins = LostJoins(gateway, line)
        gateway.hub.doubts.settle = self._joins.settle
        line.joining = self._join
        world.bus.subscribe(self._receive)
        world.bus.subscribe(self._handle_unknown_types)

    def _join(self) -> frozenset[int]:
        self._finished.clear()
        self._line.has_announced = False
        if self._finishing is not None:
            self._finishing.cancel()
        self._joins.doubt()
        homes = self._world.homes.items()
        self._former = {key: home for key, home in homes if home.snapshot is not None}
        return frozenset(self._former)

    async def compare(self) -> None:
        """Keep each copy in which nothing stored differs. The sessions of others identify again.

        The owner's commits wait until this returns. Most copies are still `UNCONFIRMED` then.
        """
        world, gateway, gap = self._world, self._gateway, self._line.gap()
        began = time.monotonic()
        homes, self._former = self._former, {}
        if gap.complete and gap.rows is not None:
            gap = await self._with_missed(gap, *gap.rows, homes)
        if undecoded := {commit.home for commit in gap.missed if commit.unknown_types}:
            gap = replace(gap, unsure={*gap.unsure, *undecoded})
        if gap.is_new or not gap.complete:
            self._doubts_users = True
            await self._read_again()
        numbers = await self._numbers(homes, gap)
        # No await follows: the copies go on with this owner all together, or not at all.
        if gap.is_new:
            self._leftovers.begin(homes, self._finished)
            for home in homes.values():
                home.n = UNCONFIRMED
        for key, n in numbers.items():
            self._go_on(homes[key], n)
        for commit in gap.missed:
            if (home := world.homes.get(commit.home)) is not None:
                tell_here(world, home, commit.tell)
        self._joins.doubt()  # Log-ins that began under the former owner have ended.
        self._line.compared()
        later = [home for key, home in homes.items() if key not in numbers]
        self._finishing = world.tasks.start(self._finish(later), name="copies")
        logger.info(
            "new owner homes=%d differing=%d missed=%d sessions=%d seconds=%.2f",
            len(homes), [*numbers.values()].count(None), len(gap.missed), len(gateway.sessions),
            time.monotonic() - began,
        )  # fmt: skip

    # While commits wait

    async def _with_missed(self, gap: Gap, after: int, last: int, homes: Container[int]) -> Gap:
        """Add the changes of these rows. A worker on the owner's machine reads them itself."""
        found = await missed(self._world, after, last, homes)
        if found is None:
            return replace(gap, complete=False)
        return replace(gap, missed=[*map(unpack, found.commits)], unsure=found.homes)

    async def _read_again(self) -> None:
        """Read the tokens, because an owner may have revoked them without telling it."""
        world, gateway = self._world, self._gateway
        world.clear_caches()
        sessions = list(gateway.sessions.values())
        valid = await world.directory.token_hashes({each.user_id for each in sessions})
        for session in sessions:
            if session.token not in valid:
                gateway.revoke(session)

    async def _numbers(self, homes: Mapping[int, Home], gap: Gap) -> dict[int, int | None]:
        """Return `_number` of the copies that cannot wait for a fingerprint, by key."""
        keys = homes.keys()
        if gap.complete and self._line.has_fingerprints:
            keys &= {*gap.unsure, *(each.home for each in gap.missed)}
        due = [homes[key] for key in keys if self._world.homes.get(key) is homes[key]]
        numbers: list[int | None] = []
        for batch in _batches(due, BATCH):
            numbers += await asyncio.gather(*(self._number(home, gap) for home in batch))
        return {home.key: n for home, n in zip(due, numbers, strict=True)}

    async def _number(self, home: Home, gap: Gap) -> int | None:
        """Return the number that the owner has for the state of a copy, or None if it differs."""
        if not gap.complete or home.key in gap.unsure:
            return None
        theirs = await self._line.snapshot(home.key)
        if theirs is None or home.snapshot is None:
            return None
        held = [each for each in self._line.held_of(home.key) if 0 < each.n <= theirs.n]
        if stored_parts(_after(home.snapshot, held)) != stored_parts(theirs):
            return None
        _take_threads(home.snapshot, [t.count for t in theirs.threads.values()], theirs.archived)
        return held[0].n - 1 if held else theirs.n

    def _go_on(self, home: Home, n: int | None) -> None:
        world = self._world
        if world.homes.get(home.key) is not home:
            return
        if n is None:
            del world.homes[home.key]
            self._line.unfollow([home.key])
            world.bus.publish(Commit(home.key, 0, 0))  # Its sessions identify again.
        else:
            self._leftovers.note(home.key)
            home.n = n
            home.doubt()  # The old owner may have stored messages without telling them.

    # Afterwards

    def _receive(self, commit: Commit) -> None:
        """Compare a copy with the home that the owner has just loaded."""
        if commit.home or (loaded := commit.loaded) is None or not self._line.has_fingerprints:
            return
        home = self._world.homes.get(loaded.key)
        # A copy with a higher number was made while this commit waited.
        if home is None or home.snapshot is None or home.n > loaded.n:
            return
        if fingerprint(home.snapshot) == loaded.fingerprint:
            _take_threads(home.snapshot, loaded.counts, {})
            self._go_on(home, loaded.n)
        else:
            logger.info("copy differs home=%d", home.key)
            self._go_on(home, None)

    def _handle_unknown_types(self, commit: Commit) -> None:
        """Reload what a partly decoded commit may have changed, besides the dropped replica."""
        if not commit.unknown_types:
            return
        types = ",".join(sorted({*commit.unknown_types}))
        logger.warning("reloading after unknown commit aggregate=%d types=%s", commit.home, types)
        # No replica leads to these sessions: a user's aggregate has none, and others just joined.
        user_ids = {commit.home}
        user_ids.update(row.user_id for row in commit.save if isinstance(row, Member | Recipient))
        user_ids.update(event.user_id for event in commit.tell if event.to == "user")
        for user_id in user_ids:
            for session in [*self._gateway.hub.of_user.get(user_id, ())]:
                self._gateway.invalidate(session)
        self._needs_reload = True
        if self._reload_task is None or self._reload_task.done():
            self._reload_task = self._world.tasks.start(self._reload_accounts(), name="reload")

    async def _reload_accounts(self) -> None:
        """Reload tokens and users. Commits that arrive meanwhile share one more pass."""
        while self._needs_reload:
            self._needs_reload = False
            await insist(self._read_again)
            await insist(self._world.users.read_again)

    async def _confirm(self, homes: Sequence[Home], *, is_urgent: bool = False) -> None:
        """Let the owner load homes. A copy that gets no fingerprint belongs to a deleted one."""
        keys = [each.key for each in homes if each.key in self._world.homes]
        await self._line.follow_again(keys, is_urgent=is_urgent)
        for home in homes:
            self._go_on(home, None if home.n == UNCONFIRMED else home.n)

    async def _finish(self, homes: Sequence[Home]) -> None:
        """Do everything that commits need not wait for, a little at a time."""
        began, gateway = time.monotonic(), self._gateway
        await self._line.calm()
        await announce(gateway, [*gateway.sessions])
        self._line.has_announced = True
        for user_ids in _batches([*gateway.hub.doubts.users], BATCH):
            await insist(partial(self._joins.find, user_ids))
        for guilds in _batches([each for each in homes if each.views is not None], GUILDS):
            await insist(partial(self._confirm, guilds))
        self._finished.set()
        if self._doubts_users:
            await insist(self._world.users.read_again)
            self._doubts_users = False
        for private in _batches([each for each in homes if each.views is None], BATCH):
            await insist(partial(self._confirm, private))
        logger.info("copies confirmed homes=%d seconds=%.2f", len(homes), time.monotonic() - began)


def _batches(items: Sequence[T], size: int) -> Iterator[Sequence[T]]:
    return (items[start : start + size] for start in range(0, len(items), size))


def _take_threads(
    snapshot: Snapshot, counts: Iterable[ThreadCount], archived: dict[int, Thread]
) -> None:
    """Use the owner's counters and archived threads, which are no reason to log in again."""
    snapshot.archived = archived
    theirs = {each.thread_id: each for each in counts}
    snapshot.threads = {
        id: replace(each, count=theirs.get(id, each.count)) for id, each in snapshot.threads.items()
    }


def _after(snapshot: Snapshot, commits: Iterable[Commit]) -> Snapshot:
    """Return the stored parts of a snapshot after some commits. The snapshot does not change."""
    members, recipients = dict(snapshot.members), dict(snapshot.recipients)
    after = replace(snapshot, members=members, recipients=recipients, users={}, presences={})
    for commit in commits:
        after = apply(after, commit)
    return after


async def announce(gateway: Gateway, session_ids: Sequence[str]) -> None:
    """Tell the owner the presences of sessions, in batches, so that messages need not wait."""
    for some in _batches(session_ids, BATCH):
        batch = map(gateway.sessions.get, some)
        present = [each for each in batch if each is not None and each.present]
        if told := [gateway.announce(each) for each in present]:
            await asyncio.wait(told)
