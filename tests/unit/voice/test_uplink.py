"""Finding the upload limit: seeded properties of a modeled machine behind one router."""

import math
import random

import pytest

from hearth.sfu.uplink.paths import PathMonitor
from tests.support.sfu.uplink_model import Machine
from tests.support.sizes import seeds

FAST = 10e9
pytestmark = pytest.mark.parametrize("seed", seeds(2, 100))


def home_machine(seed: int, max_queue_s: float = 0.3) -> Machine:
    return Machine(seed, random.Random(seed).choice((5e6, 10e6, 20e6, 40e6)), max_queue_s)


@pytest.mark.parametrize("max_queue_s", [0.3, 0.02])
def test_the_limit_follows_the_uplink_down_and_up(seed: int, max_queue_s: float) -> None:
    machine = home_machine(seed, max_queue_s)
    process = machine.add_process(machine.random.randint(2, 12))
    machine.run(2)
    process.demand = 4 * machine.capacity
    for factor, seconds in ((1, 15), (0.5, 30), (2, 25)):
        machine.capacity *= factor
        assert machine.run(seconds) < 0.03
        assert 0.6 < machine.limit / machine.capacity < 1.5


def test_a_link_that_drops_without_queuing_is_found_by_its_loss(seed: int) -> None:
    machine = home_machine(seed, max_queue_s=0.002)
    machine.add_process(4).demand = 4 * machine.capacity
    machine.run(8)
    assert 0.6 < machine.limit / machine.capacity < 1.3


@pytest.mark.parametrize(("capacity", "is_running"), [(3e6, False), (20e6, False), (20e6, True)])
def test_a_download_yields_to_a_call_without_video(
    seed: int, capacity: float, is_running: bool
) -> None:
    machine = Machine(seed, capacity)
    machine.download_bitrate = 1e9 * is_running
    machine.add_process(2)
    machine.run(3)
    machine.download_bitrate = 1e9
    machine.downloaded_bits = 0
    assert machine.run(20) < 0.03
    assert machine.downloaded_bits > 0.7 * 20 * machine.capacity
    machine.processes[0].callers.clear()
    machine.run(1.1)
    assert machine.shared.transfer_bitrate(machine.now) == math.inf


def test_processes_and_downloads_share_one_limit(seed: int) -> None:
    machine = home_machine(seed)
    first, second = machine.add_process(1), machine.add_process(1)
    machine.run(2)
    first.demand = second.demand = machine.download_bitrate = 2 * machine.capacity
    assert machine.run(15) < 0.05, "everything starts at once, above a small uplink's capacity"
    for bits in (first.sent_bits, second.sent_bits, machine.downloaded_bits):
        assert bits > 0.2 * 15 * machine.capacity
    machine.add_caller(second)
    first.callers.clear()  # The process that estimates has crashed.
    first.demand = 0
    machine.run(3)
    machine.capacity /= 2
    assert machine.run(20) < 0.03
    assert machine.limit < 1.5 * machine.capacity


def test_a_fast_server_is_not_slowed_by_any_number_of_bad_links(seed: int) -> None:
    machine = Machine(seed, FAST)
    process = machine.add_process(machine.random.randint(2, 30))
    machine.run(3)
    for caller in process.callers[1:]:
        period_s = machine.random.choice((0.5, 2, 1000))
        delay_s = machine.random.choice((0.03, 0.3, math.inf))
        caller.extra_s = lambda now, p=period_s, d=delay_s: d if now % p < p / 2 else 0.0
        caller.loss = 0.5
    process.demand, machine.download_bitrate = 80e6, 500e6
    machine.run(3)
    machine.downloaded_bits = 0
    machine.run(10)
    assert machine.lowest_limit == math.inf
    assert process.sent_bits > 0.95 * 13 * process.demand
    assert machine.downloaded_bits > 0.97 * 10 * machine.download_bitrate


@pytest.mark.parametrize(
    "hosts",
    [
        ["198.51.100.7", "198.51.100.7", "::ffff:198.51.100.7"],
        ["2001:db8:0:1::1", "2001:db8:0:2::1", "2001:db8:0:3::1"],
    ],
)
def test_one_network_cannot_lower_the_limit(seed: int, hosts: list[str]) -> None:
    machine = Machine(seed, FAST)
    process = machine.add_process(0)
    callers = [machine.add_caller(process, host) for host in hosts]
    neighbor = machine.add_caller(process, "192.168.1.5", 0.002)
    machine.run(2)
    for caller in (*callers, neighbor):
        caller.extra_s, caller.loss = lambda now: 0.2 * (now % 1 < 0.6), 0.5
    process.demand = 80e6
    machine.run(5)
    assert machine.lowest_limit == machine.shared.transfer_bitrate(machine.now) == math.inf


@pytest.mark.parametrize("host", ["192.168.1.5", "198.51.100.1"])
def test_a_caller_on_the_lan_does_not_hide_a_full_uplink(seed: int, host: str) -> None:
    machine = home_machine(seed)
    process = machine.add_process(2)
    process.control.own_hosts = ["198.51.100.1"]
    neighbor = machine.add_caller(process, host, 0.002)
    through_vpn = machine.add_caller(process, "10.8.0.2", 0.04)
    machine.run(2)
    assert neighbor in process.lan_peers
    assert through_vpn not in process.lan_peers
    process.demand = 4 * machine.capacity
    assert machine.run(15) < 0.03


@pytest.mark.parametrize(
    ("trouble", "seconds"),
    [
        ({"foreign_delay_s": 0.2}, 0.3),
        ({"foreign_delay_s": math.inf}, 3),
        ({"foreign_delay_s": 0.04}, 15),
        ({"foreign_delay_s": 0.03, "lag_s": 0.03}, 15),
        ({"foreign_loss": 0.08}, 15),
    ],
)
def test_trouble_that_our_traffic_did_not_cause_leaves_no_limit(
    seed: int, trouble: dict[str, float], seconds: float
) -> None:
    machine = Machine(seed, FAST)
    process = machine.add_process(5)
    process.demand = 20e6
    machine.run(4)
    vars(machine).update(trouble)
    machine.run(seconds)
    assert machine.limit == math.inf
    vars(machine).update(dict.fromkeys(trouble, 0.0))
    machine.run(2)
    process.sent_bits = 0
    machine.run(2)
    assert machine.limit == math.inf
    assert process.sent_bits > 0.99 * 2 * process.demand


def test_the_number_of_pings_does_not_grow_with_the_callers(seed: int) -> None:
    machine = Machine(seed, FAST)
    process = machine.add_process(300)
    process.demand = 20e6
    machine.run(2)
    assert 0 < sum(caller.pings for caller in process.callers) <= 2 * 60


@pytest.mark.parametrize(("viewers", "listeners"), [(2, 0), (3, 10)])
def test_wifi_loss_on_every_viewers_link_does_not_slow_a_fast_server(
    seed: int, viewers: int, listeners: int
) -> None:
    machine = Machine(seed, FAST)
    process = machine.add_process(viewers)
    machine.add_process(listeners)
    process.demand = 12e6
    for _ in range(40):
        for caller in process.callers:
            caller.loss = machine.random.uniform(0.02, 0.12)
        machine.run(1)
    assert process.sent_bits > 0.95 * 40 * process.demand


def test_mild_loss_sets_a_limit_only_if_sending_less_ends_it(seed: int) -> None:
    full, fast = Machine(seed, 5e6, max_queue_s=0.002), Machine(seed, FAST)
    fast.foreign_loss = 0.08
    for machine in (full, fast):
        machine.add_process(2).demand = 5.5e6
        machine.run(17)
    fast.foreign_loss = 0.0  # A break by chance.
    fast.run(3)
    fast.foreign_loss = 0.05
    fast.run(3)
    assert full.limit < full.capacity
    assert fast.limit == math.inf


def test_two_bad_links_leave_downloads_a_share_of_the_proven_rate(seed: int) -> None:
    machine = Machine(seed, FAST)
    process = machine.add_process(2)
    machine.download_bitrate = 500e6
    machine.run(7)
    for caller in process.callers:
        caller.extra_s = lambda now: 0.08 * (now % 1 < 0.4)
    machine.run(15)
    machine.downloaded_bits = 0
    machine.run(5)
    assert machine.downloaded_bits > 0.01 * 5 * machine.download_bitrate


def test_the_proven_rate_does_not_keep_a_collapsed_uplink_full(seed: int) -> None:
    machine = Machine(seed, 100e6)
    machine.add_process(3).demand = 12e6
    machine.download_bitrate = 1e9
    machine.run(10)
    machine.capacity /= 5
    machine.run(5)
    assert machine.run(10) < 0.03


def test_a_fast_server_regains_its_pace_after_a_hiccup(seed: int) -> None:
    machine = Machine(seed, FAST)
    machine.add_process(5).demand = 2e6
    machine.download_bitrate = 500e6
    machine.run(6)
    machine.download_bitrate = 0
    machine.run(2)
    machine.foreign_delay_s = 0.05
    machine.run(0.3)
    machine.foreign_delay_s = 0
    machine.run(4)
    assert machine.shared.transfer_bitrate(machine.now) > 400e6


@pytest.mark.parametrize("remaining", [{}, {2: False}])
def test_the_steadiest_network_is_replaced_after_it_rejoins(
    seed: int, remaining: dict[int, bool]
) -> None:
    monitor, both = PathMonitor(random.Random(seed)), {1: False, 2: False}
    monitor.set_networks(both, {})
    monitor.on_pong(1, dict(monitor.start_round(0))[1], 0.02)
    monitor.set_networks(remaining, {})
    monitor.set_networks(both, {})
    monitor.on_pong(2, dict(monitor.start_round(1))[2], 1.02)
    assert [network for network, _ in monitor.start_round(2)] == [2, 1]
