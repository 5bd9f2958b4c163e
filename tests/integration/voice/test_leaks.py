"""Random actions in voice channels: each session knows exactly the voice states that it may see."""

import os
import random
from contextlib import suppress
from typing import Any

import pytest

from hearth.core.errors import ApiError
from hearth.core.guilds.channels import Channel, Overwrite
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.guilds.roles import Role
from hearth.core.permissions import DEFAULT_PERMISSIONS, P, resolve_permissions
from tests.support.integration.gateway import GatewayEnv, MemoryClient
from tests.support.sizes import size

ROUNDS = size(16, 400)
STEPS = 40

pytestmark = pytest.mark.timeout(600)

GUILD = 1000
ROLES = (1001, 1002)
CHANNELS = (1011, 1012, 1013)
OWNER, PEOPLE, BOT, DEAF_BOT = 11, (12, 13, 14), 21, 22
BITS = (P.VIEW_CHANNEL, P.CONNECT, P.SPEAK, P.STREAM)
ALL_INTENTS = 0x3FFFFFF & ~(1 << 17 | 1 << 18 | 1 << 19 | 1 << 22 | 1 << 23)
VOICE = 1 << 7


class VoiceStateTracker:
    """A client that tracks voice states from its events."""

    def __init__(self, client: MemoryClient, user_id: int) -> None:
        self.client = client
        self.user_id = user_id
        self.places: dict[int, int] = {}
        self.named: set[int] = set()
        """Channels that were mentioned since the last check."""

    def read(self) -> None:
        """Process new events."""
        self.named.clear()
        for name, d in self.client.take():
            if name == "READY":
                for guild in d["guilds"]:
                    self._guild(guild)
            elif name == "GUILD_CREATE":
                self._guild(d)
            elif name == "GUILD_DELETE":
                self.places.clear()
            elif name == "VOICE_STATE_UPDATE":
                user_id, channel = int(d["user_id"]), d["channel_id"]
                self.places.pop(user_id, None)
                if channel is not None:
                    self.places[user_id] = int(channel)
                    self.named.add(int(channel))
            elif name.startswith(("VOICE_CHANNEL", "STAGE_INSTANCE")):
                self.named.add(int(d.get("channel_id") or d["id"]))

    def _guild(self, d: dict[str, Any]) -> None:
        self.places = {
            int(state["user_id"]): int(state["channel_id"]) for state in d.get("voice_states", ())
        }
        self.named |= {*self.places.values()}


def overwrites(luck: random.Random) -> tuple[Overwrite, ...]:
    """Return random overwrites for everyone, a role and a member."""
    targets = [(GUILD, 0), (luck.choice(ROLES), 0), (luck.choice(PEOPLE), 1)]
    created: list[Overwrite] = []
    for target, kind in targets[: luck.randrange(4)]:
        allow = sum(bit for bit in BITS if luck.random() < 0.3)
        deny = sum(bit for bit in BITS if luck.random() < 0.3) & ~allow
        created.append(Overwrite(target, kind, allow, deny))
    return tuple(created)


def sees(snapshot: Snapshot, user_id: int) -> set[int]:
    """Return the channels that the member sees."""
    member = snapshot.members.get(user_id)
    if member is None:
        return set()
    return {
        channel.id
        for channel in snapshot.channels.values()
        if resolve_permissions(snapshot, member, channel, 0) & P.VIEW_CHANNEL
    }


async def step(
    gateway_env: GatewayEnv, luck: random.Random, known: list[VoiceStateTracker]
) -> None:
    """Run one random action."""
    who = luck.choice((OWNER, *PEOPLE))
    kind = luck.random()
    role, channel = luck.choice(ROLES), luck.choice(CHANNELS)
    with suppress(ApiError):
        if kind < 0.45:
            actor = luck.choice(known)
            where = luck.choice([*CHANNELS, None])
            d = {"guild_id": str(GUILD), "channel_id": where and str(where)}
            actor.client.say((4, {**d, "self_mute": luck.random() < 0.5}))
        elif kind < 0.6:
            at = {"channel_id": channel, "overwrite_id": luck.choice((GUILD, role, who))}
            bits = luck.choice(BITS)
            sort = 1 if at["overwrite_id"] in PEOPLE or at["overwrite_id"] == OWNER else 0
            body = {"type": sort, luck.choice(("allow", "deny")): str(bits)}
            await gateway_env.call("set_channel_permission_overwrite", OWNER, body, **at)
        elif kind < 0.7:
            name = luck.choice(("add_guild_member_role", "delete_guild_member_role"))
            await gateway_env.call(name, OWNER, guild_id=GUILD, user_id=who, role_id=role)
        elif kind < 0.8:
            bits = DEFAULT_PERMISSIONS & ~sum(bit for bit in BITS if luck.random() < 0.3)
            body = {"permissions": str(bits)}
            await gateway_env.call("update_guild_role", OWNER, body, guild_id=GUILD, role_id=GUILD)
        elif kind < 0.9:
            body = {"channel_id": luck.choice([*map(str, CHANNELS), None])}
            await gateway_env.call("update_guild_member", OWNER, body, guild_id=GUILD, user_id=who)
        elif kind < 0.95:
            until = luck.choice(["2027-01-15T08:20:00+00:00", None])
            body = {"communication_disabled_until": until}
            await gateway_env.call("update_guild_member", OWNER, body, guild_id=GUILD, user_id=who)
        else:
            body = {"status": luck.choice(["a", "b", None])}
            await gateway_env.call("update_voice_channel_status", OWNER, body, channel_id=channel)
    await gateway_env.settle()


async def run(seed: int) -> None:
    luck = random.Random(seed)
    gateway_env = await GatewayEnv.build(luck.choice((1, 2)))
    for user_id in (OWNER, *PEOPLE):
        await gateway_env.create_user(user_id)
    for bot in (BOT, DEAF_BOT):
        await gateway_env.create_user(bot, bot=True, flags=1 << 12 | 1 << 14 | 1 << 18)
    bots = [
        Member(guild_id=GUILD, user_id=bot, joined_at_ms=1, roles=(luck.choice(ROLES),))
        for bot in (BOT, DEAF_BOT)
    ]
    created = [
        Channel(id=i, guild_id=GUILD, type=2, name="talk", overwrites=overwrites(luck))
        for i in CHANNELS
    ]
    roles = [Role(id=i, guild_id=GUILD, name="r", permissions=0, position=1) for i in ROLES]
    await gateway_env.guild(GUILD, OWNER, PEOPLE, [*roles, *created, *bots])
    last = len(gateway_env.gateways) - 1
    known = [
        VoiceStateTracker(
            await gateway_env.connect(f"token{user_id}", gateway=last, **more), user_id
        )
        for user_id, more in [
            *((item, {}) for item in (OWNER, *PEOPLE)),
            (BOT, {"intents": ALL_INTENTS}),
        ]
    ]
    other = await gateway_env.connect(
        f"token{DEAF_BOT}", gateway=last, intents=ALL_INTENTS & ~VOICE
    )
    deaf = VoiceStateTracker(other, DEAF_BOT)
    for item in known:
        item.read()
    before = {item.user_id: set[int]() for item in (*known, deaf)}
    for number in range(STEPS):
        await step(gateway_env, luck, known)
        if luck.random() < 0.1:
            late = luck.choice(PEOPLE)
            fresh = VoiceStateTracker(await gateway_env.connect(f"token{late}", gateway=last), late)
            known.append(fresh)
        snapshot = gateway_env.runtimes[-1].aggregates[GUILD].snapshot
        assert snapshot is not None
        for item in (*known, deaf):
            item.read()
            seen = sees(snapshot, item.user_id)
            about = f"seed {seed} step {number} user {item.user_id}"
            assert item.named <= seen | before[item.user_id], about
            before[item.user_id] = seen
            right = {
                state.user_id: state.channel_id
                for state in snapshot.voice_states.values()
                if state.channel_id in seen
            }
            assert item.places == ({} if item is deaf else right), about
        for state in snapshot.voice_states.values():
            assert state.channel_id in sees(snapshot, state.user_id)
    await gateway_env.close()


@pytest.mark.parametrize("part", range(4))
async def test_voice_states_are_known_only_to_members_who_see_the_channel(part: int) -> None:
    start = int(os.environ.get("HEARTH_SEED", "0"))
    for seed in range(start + part, start + ROUNDS, 4):
        await run(seed)
