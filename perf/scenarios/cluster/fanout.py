"""Counts the workers that a large guild's messages reach, and measures what each one costs."""

import asyncio
import random
import secrets
import tempfile
import time
from collections.abc import Awaitable, Callable, Sequence
from contextlib import AsyncExitStack
from functools import partial
from pathlib import Path

import uvloop

from hearth.core.users.models import User
from hearth.net.cluster.bus.records import aggregate_topic
from hearth.store.broker.valkey import ValkeyBroker
from hearth.store.cache.url import parse_valkey_url
from perf.support.evening.dataset import random_text
from perf.support.evening.page import wait_for
from perf.support.harness import cpu_ns
from perf.support.registry import Result, Scale, scenario
from tests.support.cluster.nodes import shared_valkey
from tests.support.integration.bus import ClusterWorker, InProcessCluster, in_process_cluster
from tests.support.integration.digests import record_events, send_digest, set_focus
from tests.support.integration.followers import next_event
from tests.support.integration.gateway import (
    ANN,
    BOT,
    GUILD_ID,
    TEXT,
    GatewayEnv,
    MemoryClient,
    token_of,
)
from tests.support.services.valkey import address

USER_IDS = range(10_000, 15_000)
TOPIC = aggregate_topic(GUILD_ID)
VIEWERS = 4
MESSAGE_INTENTS = 1 | 1 << 9


async def _wait_for_delivery(cluster: InProcessCluster) -> None:
    await send_digest(cluster)
    last, workers = cluster.leader.network.bus.publisher.positions[TOPIC], cluster.workers
    await wait_for(lambda: all(w.client.position(TOPIC) == last for w in workers), "a delivery")
    await asyncio.gather(*(worker.client.subscriber.sync(()) for worker in workers))


async def _read_stream(workers: Sequence[ClusterWorker]) -> None:
    await asyncio.gather(*(worker.client.subscriber.sync([TOPIC]) for worker in workers))


async def _cost_us(
    cluster: InProcessCluster, posts: int, after_post: Callable[[], Awaitable[None]]
) -> tuple[float, float]:
    """Return the CPU per post and worker, here and in Valkey. It includes the leader's share."""
    rng, pid = random.Random(1), shared_valkey().process.pid
    own_ns, valkey_ns = time.process_time_ns(), cpu_ns(pid)
    for _ in range(posts):
        await cluster.leader.say(random_text(rng))
        await cluster.leader.network.bus.publisher.flush()
        await after_post()
    await _wait_for_delivery(cluster)
    divisor = 1000 * posts * len(cluster.workers)
    return (time.process_time_ns() - own_ns) / divisor, (cpu_ns(pid) - valkey_ns) / divisor


async def _count_reached(cluster: InProcessCluster, clients: Sequence[MemoryClient]) -> int:
    for client in clients[:VIEWERS]:
        await set_focus(client, channels=[TEXT])
    bot = MemoryClient(cluster.workers[VIEWERS].gateway)
    bot.say((2, {"token": f"token{BOT}", "properties": {}, "intents": MESSAGE_INTENTS}))
    await next_event(bot, "READY")
    arrived, author = [*map(record_events, cluster.workers)], cluster.workers[0]
    await author.call("trigger_typing_indicator", ANN, channel_id=TEXT)
    at = {"channel_id": TEXT, "message_id": await author.say(f"<@{clients[-1].session.user_id}>")}
    await author.call("add_my_message_reaction", ANN, emoji_name="🔥", **at)
    await author.call("update_message", ANN, {"content": "edited"}, **at)
    await _wait_for_delivery(cluster)
    for client in (*clients[:VIEWERS], bot, clients[-1]):
        await next_event(client, "MESSAGE_CREATE")
    return sum(map(bool, arrived))


async def _measure(cluster: InProcessCluster, workers: int, posts: int) -> list[Result]:
    clients = [await (await cluster.add_worker()).log_in(i) for i in USER_IDS[:workers]]
    # A keyword makes a worker receive every message, which its session then doesn't get.
    await asyncio.gather(*(set_focus(client, ("unspoken",)) for client in clients))
    costs = {"message": await _cost_us(cluster, posts, partial(asyncio.sleep, 0))}
    await asyncio.gather(*map(set_focus, clients))
    await cluster.leader.say("Workers pause at the first message that they don't need.")
    await _wait_for_delivery(cluster)
    costs["digest"] = await _cost_us(cluster, posts, partial(send_digest, cluster))
    costs["read"] = await _cost_us(cluster, posts // 10, partial(_read_stream, cluster.workers))
    reached, needed = await _count_reached(cluster, clients), VIEWERS + 2
    text = " / ".join(f"{own:.0f}" for own, _ in costs.values())
    valkey = {"valkey_us": [round(valkey, 1) for _, valkey in costs.values()]}
    return [
        Result("scaleout.fanout", str(reached), str(needed), reached == needed),
        Result("scaleout.fanout.cost", text, "", None, valkey),
    ]


@scenario("scaleout.fanout", "scaleout.fanout.cost", rounds=1)
def large_guild_fanout(scale: Scale) -> list[Result]:
    """Run a guild's leader and its workers in this process, on a real Valkey."""
    options, workers = parse_valkey_url(address(shared_valkey().port)), scale.of(100, 10)

    async def run() -> list[Result]:
        async with AsyncExitStack() as stack:
            env, broker = await GatewayEnv.build(), ValkeyBroker(options, secrets.token_bytes(32))
            stack.push_async_callback(env.close)
            stack.push_async_callback(broker.close)
            await env.create_user(ANN)
            await env.create_user(BOT, bot=True)
            users = [User(id=i, username=f"user{i}") for i in USER_IDS]
            await env.runtime.write([*users, *map(token_of, USER_IDS[:workers])])
            await env.guild(GUILD_ID, ANN, [BOT, *USER_IDS])
            folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
            cluster = await stack.enter_async_context(in_process_cluster(env, folder, broker))
            return await _measure(cluster, workers, scale.of(200, 20))

    return uvloop.run(run())
