"""Random actions in random guilds."""

import asyncio
import random
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

import pytest

from hearth.core.errors import ApiError
from hearth.core.events.base import ALL_INTENTS, Intent
from hearth.core.guilds.channels import Channel, Overwrite
from hearth.core.guilds.members import Member
from hearth.core.guilds.roles import Role
from hearth.core.messages.dms.models import Recipient
from hearth.core.messages.record import decode_record
from hearth.core.oauth.integrations import Integration
from hearth.core.operations import OPERATOR, Principal
from hearth.core.permissions import DEFAULT_PERMISSIONS, P
from hearth.net.gateway import ready
from hearth.net.gateway.session import Session
from hearth.runtime.aggregate import Aggregate
from tests.support.integration.event_oracle import (
    DM_RECIPIENTS,
    EventOracle,
    as_json,
    first_threads,
    plain,
    visible_channels,
)
from tests.support.integration.gateway import GatewayEnv, MemoryClient, token_of

GUILDS = (1000, 2000)
CAPPED = 2000
"""The guild in which bots see no more than the users who added them."""

PEOPLE, BOTS = range(11, 16), range(21, 25)
DEVELOPER = 30
"""The owner of the bots, who is in no guild."""

BEGINNINGS = ("READY", "GUILD_CREATE", "RESUMED")
PERMISSIONS = [
    0,
    int(P.VIEW_CHANNEL),
    DEFAULT_PERMISSIONS,
    DEFAULT_PERMISSIONS & ~P.VIEW_CHANNEL,
    DEFAULT_PERMISSIONS & ~P.CONNECT,
    int(P.ADMINISTRATOR),
    int(P.VIEW_AUDIT_LOG | P.VIEW_CHANNEL),
]


class RandomActions:
    """Random actions in one test environment: its users, sessions and possible actions."""

    oracle = EventOracle

    def __init__(self, gateway_env: GatewayEnv, rng: random.Random) -> None:
        self.gateway_env = gateway_env
        self.rng = rng
        self.oracles = [self.oracle(gateway) for gateway in gateway_env.gateways]
        self.clients: list[tuple[MemoryClient, int]] = []
        self.told: dict[Session, list[tuple[int, str, Any]]] = {}
        self.cut: list[tuple[Session, int, int]] = []
        self.left: set[Session] = set()
        self.out: set[int] = set()
        self.psst = 0
        """Number of private messages that were delivered."""

    async def begin(self) -> None:
        """Create users and guilds."""
        rng = self.rng
        for user_id in PEOPLE:
            await self.gateway_env.create_user(user_id)
        await self.gateway_env.create_user(DEVELOPER)
        flags = 1 << 12 | 1 << 14 | 1 << 18
        for user_id in BOTS:
            await self.gateway_env.create_user(user_id, bot=True, flags=flags, owner_id=DEVELOPER)
        for guild_id in GUILDS:
            roles = [
                Role(
                    id=guild_id + 10 + i,
                    guild_id=guild_id,
                    name="r",
                    permissions=rng.choice(PERMISSIONS),
                    position=i + 1,
                )
                for i in range(3)
            ]
            everybody = [*PEOPLE, *BOTS]
            members = [
                Member(
                    guild_id=guild_id,
                    user_id=user_id,
                    joined_at_ms=1,
                    roles=tuple(sorted(role.id for role in roles if rng.random() < 0.4)),
                )
                for user_id in rng.sample(everybody, 6)
                if user_id != 11
            ]
            channels = [
                Channel(
                    id=guild_id + 20 + i,
                    guild_id=guild_id,
                    type=2 if i % 2 else 0,
                    name="c",
                    overwrites=self.overwrites([guild_id, *(r.id for r in roles)], everybody),
                )
                for i in range(4)
            ]
            added = [
                Integration(
                    guild_id=guild_id,
                    application_id=bot,
                    bot_id=bot,
                    user_id=bot - 9,
                    is_cap_deferred=guild_id != CAPPED,
                )
                for bot in BOTS
            ]
            await self.gateway_env.guild(
                guild_id, 11, entities=[*roles, *channels, *members, *added]
            )
            for oracle in self.oracles:
                oracle.watch(await oracle.gateway.runtime.load_aggregate(guild_id))
        for channel_id, users in DM_RECIPIENTS.items():
            kind, owner = (3, users[0]) if len(users) > 2 else (1, None)
            await self.gateway_env.runtime.save(
                [
                    Channel(id=channel_id, guild_id=None, type=kind, name="", owner_id=owner),
                    *(
                        Recipient(channel_id=channel_id, user_id=user_id, joined_at_ms=1)
                        for user_id in users
                    ),
                ],
                aggregate_id=channel_id,
            )

    def overwrites(self, roles: list[int], members: list[int]) -> tuple[Overwrite, ...]:
        """Return random overwrites that affect visible channels or messages of voice channels."""
        bits = self.rng.choice([int(P.VIEW_CHANNEL), int(P.CONNECT)])
        targets = [(i, 0) for i in roles] + [(i, 1) for i in members]
        chosen = self.rng.sample(targets, self.rng.randrange(4))
        return tuple(Overwrite(i, kind, *self.rng.sample([0, bits], 2)) for i, kind in chosen)

    def connect(self) -> None:
        """Open a new session at every gateway."""
        user_id = self.rng.choice([i for i in (*PEOPLE, *BOTS) if i not in self.out])
        wish: dict[str, Any] = {"token": f"token{user_id}", "properties": {}}
        if user_id in BOTS:
            some = sum(1 << i for i in range(26) if self.rng.random() < 0.6)
            wish["intents"] = some & ALL_INTENTS
        for gateway in self.gateway_env.gateways:
            client = MemoryClient(gateway)
            client.say((2, wish))
            self.clients.append((client, user_id))

    def end(self) -> None:
        """Drop or close a random connection."""
        if self.clients:
            client, _ = self.clients.pop(self.rng.randrange(len(self.clients)))
            session = client.connection.session
            self.read(client)
            if session is None:
                client.cut()
            elif self.rng.random() < 0.4:
                self.left.add(session)
                client.goodbye(1000)
            else:
                at = self.gateway_env.gateways.index(client.gateway)
                # The client may have read less than the server has written.
                seq = self.rng.randint(session.base, session.sent)
                self.told[session] = [
                    received for received in self.told[session] if received[0] <= seq
                ]
                client.cut()
                self.cut.append((session, at, seq))

    def resume(self) -> None:
        """Resume a random disconnected session."""
        if self.cut:
            session, at, seq = self.cut.pop(self.rng.randrange(len(self.cut)))
            if self.gateway_env.gateways[at].sessions.get(session.id) is not session:
                self.left.add(session)
                return
            client = MemoryClient(self.gateway_env.gateways[at])
            token = f"token{session.user_id}"
            client.say((6, {"token": token, "session_id": session.id, "seq": seq}))
            self.clients.append((client, session.user_id))

    async def act(self) -> None:
        """Run a random operation as a random user, whether it is allowed or not."""
        rng, gateway_env = self.rng, self.gateway_env
        guild_id = rng.choice(GUILDS)
        snapshot = (await gateway_env.runtime.load_aggregate(guild_id)).snapshot
        assert snapshot is not None
        user_id = rng.choice([11, 11, *snapshot.members])
        who = Principal(kind="bot" if user_id in BOTS else "user", user_id=user_id)
        other = rng.choice(list(snapshot.members))
        channel_id = rng.choice(list(snapshot.channels) or [guild_id])
        role_id = rng.choice([i for i in snapshot.roles if i != guild_id] or [guild_id])
        in_guild = {"guild_id": guild_id}
        in_channel = {"channel_id": channel_id}
        view = str(int(P.VIEW_CHANNEL))
        last = gateway_env.log.last_id(channel_id) or 5
        match rng.randrange(18):
            case 0 | 1 | 2:
                body: dict[str, Any] = {"content": f"hi <@{other}>" if rng.random() < 0.3 else "hi"}
                if rng.random() < 0.4:
                    body["message_reference"] = {
                        "message_id": str(last),
                        "fail_if_not_exists": False,
                    }
                await gateway_env.call("create_message", who, body, **in_channel)
            case 3:
                body = {"content": rng.choice(["edited", f"<@{other}>"])}
                record = gateway_env.log.get(channel_id, last)
                writer = user_id if record is None else author(record)
                kind = "bot" if writer in BOTS else "user"
                who = Principal(kind=kind, user_id=writer)
                await gateway_env.call("update_message", who, body, message_id=last, **in_channel)
            case 4:
                await gateway_env.call("delete_message", who, message_id=last, **in_channel)
            case 5:
                await gateway_env.call("trigger_typing_indicator", who, **in_channel)
            case 6:
                await gateway_env.call("ack_message", who, message_id=last, **in_channel)
            case 7:
                overwrites = self.overwrites(list(snapshot.roles), list(snapshot.members))
                body = {
                    "name": "new",
                    "permission_overwrites": [
                        {"id": str(o.id), "type": int(o.type), "allow": str(o.allow),
                         "deny": str(o.deny)}
                        for o in overwrites
                    ],
                }  # fmt: skip
                await gateway_env.call("create_guild_channel", who, body, **in_guild)
            case 8:
                topic = {"topic": str(rng.random())}
                overwrites = self.overwrites(list(snapshot.roles), list(snapshot.members))
                if rng.random() < 0.7:
                    topic["permission_overwrites"] = plain(
                        [
                            {"id": str(o.id), "type": int(o.type), "deny": str(o.deny)}
                            for o in overwrites
                        ]
                    )
                await gateway_env.call("update_channel", who, topic, **in_channel)
            case 9 if len(snapshot.channels) > 2:
                await gateway_env.call("delete_channel", who, **in_channel)
            case 10:
                kind = rng.randrange(2)
                target = rng.choice(list(snapshot.members if kind else snapshot.roles))
                body = {"type": kind, rng.choice(["allow", "deny"]): view}
                await gateway_env.call(
                    "set_channel_permission_overwrite",
                    who,
                    body,
                    overwrite_id=target,
                    **in_channel,
                )
            case 11:
                channel = snapshot.channels[channel_id]
                if channel.overwrites:
                    target = rng.choice(channel.overwrites).id
                    await gateway_env.call(
                        "delete_channel_permission_overwrite",
                        who,
                        overwrite_id=target,
                        **in_channel,
                    )
            case 12:
                body = {"permissions": str(rng.choice(PERMISSIONS))}
                if rng.random() < 0.3:
                    await gateway_env.call("create_guild_role", who, body, **in_guild)
                else:
                    role = rng.choice([role_id, guild_id])
                    await gateway_env.call("update_guild_role", who, body, role_id=role, **in_guild)
            case 13:
                await gateway_env.call("delete_guild_role", who, role_id=role_id, **in_guild)
            case 14:
                name = rng.choice(["add_guild_member_role", "delete_guild_member_role"])
                await gateway_env.call(name, who, user_id=other, role_id=role_id, **in_guild)
            case 15:
                await gateway_env.call("delete_guild_member", who, user_id=other, **in_guild)
            case 16:
                user = str(rng.choice([*PEOPLE, *BOTS]))
                await gateway_env.call("join_guild", OPERATOR, {"user": user}, **in_guild)
            case _:
                await gateway_env.call(
                    "update_guild_member",
                    who,
                    {"nick": str(rng.random())},
                    user_id=other,
                    **in_guild,
                )

    async def act_in_private(self) -> None:
        """Run an operation in a private channel, as a member or as someone else."""
        rng, gateway_env = self.rng, self.gateway_env
        channel_id = rng.choice(list(DM_RECIPIENTS))
        user_id = rng.choice([11, 12, 13, 14, 15, 21, 22])
        who = Principal(kind="bot" if user_id in BOTS else "user", user_id=user_id)
        last = gateway_env.log.last_id(channel_id) or 5
        where = {"channel_id": channel_id}
        match rng.randrange(9):
            case 0 | 1 | 2:
                await gateway_env.call("create_message", who, {"content": "psst"}, **where)
            case 3:
                await gateway_env.call(
                    "update_message", who, {"content": str(rng.random())}, message_id=last, **where
                )
            case 4:
                await gateway_env.call("delete_message", who, message_id=last, **where)
            case 5:
                await gateway_env.call("trigger_typing_indicator", who, **where)
            case 6 if len(DM_RECIPIENTS[channel_id]) == 2 or rng.random() < 0.2:
                await gateway_env.call("delete_channel", who, **where)
            case 7:
                await gateway_env.call("update_channel", who, {"name": str(rng.random())}, **where)
            case _ if len(gateway_env.runtimes) == 1:
                other = rng.choice([12, 13, 14, 15])
                name = rng.choice(["add_group_dm_user", "delete_group_dm_user"])
                await gateway_env.call(name, who, {}, user_id=other, **where)
            case _:
                pass

    def presence(self) -> None:
        """Change the status of a random user."""
        if self.clients:
            client, _ = self.rng.choice(self.clients)
            status = self.rng.choice(["online", "idle", "dnd", "invisible"])
            client.say((3, {"status": status, "activities": [], "since": None, "afk": False}))

    async def log_out(self) -> None:
        """Revoke the token of a random user."""
        user_id = self.rng.choice(PEOPLE)
        self.out.add(user_id)
        for gateway in self.gateway_env.gateways:
            self.left |= {s for s in gateway.sessions.values() if s.user_id == user_id}
        who = Principal(kind="user", user_id=user_id, token=token_of(user_id).hash)
        await self.gateway_env.call("logout", who)

    async def step(self) -> None:
        """Run some actions at once, and wait until all tasks are idle."""
        work: list[Any] = []
        for _ in range(self.rng.choice([1, 1, 2, 4])):
            match self.rng.randrange(20):
                case 0 | 1:
                    self.connect()
                case 2:
                    self.end()
                case 3:
                    self.resume()
                case 4:
                    self.presence()
                case 5 if self.rng.random() < 0.1 and len(self.out) < 2:
                    work.append(self.log_out())
                case 6 | 7 | 8:
                    work.append(self.act_in_private())
                case _:
                    work.append(self.act())
        for outcome in await asyncio.gather(*work, return_exceptions=True):
            if isinstance(outcome, BaseException) and not isinstance(outcome, ApiError):
                raise outcome
        await self.gateway_env.settle()
        for client, _ in self.clients:
            self.read(client)

    def read(self, client: MemoryClient) -> None:
        """Store the events that a client received for its session."""
        session = client.connection.session
        client.take()
        if session is not None:
            self.told.setdefault(session, []).extend(client.told)
            client.told.clear()

    def check(self) -> int:
        """Compare all received events with the expected ones, and return their number."""
        total = 0
        for session, received in self.told.items():
            assert [s for s, _, _ in received] == list(range(1, len(received) + 1))
            events = [(t, d) for _, t, d in received if t not in BEGINNINGS]
            expected = [one for oracle in self.oracles for one in oracle.expected.get(session, ())]
            live = any(gateway.sessions.get(session.id) for gateway in self.gateway_env.gateways)
            if session in self.left or not live or session.write is None:
                expected = expected[: len(events)]
            assert events == expected
            total += len(events)
            self.psst += sum(t == "MESSAGE_CREATE" and "guild_id" not in d for t, d in events)
            self.in_order(session, [(t, d) for _, t, d in received])
        for gateway in self.gateway_env.gateways:
            for session in gateway.sessions.values():
                member_of = {
                    aggregate.id
                    for aggregate in gateway.runtime.aggregates.values()
                    if aggregate.snapshot is not None
                    and aggregate.snapshot.guild is not None
                    and aggregate.snapshot.can_access(session.user_id)
                }
                assert set(session.guilds) == member_of
        return total

    def in_order(self, session: Session, told: list[tuple[str, Any]]) -> None:
        """Check that GUILD_CREATE comes before all other events of a guild."""
        if not session.intents & Intent.GUILDS:
            return
        known: set[str] = set()
        for t, d in told:
            if t == "READY" and session.is_user:
                known |= {guild["id"] for guild in d["guilds"]}
            elif t == "GUILD_CREATE":
                known.add(d["id"])
            elif t == "GUILD_DELETE":
                known.remove(d["id"])
            elif t not in ("READY", "RESUMED", "MESSAGE_ACK") and "guild_id" in d:
                assert d["guild_id"] in known, (t, d)


def author(record: bytes) -> int:
    """Return the author of a stored message."""
    return decode_record(record).author_id


@pytest.fixture
def guilds_shown(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """Check every guild object that a session gets, and collect the errors."""
    wrong: list[str] = []
    make = ready.guild_object_for

    def checked(session: Session, home: Aggregate, roster: Any) -> dict[str, Any]:
        guild = make(session, home, roster)
        snapshot = home.snapshot
        if snapshot is None or session.user_id not in snapshot.members:
            if guild != {"id": str(home.id), "unavailable": True}:
                wrong.append(f"a guild of others: {guild}")
            return guild
        if "channels" not in guild:
            return guild  # the guild was left and rejoined, and another GUILD_CREATE follows
        sees = {int(channel["id"]) for channel in as_json(guild["channels"])}
        if sees != visible_channels(snapshot, session.user_id):
            wrong.append(f"channels {sees}")
        threads = {int(thread["id"]) for thread in as_json(guild["threads"])}
        if threads != set(first_threads(snapshot, session)):
            wrong.append(f"threads {threads}")
        members = {int(member["user"]["id"]) for member in as_json(guild["members"])}
        all_of_them = session.is_user or session.intents & Intent.GUILD_PRESENCES
        if members != (set(snapshot.members) if all_of_them else {session.user_id}):
            wrong.append(f"members {members}")
        if guild["presences"] and not all_of_them:
            wrong.append("presences without the intent")
        return guild

    monkeypatch.setattr(ready, "guild_object_for", checked)
    return wrong


@asynccontextmanager
async def game(
    seed: int, runtimes: int, guilds_shown: list[str], kind: type[RandomActions] = RandomActions
) -> AsyncIterator[RandomActions]:
    """Create a random environment with three clients, and check its history at the end."""
    gateway_env = await GatewayEnv.build(runtimes)
    try:
        playing = kind(gateway_env, random.Random(seed))
        await playing.begin()
        for _ in range(3):
            playing.connect()
        await gateway_env.settle()
        yield playing
        playing.check()
        assert guilds_shown == []
    except AssertionError as error:
        raise AssertionError(f"seed {seed}, runtimes {runtimes}: {error}") from error
    finally:
        await gateway_env.close()
