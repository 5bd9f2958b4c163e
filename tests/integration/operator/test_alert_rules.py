"""Prometheus's own evaluator fires each shipped alert on its fault, and none without one."""

import json
import re
import subprocess
from pathlib import Path
from typing import Any

from hearth.core.cluster.partitions import PARTITIONS
from tests.support.monitoring import RULES_FILE, read_dashboard_targets, read_rules
from tests.support.requirements import CACHE, require_program

Series = dict[str, str]
"""Values for each minute, in promtool's notation. The key is a metric with further labels."""

OK_REQUESTS = 'hearth_requests_total,operation="create_message",status="200"'
FAILED_REQUESTS = 'hearth_requests_total,operation="create_message",status="503"'
ROUND_TRIP = 'hearth_cluster_engine_round_trip_seconds,engine="valkey"'

SERVER: Series = {
    "up": "1x30",
    "hearth_ready": "1x30",
    'hearth_storage_away,data="metadata"': "0x30",
    OK_REQUESTS: "0+100x30",
    FAILED_REQUESTS: "0+1x30",
    'hearth_requests_total,operation="other",status="503"': "0+100x30",
    "hearth_alerts": "0x30",
    "hearth_worker_crashes_total": "2x30",
    "hearth_outbox_age_seconds": "600x30",
    "hearth_overloaded": "0x30",
    "hearth_loop_lag_seconds": "0.01x26 2 2 2 2",
}
NODE: Series = SERVER | {
    "hearth_counters_away": "0x30",
    "hearth_cluster_partitions": f"{PARTITIONS // 2}x30",
    "hearth_cluster_linked": "1x30",
    "hearth_cluster_broken_links": "0x30",
    "hearth_cluster_mtu_links": "0x30",
    'hearth_cluster_node_fault,cause="clock"': "0x30",
    "hearth_cluster_clock_offset_seconds": "2x30",
    ROUND_TRIP: "0.01x30",
    "hearth_cluster_stepped_down": "0x30",
    "hearth_cluster_leader_cpu_seconds_total": "0+45x30",
    "hearth_cluster_lag_seconds": "0.5x30",
}
PEER: Series = NODE | {"hearth_cluster_partitions": f"{PARTITIONS - PARTITIONS // 2}x30"}
SOLE_LEADER: Series = NODE | {"hearth_cluster_partitions": f"{PARTITIONS}x30"}

CASES: list[tuple[str | None, list[Series]]] = [
    (None, [SERVER]),
    (None, [NODE, PEER]),
    (None, [SERVER | {"up": "1x29 0", "hearth_ready": "1x29 0"}]),
    (None, [SOLE_LEADER, {"up": "1x26 0 0 0 0"}]),  # A rolling restart.
    (None, [SOLE_LEADER, {"up": "1x30", ROUND_TRIP: "0.06x30"}]),  # A far voice node.
    ("HearthDown", []),
    ("HearthDown", [{"up": "0x30"}, {"up": "0x30"}]),
    ("HearthNotReady", [SERVER | {"hearth_ready": "1x28 0 0"}]),
    ("HearthStorageUnreachable", [SERVER | {'hearth_storage_away,data="metadata"': "1x30"}]),
    ("HearthValkeyUnreachable", [NODE | {"hearth_counters_away": "2x30"}, PEER]),
    ("HearthServerErrors", [SERVER | {FAILED_REQUESTS: "0+6x30"}]),
    ("HearthOperatorAlert", [SERVER | {"hearth_alerts": "1x30"}]),
    ("HearthWorkerCrashed", [SERVER | {"hearth_worker_crashes_total": "2x25 3x5"}]),
    ("HearthOutboxStuck", [SERVER | {"hearth_outbox_age_seconds": "601x30"}]),
    ("HearthOverloaded", [SERVER | {"hearth_overloaded": "1x30"}]),
    ("HearthOverloaded", [SERVER | {"hearth_loop_lag_seconds": "0.2x30"}]),
    ("HearthPartitionsWithoutLeader", [NODE, NODE]),
    ("HearthPartitionsWithoutLeader", [NODE | {"hearth_cluster_partitions": "_x30"}]),
    ("HearthNodeDown", [SOLE_LEADER, {"up": "0x30"}]),
    ("HearthNodeUnlinked", [NODE | {"hearth_cluster_linked": "0x30"}, PEER]),
    ("HearthBrokenLink", [NODE | {"hearth_cluster_broken_links": "1x30"}, PEER]),
    ("HearthLargePacketsLost", [NODE | {"hearth_cluster_mtu_links": "1x30"}, PEER]),
    ("HearthNodeUnfit", [NODE | {'hearth_cluster_node_fault,cause="clock"': "1x30"}, PEER]),
    ("HearthClockSkew", [NODE | {"hearth_cluster_clock_offset_seconds": "-3x30"}, PEER]),
    ("HearthEngineFar", [NODE | {ROUND_TRIP: "0.02x30"}, PEER]),
    ("HearthNodeSteppedDown", [NODE | {"hearth_cluster_stepped_down": "1x30"}, PEER]),
    ("HearthLeaderBusy", [NODE | {"hearth_cluster_leader_cpu_seconds_total": "0+50x30"}, PEER]),
    ("HearthLeaderSlow", [NODE | {"hearth_cluster_lag_seconds": "0.6x30"}, PEER]),
]
"""The only alert that fires in minute 30, and the series of each instance."""


def promtool(*arguments: str | Path) -> None:
    command = require_program("promtool", CACHE / "promtool/usr/bin"), *arguments
    done = subprocess.run(command, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr


def build_test(number: int, alert: str | None, instances: list[Series]) -> dict[str, Any]:
    series = [{"series": 'up{job="other",instance="0"}', "values": "0x30"}]
    for index, instance in enumerate(instances):
        for key, values in instance.items():
            name, comma, labels = key.partition(",")
            selector = f'{name}{{job="hearth",instance="{index}"{comma}{labels}}}'
            series.append({"series": selector, "values": values})
    expected = [{"labels": f'{{alertname="{alert}"}}', "value": 1}] if alert else []
    firing = 'group by (alertname) (ALERTS{alertstate="firing"})'
    return {
        "name": f"case {number}",
        "interval": "1m",
        "input_series": series,
        "promql_expr_test": [{"expr": firing, "eval_time": "30m", "exp_samples": expected}],
    }


def test_each_alert_fires_on_its_fault_alone(tmp_path: Path) -> None:
    assert {alert for alert, _ in CASES if alert} == {rule["alert"] for rule in read_rules()}
    tests = [build_test(number, *case) for number, case in enumerate(CASES)]
    file = tmp_path / "tests.yaml"
    file.write_text(json.dumps({"rule_files": [str(RULES_FILE)], "tests": tests}))
    promtool("test", "rules", file)


def test_the_dashboard_has_valid_queries(tmp_path: Path) -> None:
    rules = [
        {"record": f"query{number}", "expr": re.sub(r"\$\w+", "5m", target["expr"])}
        for number, target in enumerate(read_dashboard_targets())
    ]
    file = tmp_path / "rules.yaml"
    file.write_text(json.dumps({"groups": [{"name": "dashboard", "rules": rules}]}))
    promtool("check", "rules", file)
