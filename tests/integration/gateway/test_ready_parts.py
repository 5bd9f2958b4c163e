"""A READY that is assembled from shared parts equals the one that is built from scratch."""

import random
from collections import Counter
from collections.abc import AsyncIterator
from contextlib import suppress
from typing import Any

import msgspec
import pytest

from hearth.core.errors import ApiError
from hearth.core.operations import Principal
from hearth.net.compression import deflate
from hearth.net.gateway import ready, ready_parts
from hearth.net.gateway.connection import Gateway
from hearth.net.gateway.session import LazyPayload
from tests.support.integration.gateway import GatewayEnv, MemoryClient
from tests.support.integration.random_actions import GUILDS, PEOPLE, RandomActions
from tests.support.sizes import seeds

OWNER = Principal(kind="user", user_id=11)
SECRET = "s3cr3t-c0de"
LINK = f"chat.example/invite/{SECRET}"


class Pages:
    """Logs people in as the web client does, and compares each READY with the plain one."""

    def __init__(self, actions: RandomActions, monkeypatch: pytest.MonkeyPatch) -> None:
        self.actions, self.env = actions, actions.gateway_env
        self.caches: dict[int, dict[str, Any]] = {user_id: {} for user_id in PEOPLE}
        self.counts = Counter[str]()
        self._expected: dict[str, Any] = {}
        build_ready = ready.build_ready

        def build_both(*args: Any) -> list[LazyPayload]:
            events = build_ready(*args)
            events[0].pack()
            for aggregate in args[3]:
                aggregate.render_cache.clear()
                aggregate.clear_member_cache()
            self._expected = msgspec.json.decode(events[0].payload.d)
            return events

        monkeypatch.setattr(ready, "build_ready", build_both)

    async def log_in(self, user_id: int, gateway: Gateway | None = None, **fields: Any) -> bytes:
        """Check one login, and return its frames. Without `fields`, the page uses its cache."""
        cache = self.caches[user_id]
        client = MemoryClient(gateway or self.env.gateways[0], {"compress": "deflate-dictionary"})
        client.say((2, {"token": f"token{user_id}", **(fields or {"cached_parts": [*cache]})}))
        await self.env.settle()
        frames, d = bytes(client.pipe.written), dict(client.take())["READY"]
        client.goodbye(1000)
        assert ("guild_parts" in d) == (not fields)
        if not fields:
            self.caches[user_id] = {}
            for guild, parts in zip(d["guilds"], d.pop("guild_parts"), strict=True):
                for digest, part in parts.items():
                    self.counts["sent" if part else "cached"] += 1
                    self.caches[user_id][digest] = part or cache[digest]
                    guild.update(part or cache[digest])
        for guild in self._expected["guilds"]:
            guild["members"].sort(key=lambda member: int(member["user"]["id"]))
        assert d == self._expected
        return frames


@pytest.fixture
async def pages(monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Pages]:
    """Two processes with two random guilds."""
    env = await GatewayEnv.build(2)
    actions = RandomActions(env, random.Random(0))
    await actions.begin()
    yield Pages(actions, monkeypatch)
    await env.close()


async def change_something(actions: RandomActions) -> None:
    env, rng = actions.gateway_env, actions.rng
    name, guild_id = f"name {rng.random():.6f}", rng.choice(GUILDS)
    match rng.randrange(10):
        case 0:
            user = Principal(kind="user", user_id=rng.choice(PEOPLE))
            await env.call("update_my_user", user, {"global_name": name})
        case 1:
            await env.call("update_guild", OWNER, {"name": name}, guild_id=guild_id)
        case 2:
            await env.call("update_guild_role", OWNER, {}, guild_id=guild_id, role_id=guild_id)
        case _:
            await actions.act()


@pytest.mark.parametrize("seed", seeds(3, 100))
async def test_no_random_change_leaves_a_stale_part(
    pages: Pages, seed: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    rng = pages.actions.rng = random.Random(seed)
    monkeypatch.setattr(ready_parts, "MAX_CACHED_PARTS", 4 + seed % 2 * 30)
    for _ in range(80):
        with suppress(ApiError):
            await change_something(pages.actions)
        await pages.env.settle()
        gateway = rng.choice(pages.env.gateways)
        if rng.random() < 0.1:  # A guild can cross the limit for complete member lists.
            monkeypatch.setattr(ready, "LARGE_GUILD_THRESHOLD", rng.choice([5, 250]))
        if rng.random() < 0.05:
            gateway.runtime.evict_idle(lambda _: True)
        for user_id in rng.sample(PEOPLE, 2):
            fields = {"properties": {}} if rng.random() < 0.3 else {}
            await pages.log_in(user_id, gateway, **fields)
    assert min(pages.counts["sent"], pages.counts["cached"]) > 30


async def test_hashes_hold_in_another_process_which_compresses_nothing(pages: Pages) -> None:
    leader, follower = pages.env.gateways
    await pages.log_in(11, leader)
    await pages.log_in(11, follower)
    assert pages.counts == {"sent": 6, "cached": 6}
    parts = follower.runtime.aggregates[GUILDS[0]].part_cache.values()
    assert [part.segment for part in parts] == [None] * 3
    await pages.log_in(11, follower, properties={})


async def test_a_part_is_compressed_once_until_the_cache_expires(
    pages: Pages, monkeypatch: pytest.MonkeyPatch
) -> None:
    texts: list[bytes] = []
    monkeypatch.setattr(
        ready_parts, "deflate_segment", lambda t: texts.append(t) or deflate.deflate_segment(t)
    )
    for _ in range(2):
        await pages.log_in(11, properties={})
    assert len(texts) == 6
    await pages.env.call("create_message", OWNER, {"content": "hi"}, channel_id=GUILDS[0] + 20)
    await pages.log_in(11, properties={})
    assert [text[:10] for text in texts[6:]] == [b'"channels"']
    pages.env.runtime.evict_idle(lambda _: True)
    await pages.log_in(11, properties={})
    assert len(texts) == 11  # The members stay.


async def test_a_large_ready_is_compressed_in_a_step_of_its_own(
    pages: Pages, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.undo()
    monkeypatch.setattr(ready_parts, "MAX_SINGLE_STEP_BYTES", 0)
    prepare, results = ready_parts.SplicedPayload.prepare, list[bool]()

    def record(*args: Any) -> bool:
        results.append(prepare(*args))
        return results[-1]

    monkeypatch.setattr(ready_parts.SplicedPayload, "prepare", record)
    client = MemoryClient(pages.env.gateways[0], {"compress": "deflate-dictionary"})
    client.say((2, {"token": "token11", "cached_parts": []}))
    await pages.env.settle()
    assert len(dict(client.take())["READY"]["guild_parts"]) == len(GUILDS)
    assert results == [False, True]


@pytest.mark.parametrize("fields", [{}, {"properties": {}}])
async def test_secrets_bypass_the_compressor(pages: Pages, fields: dict[str, Any]) -> None:
    env, guild_id = pages.env, GUILDS[0]
    await env.call("update_guild", OWNER, {"description": LINK}, guild_id=guild_id)
    await env.call("update_channel", OWNER, {"topic": LINK}, channel_id=guild_id + 20)
    await env.call("update_my_guild_member", OWNER, {"nick": LINK}, guild_id=guild_id)
    env.gateways[0].hub.make_session_id = lambda: SECRET
    frames = await pages.log_in(11, **fields)
    # The compressor would replace a repetition by a reference. `sessions` repeats the session ID.
    assert frames.count(SECRET.encode()) == 5
    assert all(digest.encode() in frames for digest in pages.caches[11])


@pytest.mark.parametrize("value", [None, 5, "abc", [1], {"a": 1}])
async def test_invalid_hashes_get_the_usual_ready(pages: Pages, value: object) -> None:
    await pages.log_in(11, cached_parts=value)
