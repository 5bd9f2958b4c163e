"""Counts the sessions that must log in again when Valkey loses its data under traffic."""

import asyncio
import tempfile
from collections.abc import Callable, Sequence
from contextlib import AsyncExitStack, ExitStack
from itertools import cycle
from pathlib import Path

from perf.scenarios.cluster.failover import error_with_logs
from perf.support.harness import progress
from perf.support.registry import Result, Scale, scenario
from tests.support.cluster.nodes import Node
from tests.support.cluster.outages import three_nodes
from tests.support.cluster.resumes import Listener
from tests.support.harness import Client, wait_until
from tests.support.integration.guilds import GuildEnv
from tests.support.services.s3 import S3Server
from tests.support.services.valkey import Valkey, address

GOAL_PERCENT = 1

POSTS_PER_FAULT = 40

TIMEOUT_S = 120


async def _send(user: Client, path: str, body: dict[str, object]) -> dict[str, str]:
    while (response := await user.post(path, body)).status == 503:  # noqa: ASYNC110
        await asyncio.sleep(0.1)
    assert response.status < 300, response.body
    return response.body


async def _ended_percent(
    nodes: Sequence[Node], faults: Sequence[Callable[[], object]], user_count: int
) -> float:
    env = await asyncio.to_thread(GuildEnv, nodes[0])
    users = await asyncio.to_thread(lambda: [env.member("cat") for _ in range(user_count)])
    posted: list[str] = []
    acked: dict[str, list[str]] = {user.token: [] for user in users}
    listeners: list[Listener] = []
    stop = asyncio.Event()

    async def post() -> None:
        path, readers = f"/channels/{env.channel}/messages", cycle(users)
        while not stop.is_set():
            text, reader = str(len(posted)), next(readers)
            body: dict[str, object] = {"content": text, "nonce": text, "enforce_nonce": True}
            message_id = (await _send(env.ann, path, body))["id"]
            await _send(reader, f"{path}/{message_id}/ack", {})
            posted.append(text)
            acked[reader.token].append(message_id)

    def has_ended(listener: Listener) -> bool:
        return listener.texts() is None or listener.gateway.socket.closed

    def is_settled(listener: Listener) -> bool:
        acks = [d["message_id"] for _, t, d in listener.gateway.dispatches if t == "MESSAGE_ACK"]
        return has_ended(listener) or (listener.texts(), acks) == (posted, acked[listener.token])

    async with AsyncExitStack() as stack, asyncio.timeout(TIMEOUT_S):
        stack.push_async_callback(env.ann.close)
        for user in users:
            stack.push_async_callback(user.close)
            for node in nodes:
                gateway = await Client(node, user.id, user.token, name=user.name).connect()
                stack.push_async_callback(gateway.close)
                listeners.append(Listener(user.token, gateway))
        async with asyncio.TaskGroup() as group:
            group.create_task(post())
            for fault in faults:
                await asyncio.to_thread(fault)
                goal = len(posted) + POSTS_PER_FAULT
                await wait_until(lambda goal=goal: len(posted) >= goal)
                live = [each for each in listeners if not has_ended(each)]
                progress(f"  {len(posted)} posts, {len(live)} sessions")
                for listener in live:
                    await listener.gateway.send(1, None)
            stop.set()
        await wait_until(lambda: all(map(is_settled, listeners)))  # A gap makes this time out.
        return 100 * sum(map(has_ended, listeners)) / len(listeners)


@scenario("scaleout.valkey_failover", rounds=1)
def valkey_failover(scale: Scale) -> list[Result]:
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        s3 = S3Server(folder)
        stack.callback(s3.kill)
        primary = stack.enter_context(Valkey(folder))
        replica = stack.enter_context(primary.replica())

        def promote() -> None:
            replica.ask("REPLICAOF", "NO", "ONE")

        faults = (
            promote,  # The nodes stay with the old primary, so the new one falls behind.
            primary.kill,
            lambda: (replica.kill(), replica.start(), promote()),
            lambda: replica.ask("FLUSHALL"),
        )
        counters = address(primary.port, replica.port)
        try:
            with three_nodes(folder, s3, HEARTH_STORAGE_COUNTERS=counters) as nodes:
                percent = asyncio.run(_ended_percent(nodes, faults, scale.of(40, 2)))
        except (AssertionError, ExceptionGroup, OSError) as error:
            raise error_with_logs(folder, error) from error
    key = "scaleout.valkey_failover"
    return [Result(key, f"{percent:.1f}", f"< {GOAL_PERCENT}", percent < GOAL_PERCENT)]
