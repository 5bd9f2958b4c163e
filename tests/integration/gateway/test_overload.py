"""Load shedding. The tests supply the samples, so that nothing depends on the machine's speed."""

import asyncio
from itertools import count

import pytest

from hearth.core.errors import ApiError
from hearth.core.operations import OPERATIONS, Principal
from hearth.core.serialization import decode
from hearth.net.gateway import pump
from hearth.net.gateway.protocol import HEARTBEAT_ACK, HEARTBEAT_TIMEOUT_S
from hearth.net.gateway.websocket.codec import Payload
from hearth.net.gateway.websocket.connection import MAX_READ_AHEAD
from hearth.net.rest.responses import error_response, parse_headers
from hearth.runtime import overload
from hearth.runtime.dispatch import RequestContent, dispatch_request
from hearth.runtime.overload import RECOVERY_SAMPLES, WINDOW_SAMPLES, LoadShedder
from tests.support.harness import WAIT_TIMEOUT_S, wait_until
from tests.support.integration.gateway import (
    ANN,
    BOB,
    TEXT,
    CallBarrier,
    advance_time,
    received_statuses,
)
from tests.support.integration.gossip_workers import GossipWorkers, worker_runtime

TYPING, POST = "trigger_typing_indicator", "create_message"


@pytest.fixture(autouse=True)
def no_allowance(monkeypatch):
    monkeypatch.setattr(overload, "MAX_ALLOWANCE", 0)


def fall_behind(shedder):
    for _ in range(WINDOW_SAMPLES):
        shedder.record(1.0)


def recover(shedder):
    for _ in range(WINDOW_SAMPLES + RECOVERY_SAMPLES):
        shedder.record(0.0)


async def request(runtime, name, number=0, body_sent=None):
    """Make Bob's HTTP request, and return its error, if any."""
    operation = OPERATIONS[name]

    async def read(check):
        if body_sent:
            await body_sent.wait()
        return RequestContent(
            body=operation.body and decode(operation.body, b'{"content":"%d"}' % number)
        )

    caller = Principal(kind="user", user_id=BOB)
    try:
        async with asyncio.timeout(WAIT_TIMEOUT_S):
            await dispatch_request(runtime, operation, caller, {"channel_id": TEXT}, read=read)
    except ApiError as error:
        return error
    return None


@pytest.fixture(params=["process", "workers", "cluster"])
async def clients(request, gateway_env):
    """Connect Ann and Bob to the process that takes requests."""
    if request.param == "workers":
        GossipWorkers(gateway_env).add(is_partial=False)
    elif request.param == "cluster":
        GossipWorkers(gateway_env).add()
    ann, bob = [await gateway_env.connect(f"token{id}", gateway=-1) for id in (ANN, BOB)]
    ann.take()
    return ann, bob


@pytest.mark.parametrize("where", [0, -1], ids=["leader", "entry"])
async def test_typing_goes_first_and_accepted_messages_arrive(
    gateway_env, clients, where, monkeypatch
):
    monkeypatch.setattr(overload, "MAX_QUEUED", 20)
    ann, bob = clients
    entry, shedder = bob.gateway.runtime, gateway_env.gateways[where].runtime.shedder
    fall_behind(shedder)
    assert [await request(entry, name) for name in (TYPING, POST)] == [None, None]
    await gateway_env.settle()
    assert ann.names() == ["MESSAGE_CREATE"]

    errors = await asyncio.gather(*(request(entry, POST, number) for number in range(40)))
    await gateway_env.settle()
    assert [error is None for error in errors] == [True] * 20 + [False] * 20
    assert sorted(int(message["content"]) for _, message in ann.take()) == [*range(20)]
    assert shedder.shed == {"typing": 1, "presence": 0, "request": 20}
    response = error_response(errors[-1], 0.0)
    headers = parse_headers(response.header_lines)
    assert (response.status, headers["X-RateLimit-Scope"]) == (429, "shared")
    assert "Via" in headers
    assert 1 <= errors[-1].body["retry_after"] <= int(headers["Retry-After"])

    recover(shedder)
    await request(entry, TYPING)
    await gateway_env.settle()
    assert (ann.names(), shedder.running) == (["TYPING_START"], 0)


@pytest.mark.parametrize("end", ["recovery", "more overload", "shutdown"])
async def test_presences_are_coalesced_and_converge(gateway_env, clients, end):
    ann, bob = clients
    shedder = bob.gateway.runtime.shedder
    fall_behind(shedder)
    bob.say(*((3, {"status": status}) for status in ("idle", "online", "idle")))
    await gateway_env.settle()
    assert received_statuses(ann, BOB) == []
    if end == "shutdown":
        bob.gateway.flush_presences()
    else:
        (recover if end == "recovery" else fall_behind)(shedder)
    await gateway_env.settle()
    assert received_statuses(ann, BOB) == ["idle"]


@pytest.mark.parametrize("status", ["invisible", "dnd", None])
async def test_hiding_and_leaving_overtake_a_delayed_presence(gateway_env, clients, status):
    ann, bob = clients
    fall_behind(bob.gateway.runtime.shedder)
    bob.say((3, {"status": "idle"}))
    await gateway_env.settle()
    if status:
        bob.say((3, {"status": status}))
    else:
        bob.goodbye(1000)
    await gateway_env.settle()
    assert received_statuses(ann, BOB) == ["dnd" if status == "dnd" else "offline"]
    recover(bob.gateway.runtime.shedder)
    await gateway_env.settle()
    assert received_statuses(ann, BOB) == []


async def test_calls_at_a_stalled_leader_are_bounded(gateway_env, monkeypatch):
    monkeypatch.setattr(overload, "MAX_RUNNING", 2)
    worker = worker_runtime(gateway_env.runtime)
    worker.placement.responding.clear()
    calls = asyncio.gather(request(worker, POST), request(worker, POST))
    await asyncio.sleep(0)
    assert (await request(worker, POST)).error.status == 429
    worker.placement.responding.set()
    assert [*await calls, await request(worker, POST)] == [None] * 3


async def test_a_stalled_leader_leaves_room_for_the_others(gateway_env, monkeypatch):
    monkeypatch.setattr(overload, "MAX_RUNNING", 4)
    worker = worker_runtime(gateway_env.runtime)
    placement, calls = worker.placement, []
    placement.leaders = lambda: [placement] * 2
    placement.responding.clear()
    for leader in ["stalled"] * 4 + ["healthy"]:
        placement.leader_key = lambda _, leader=leader: leader
        calls.append(asyncio.create_task(request(worker, POST)))
        await wait_until(
            lambda: len(placement.responding._waiters) == sum(not call.done() for call in calls)
        )
    placement.responding.set()
    statuses = [error and error.error.status for error in await asyncio.gather(*calls)]
    assert statuses == [None, None, 429, 429, None]
    assert not worker.shedder.forwarded


async def test_the_steps_of_a_running_operation_are_never_refused(gateway_env):
    gateway_env.runtimes.append(worker := worker_runtime(gateway_env.runtime))
    gateway_env.runtime.shedder.running = overload.MAX_RUNNING
    assert (await request(worker, POST)).error.status == 429
    assert await gateway_env.call(POST, BOB, {"content": "step"}, channel_id=TEXT)


async def test_a_slow_upload_blocks_nobody(gateway_env, monkeypatch):
    monkeypatch.setattr(overload, "MAX_RUNNING", 1)
    runtime, body_sent = gateway_env.runtime, asyncio.Event()
    upload = asyncio.create_task(request(runtime, POST, body_sent=body_sent))
    await wait_until(lambda: body_sent._waiters)
    assert await request(runtime, POST) is None
    body_sent.set()
    assert await upload is None


@pytest.mark.parametrize("is_overloaded", [False, True])
async def test_large_backlogs_share_a_step_under_overload(gateway_env, is_overloaded, monkeypatch):
    monkeypatch.setattr(pump, "CATCH_UP_S", float("inf"))
    sessions = [(await gateway_env.connect(f"token{id}")).session for id in (ANN, BOB)]
    if is_overloaded:
        fall_behind(gateway_env.runtime.shedder)
    for session in sessions * 2 * pump.LARGE_BACKLOG:
        gateway_env.gateway.hub.pump.send(session, Payload.from_json("LARGE", b"1" * 1000))
    await asyncio.sleep(0)
    assert [not session.unsent for session in sessions] == [True, is_overloaded]


async def test_overload_extends_the_heartbeat_timeout(gateway_env):
    bob = await gateway_env.connect("token12")
    fall_behind(gateway_env.runtime.shedder)
    advance_time(gateway_env, 1.5 * HEARTBEAT_TIMEOUT_S)
    assert not bob.pipe.closing
    advance_time(gateway_env, HEARTBEAT_TIMEOUT_S)
    assert bob.pipe.closing


async def test_heartbeats_overtake_a_slow_login(gateway_env):
    barrier = CallBarrier(gateway_env, "ready_data")
    bob = await gateway_env.connect("token12", settle=False)
    await asyncio.wait_for(barrier.reached.wait(), WAIT_TIMEOUT_S)
    advance_time(gateway_env, 5)
    was_reading = bob.pipe.reading
    bob.say((1, None), *[(3, {"status": "online"})] * MAX_READ_AHEAD)
    advance_time(gateway_env, 5)
    barrier.open()
    assert (was_reading, bob.pipe.reading) == (True, False)
    assert HEARTBEAT_ACK in bob.ops()


def test_a_trickle_of_typing_is_never_shed(monkeypatch):
    monkeypatch.setattr(overload, "MAX_ALLOWANCE", 2)
    shedder = LoadShedder()
    for _ in range(2):
        fall_behind(shedder)
        assert [shedder.try_shed("typing") for _ in range(3)] == [False, False, True]


def test_isolated_stalls_are_no_overload():
    shedder = LoadShedder()
    for delay_s in [60.0, 0.0, 0.0] * 10:
        shedder.record(delay_s)
        assert not shedder.is_overloaded


@pytest.mark.parametrize(
    ("probe_cpu_s", "delivery_steps", "running", "expected"),
    [(0.004, 0, 0, False), (0.4, 0, 0, True), (0.004, 1000, 0, True), (0, 0, 256, True)],
)
async def test_the_monitor_notices_each_backlog(
    probe_cpu_s, delivery_steps, running, expected, monkeypatch
):
    monkeypatch.setattr(overload, "SAMPLE_INTERVAL_S", 0)
    monkeypatch.setattr(overload, "thread_time", count(0, probe_cpu_s).__next__)
    shedder = LoadShedder()
    shedder.running = running
    monitor = asyncio.create_task(shedder.monitor(lambda: delivery_steps))
    for _ in range(100):
        await asyncio.sleep(0)
    monitor.cancel()
    assert shedder.is_overloaded == expected
