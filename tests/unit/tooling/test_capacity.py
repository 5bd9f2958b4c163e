"""The manual's ten-million example follows from the recorded costs."""

import pytest

from perf.scenarios.cluster.evening import fit
from perf.support import capacity, report
from perf.support.metrics import METRICS

COSTS = {
    "scaleout.crowd": "6 / 12 / 1 / 2 / 3",
    "scaleout.crowd.quiet": "2 / 6 / 0 / 0 / 0",
    "scaleout.crowd.memory": "10 / 100",
    "scaleout.unshared": "0 / 0 / 0",
    "scaleout.member": "0 / 0",
    "scaleout.presence.memory": "0 / 0",
    "scaleout.fanout.cost": "0 / 0 / 0",
    "scaleout.change": "0 / 0 / 0",
    "scaleout.mark": "0 / 0",
}


def results(**changed):
    costs = dict.fromkeys(capacity.INPUTS, "0 (0 to 1); note") | COSTS | changed
    detail = {"valkey_us": [0, 0, 0], "fixed": [0, 0]}
    return {k: {"result": v, "detail": detail} for k, v in costs.items()}


def test_the_scarcer_of_cores_and_memory_sets_the_number_of_servers():
    estimate = capacity.Estimate(results())
    assert (estimate.leaders, estimate.workers, estimate.cassandra_cores) == (100, 200, 30)
    assert (estimate.leader_gb, estimate.worker_gb, estimate.servers) == (100, 1000, 58)
    assert capacity.Estimate(results(**{"scaleout.crowd.memory": "0 / 0"})).servers == 25


def test_reconnects_heartbeats_and_memory_remain_if_nobody_chats():
    silent = capacity.Estimate(results(), activity=0)
    assert silent.leader_cores == pytest.approx(20)
    assert sum(silent.worker_cores().values()) == pytest.approx(60)
    assert (silent.marks_per_s, silent.servers) == (0, 58)


def test_only_the_copies_beyond_those_on_three_nodes_are_added():
    costs = {"scaleout.unshared": "100 / 0 / 0", "scaleout.member": "24 / 300"}
    estimate = capacity.Estimate(results(**costs, **{"scaleout.presence.memory": "9 / 20"}))
    replicas = capacity.replicas_per_person(200) - capacity.replicas_per_person(3)
    accounts = capacity.accounts_per_person(100) - capacity.accounts_per_person(3)
    assert estimate.worker_gb == pytest.approx(10 * (100 + 10 * replicas))
    assert estimate.leader_gb == pytest.approx(10 * (10 + 0.3 * accounts + 11))
    assert capacity.replicas_per_person(10**6) == pytest.approx(10, rel=0.01)
    assert capacity.accounts_per_person(10**6) == pytest.approx(capacity.MEMBERSHIPS, rel=0.01)


@pytest.mark.parametrize(("third", "error", "is_met"), [(90, "+0", True), (70, "+29", False)])
def test_a_fixed_cost_is_no_persons_and_a_third_size_checks_the_slope(third, error, is_met):
    sizes = {1000: [50, 50], 2000: [70, 70], 3000: [third, third]}
    _, busy, _, check = fit(dict.fromkeys(("memory", "busy", "quiet"), sizes))
    assert (busy.result, busy.detail["fixed"]) == ("20.0 / 20.0", [10, 10])
    assert (check.result, check.met) == (" / ".join([error] * 3), is_met)


def test_a_failed_servers_people_return_on_the_spare_cores_of_the_others():
    estimate = capacity.Estimate(results(**{"scaleout.login": "2.9", "outage.kill": "4"}))
    assert estimate.return_cpu_s == pytest.approx(500)
    assert estimate.visible_return_s == pytest.approx(4 + 500 / (57 * 12 - 180))
    assert estimate.hidden_return_s == pytest.approx(estimate.visible_return_s + 2.5 * 15)


def test_every_input_is_a_figure_that_changes_the_page():
    marker = "<!-- figure capacity --><!-- /figure -->"
    for key in capacity.INPUTS:
        assert key in METRICS
        parts = COSTS.get(key, "0").split(" / ")
        higher = results(**{key: " / ".join(f"{500 + 100 * i}" for i, _ in enumerate(parts))})
        assert report.fill_figures(marker, higher) != report.fill_figures(marker, results()), key
        del higher[key]
        assert f"aren't measured: {key}." in capacity.render(higher)


def test_fan_out_grows_with_the_workers_that_it_needs():
    assert capacity.workers_reached(500, 600) == pytest.approx(339, abs=1)
    alone = capacity.traffic(1)
    assert (alone.events, alone.digests) == pytest.approx((0.2 * 2.5 / 60, 0))
    estimate = capacity.Estimate(results(**{"scaleout.fanout.cost": "100 / 100 / 100"}))
    load = sum(estimate.worker_cores().values()) / estimate.workers
    assert load == pytest.approx(capacity.UTILIZATION, abs=0.01)
