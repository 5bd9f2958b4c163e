"""The random guilds of `tests/integration/gateway/test_leaks.py` with threads: events, lists and
the audit log.
"""

from contextlib import suppress
from itertools import product
from typing import Any

import pytest

from hearth.core.errors import ApiError
from hearth.core.events.base import Event, Intent
from hearth.core.guilds.events import AuditLogEntryCreate
from hearth.core.guilds.models import Snapshot
from hearth.core.operations import Principal
from hearth.core.permissions import DEFAULT_PERMISSIONS, P, resolve_permissions
from hearth.core.threads import events
from hearth.core.threads.models import Thread
from hearth.net.gateway.session import Session
from hearth.runtime.aggregate import Aggregate
from tests.support.integration.event_oracle import (
    EventOracle,
    ExpectedEvents,
    as_json,
    first_threads,
    may_see,
    sees_thread,
)
from tests.support.integration.focused_twin import play_with_focus
from tests.support.integration.random_actions import BOTS, GUILDS, RandomActions, game, guilds_shown
from tests.support.sizes import size
from tests.support.variants import variants

assert guilds_shown

ROUNDS, STEPS = 8, 70

pytestmark = pytest.mark.timeout(120 * size(1, 20))

ROLES = [
    DEFAULT_PERMISSIONS,
    *(DEFAULT_PERMISSIONS | P.VIEW_AUDIT_LOG | more for more in (0, P.MANAGE_THREADS)),
]


def sees_entry(snapshot: Snapshot, user_id: int, parent_id: int) -> bool:
    """Return whether a member may know of all private threads of a channel."""
    bits = resolve_permissions(snapshot, snapshot.members[user_id], None, 0)
    return bool(bits & P.ADMINISTRATOR) or sees_thread(snapshot, user_id, parent_id, ())


class ThreadOracle(EventOracle):
    """Knows the events of threads too."""

    private: dict[int, int]
    """The channel of each private thread that ever existed."""

    moderated: dict[int, set[tuple[int, int]]]
    """For each guild, the users and the channels in which they see all private threads."""

    def watch(self, home: Aggregate) -> None:
        super().watch(home)
        snapshot = home.snapshot
        assert snapshot is not None
        pairs = product(snapshot.members, snapshot.channels)
        self.moderated[home.id] = {pair for pair in pairs if sees_thread(snapshot, *pair, ())}

    def of_kept(self, home: Aggregate, session: Session, channel_ids: list[int]) -> ExpectedEvents:
        snapshot, me, had = home.snapshot, session.user_id, self.moderated[home.id]
        assert snapshot is not None
        private = {t.channel.parent_id for t in snapshot.threads.values() if t.channel.type == 12}
        now = {i: sees_thread(snapshot, me, i, ()) for i in channel_ids if i in private}
        turned = sorted((i for i in now if now[i] != ((me, i) in had)), key=lambda i: not now[i])
        threads = [
            thread for thread in snapshot.threads.values() if thread.channel.parent_id in turned
        ]
        seen = [thread for thread in threads if may_see(snapshot, me, thread)]
        if session.is_user:
            for item in (thread.channel for thread in threads if thread not in seen):
                yield told(home, events.ThreadDelete(item.id, item))
        elif turned:
            yield told(home, events.ThreadListSync(me, seen, turned))

    def of_gained(
        self, home: Aggregate, session: Session, channel_ids: list[int]
    ) -> ExpectedEvents:
        assert home.snapshot is not None
        threads = first_threads(home.snapshot, session).values()
        if gained := [thread for thread in threads if thread.channel.parent_id in channel_ids]:
            yield told(home, events.ThreadListSync(session.user_id, gained, channel_ids))

    def of_event(
        self, home: Aggregate, session: Session, sees: set[int], event: Event
    ) -> ExpectedEvents:
        snapshot, me = home.snapshot, session.user_id
        assert snapshot is not None
        if isinstance(event, events.ThreadEvent):
            needed = self.of_thread(home, session, sees, event)
            yield from (told(home, item) for intent, item in needed if session.intents & intent)
            return
        if isinstance(event, AuditLogEntryCreate):
            parent_id = self.about_private(as_json(event.data(home)))
            if parent_id is not None and not sees_entry(snapshot, me, parent_id):
                return
        yield from super().of_event(home, session, sees, event)

    def about_private(self, entry: dict[str, Any]) -> int | None:
        """Return the channel of the private thread that an audit entry names, or None."""
        named = entry.get("options", {}).get("channel_id") or entry["target_id"] or 0
        return self.private.get(int(named))

    def of_thread(
        self, home: Aggregate, session: Session, sees: set[int], event: events.ThreadEvent
    ) -> list[tuple[int, Event]]:
        """Return the events of a session for an event of a thread, each with its intent."""
        snapshot, me, id = home.snapshot, session.user_id, event.thread_id
        assert snapshot is not None
        if isinstance(event, events.ThreadDelete):
            members = {member.user_id for member in event.members} if id in self.private else None
            saw = sees_thread(snapshot, me, event.channel.parent_id, members)
            return [(Intent.GUILDS, event)] if saw else []
        thread, found = event.thread(home), list[Event]()
        if thread.channel.type == 12:
            self.private[id] = thread.channel.parent_id or 0
        if not may_see(snapshot, me, thread):
            removed = isinstance(event, events.ThreadMembersUpdate) and me in event.removed
            if removed and thread.channel.parent_id in sees:
                found = [events.ThreadMembersUpdate(id, removed=(me,))]
                found += [events.ThreadDelete(id, thread.channel)] * session.is_user
        elif isinstance(event, events.ThreadMembersUpdate):
            if me not in (*event.added, *event.removed):
                return [(Intent.GUILD_MEMBERS, event)]
            found = [events.ThreadCreate(id, False, me)] * (
                me in event.added and not event.founding
            )
            found.append(event)
        elif isinstance(event, events.ThreadUpdate):
            found = [event]
            if event.unarchived and me in thread.members:
                found.append(events.ThreadMemberUpdate(thread.members[me]))
        else:
            found = [events.ThreadCreate(id, True, me)]
        return [(Intent.GUILDS, item) for item in found]


def told(home: Aggregate, event: Event) -> tuple[str, Any]:
    return event.name, as_json(event.data(home))


def caller(user_id: int) -> Principal:
    return Principal(kind="bot" if user_id in BOTS else "user", user_id=user_id)


class RandomThreadActions(RandomActions):
    """Most actions concern threads."""

    oracle = ThreadOracle

    async def begin(self) -> None:
        self.private: dict[int, int] = {}
        for oracle in self.oracles:
            assert isinstance(oracle, ThreadOracle)
            oracle.private, oracle.moderated = self.private, {}
        await super().begin()
        for _ in range(4):
            self.connect()

    async def act_in_private(self) -> None:
        await self.act()

    async def stored(self, guild_id: int) -> list[Thread]:
        """Return all threads of a guild."""
        directory = self.gateway_env.directory
        return await directory.threads(guild_id, await directory.thread_ids(guild_id))

    async def act(self) -> None:
        rng, gateway_env = self.rng, self.gateway_env
        if rng.random() < 0.25:
            return await super().act()
        guild_id = rng.choice(GUILDS)
        threads = await self.stored(guild_id)
        snapshot = (await gateway_env.runtime.load_aggregate(guild_id)).snapshot
        assert snapshot is not None
        if len(threads) < 2 or rng.random() < 0.1:
            return await self.start(snapshot)
        thread, other = rng.choice(threads), rng.choice(list(snapshot.members))
        who = caller(rng.choice([11, *thread.members, rng.choice(list(snapshot.members))]))
        at = {"channel_id": thread.channel.id}
        last = gateway_env.log.last_id(thread.channel.id) or 5
        match rng.randrange(16):
            case 0 | 1 | 2:
                body = {"content": rng.choice(["hi", f"<@{other}>"])}
                await gateway_env.call("create_message", who, body, **at)
            case 3:
                name = rng.choice(["delete_message", "create_pin"])
                await gateway_env.call(name, who, message_id=last, **at)
            case 4:
                await gateway_env.call("trigger_typing_indicator", who, **at)
            case 5 | 6:
                await gateway_env.call("add_thread_member", who, user_id=other, **at)
            case 7 | 8:
                gone = rng.choice([other, *thread.members])
                await gateway_env.call("delete_thread_member", who, user_id=gone, **at)
            case 9:
                await gateway_env.call(rng.choice(["join_thread", "leave_thread"]), who, **at)
            case 10 | 11:
                await gateway_env.call(
                    "update_channel", who, {"archived": rng.random() < 0.6}, **at
                )
            case 12 if rng.random() < 0.4:
                await gateway_env.call("delete_channel", who, **at)
            case 13:
                body = {"type": 1, rng.choice(["allow", "deny"]): str(P.VIEW_CHANNEL)}
                at = {"channel_id": thread.channel.parent_id, "overwrite_id": other}
                await gateway_env.call("set_channel_permission_overwrite", caller(11), body, **at)
            case _:
                at = {"guild_id": guild_id, "role_id": rng.choice(list(snapshot.roles))}
                body = {"permissions": str(rng.choice(ROLES))}
                await gateway_env.call("update_guild_role", caller(11), body, **at)
        return None

    async def start(self, snapshot: Snapshot) -> None:
        """Start a thread, more often a private one."""
        rng = self.rng
        channel_id = rng.choice(
            [channel.id for channel in snapshot.channels.values() if not channel.type] or [5]
        )
        who, kind = caller(rng.choice(list(snapshot.members))), rng.choice([11, 12, 12])
        body = {"name": "t", "type": kind}
        await self.gateway_env.call("create_thread", who, body, channel_id=channel_id)

    async def check_reads(self, guild_id: int) -> int:
        """Check the lists and the audit log of each member; count the hidden threads."""
        threads, call = await self.stored(guild_id), self.gateway_env.call
        snapshot = (await self.gateway_env.runtime.load_aggregate(guild_id)).snapshot
        assert snapshot is not None
        oracle, hidden = self.oracles[0], 0
        assert isinstance(oracle, ThreadOracle)
        for user_id in [member for member in snapshot.members if snapshot.can_access(member)]:
            who = caller(user_id)
            may = {thread.channel.id for thread in threads if may_see(snapshot, user_id, thread)}
            hidden += len(threads) - len(may)
            active = as_json(await call("get_active_guild_threads", who, guild_id=guild_id))
            assert {
                int(thread["id"]) for thread in active["threads"]
            } == may & snapshot.threads.keys()
            opened: set[int] = set()
            for thread in threads:
                with suppress(ApiError):
                    await call("list_messages", who, channel_id=thread.channel.id)
                    opened.add(thread.channel.id)
            assert opened == may
            for parent_id in {thread.channel.parent_id for thread in threads}:
                with suppress(ApiError):
                    found = as_json(await call("thread_search", who, channel_id=parent_id))
                    own = {t.channel.id for t in threads if t.channel.parent_id == parent_id} & may
                    assert {int(thread["id"]) for thread in found["threads"]} == own
            with suppress(ApiError):
                log = as_json(await call("list_guild_audit_log_entries", who, guild_id=guild_id))
                assert {int(thread["id"]) for thread in log["threads"]} <= may
                for entry in log["audit_log_entries"]:
                    parent_id = oracle.about_private(entry)
                    assert parent_id is None or sees_entry(snapshot, user_id, parent_id)
        return hidden


@pytest.mark.parametrize("runtimes", variants(1, 2))
async def test_private_threads_stay_invisible_to_outsiders(
    runtimes: int, guilds_shown: list[str]
) -> None:
    names: set[str] = set()
    hidden = 0
    for seed in range(ROUNDS * size(1, 20) // runtimes**2):
        async with game(seed, runtimes, guilds_shown, RandomThreadActions) as playing:
            assert isinstance(playing, RandomThreadActions)
            for _ in range(STEPS):
                await playing.step()
            hidden += sum([await playing.check_reads(guild_id) for guild_id in GUILDS])
            names |= {t for received in playing.told.values() for _, t, _ in received}
    assert hidden > 10, "the guilds hide too little to prove anything"
    assert len({name for name in names if name.startswith("THREAD_")}) >= (
        6 if runtimes == 1 else 4
    )


async def test_a_focus_reveals_no_private_thread(guilds_shown: list[str]) -> None:
    withheld = 0
    for seed in range(size(2, 40)):
        async with game(seed, 1, guilds_shown, RandomThreadActions) as playing:
            withheld += await play_with_focus(playing, 2 * STEPS)
    assert withheld
