"""After random actions in guilds, every session has exactly the events that it may see."""

from typing import Any

import pytest

from hearth.core.commits import Commit
from hearth.core.errors import ApiError
from tests.support.integration.focused_twin import play_with_focus
from tests.support.integration.gateway import GatewayEnv
from tests.support.integration.random_actions import game, guilds_shown
from tests.support.sizes import size

__all__ = ["guilds_shown"]

ROUNDS = size(35, 100)
STEPS = 40
SOAK = size(1, 20)

pytestmark = pytest.mark.timeout(120 * SOAK)


async def test_every_session_gets_exactly_the_events_that_it_may_see(
    guilds_shown: list[str],
) -> None:
    total = psst = 0
    for seed in range(ROUNDS * SOAK):
        async with game(seed, 1, guilds_shown) as playing:
            for _ in range(STEPS):
                await playing.step()
            total += playing.check()
            psst += playing.psst
    assert total > 100 * ROUNDS, "the guilds are too quiet to prove anything"
    assert psst > ROUNDS, "and in private"


async def test_a_second_process_sends_the_same_events_as_the_owner(guilds_shown: list[str]) -> None:
    total = 0
    for seed in range(ROUNDS * SOAK // 7):
        async with game(seed, 2, guilds_shown) as playing:
            for client, _ in playing.clients:
                playing.read(client)
            for _ in range(STEPS):
                try:
                    await playing.act()
                except ApiError:
                    continue
                await playing.gateway_env.settle()
                received = [alike(client.take()) for client, _ in playing.clients]
                assert received[0::2] == received[1::2]
                total += sum(map(len, received))
                for client, _ in playing.clients:
                    playing.read(client)
    assert total > 10 * ROUNDS


async def test_a_focus_reveals_nothing_and_loses_nothing(guilds_shown: list[str]) -> None:
    withheld = 0
    for seed in range(ROUNDS * SOAK // 7):
        async with game(seed, 1, guilds_shown) as playing:
            withheld += await play_with_focus(playing, 3 * STEPS)
    assert withheld > ROUNDS // 2


def alike(told: list[tuple[str, Any]]) -> list[tuple[str, Any]]:
    """Return events without those that can come between the owner's commit and the
    follower's.

    These are purges, and changes of a guild just before its GUILD_CREATE, which
    contains them.
    """
    if any(t == "GUILD_CREATE" for t, _ in told):
        return [
            (t, {channel["id"] for channel in d["channels"]} if t == "GUILD_CREATE" else None)
            for t, d in told
            if t != "PRESENCE_UPDATE"
        ]
    return [(t, {**d, "last_message_id": None}) for t, d in told]


@pytest.mark.parametrize("what", ["held", "late", "lost"])
async def test_a_missed_commit_ends_the_sessions_of_its_guild(what: str) -> None:
    gateway_env = await GatewayEnv.build(2)
    owner, follower = gateway_env.gateways
    tokens = [await gateway_env.create_user(user_id) for user_id in (11, 12, 13)]
    await gateway_env.guild(1000, 11, [12])
    await gateway_env.guild(2000, 11, [13])
    in_guild = await gateway_env.connect(tokens[1], gateway=1)
    elsewhere = await gateway_env.connect(tokens[2], gateway=1)
    at_owner = await gateway_env.connect(tokens[1])
    for client in (in_guild, elsewhere, at_owner):
        client.take()
    reported = {"content": "x"}
    real = gateway_env.runtimes[1].receive
    kept: list[Commit] = []
    gateway_env.bus._subscribers[1] = kept.append
    await gateway_env.call("create_message", 11, reported, channel_id=1001)
    await gateway_env.settle()
    gateway_env.bus._subscribers[1] = real
    if what == "held":
        for commit in kept:
            real(commit)
    await gateway_env.call("create_message", 11, reported, channel_id=1001)
    await gateway_env.settle()
    if what == "late":
        for commit in kept:
            real(commit)
        await gateway_env.settle()
    assert at_owner.heard() == ["MESSAGE_CREATE"] * 2
    if what == "held":
        assert in_guild.heard() == ["MESSAGE_CREATE"] * 2
    else:
        assert in_guild.heard() == []
        assert in_guild.others[-1]["op"] == 9
        assert in_guild.others[-1]["d"] is False
        assert not in_guild.pipe.is_closing()
        in_guild.say((2, {"token": tokens[1], "properties": {}}))
        await gateway_env.settle()
        await gateway_env.call("create_message", 11, reported, channel_id=1001)
        await gateway_env.settle()
        assert in_guild.heard() == ["READY", "MESSAGE_CREATE"]
    assert 9 not in elsewhere.ops()
    assert elsewhere.connection.session is not None
    assert (
        list(follower.sessions.values()) == [elsewhere.session, in_guild.session] or what == "held"
    )
    assert len(owner.sessions) == 1
    await gateway_env.close()
