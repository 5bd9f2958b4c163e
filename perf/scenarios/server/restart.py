"""Measures how an evening's people arrive, and come back after a restart, crash and upgrade.

For other sizes, or to profile the server, run `python -m perf.scenarios.server.restart --help`.
"""

import argparse
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path

import msgspec

from perf.support import comparison
from perf.support.evening import outages
from perf.support.evening.client_files import list_upgraded_files
from perf.support.evening.outages import Phase, Plan
from perf.support.registry import Result, Scale, scenario
from tests.support.local_tls import issue_certificate
from tests.support.paths import ROOT

OUTAGES = "restart", "crash", "upgrade"

Phases = dict[str, Phase]


def measure(online: int, names: Sequence[str]) -> Phases:
    """Return the phases of a run with so many people."""
    files = list_upgraded_files() if "upgrade" in names else []
    with tempfile.TemporaryDirectory() as directory:
        settings, _ = issue_certificate(Path(directory))
        output = Path(directory) / "phases.json"
        plan = msgspec.json.encode(Plan(online, [*names], settings, files, str(output)))
        comparison.run_in(ROOT, [sys.executable, "-P", outages.__file__, plan.decode()])
        return msgspec.json.decode(output.read_bytes(), type=Phases)


@scenario(
    "restart.login",
    "restart.posts",
    "restart.faults",
    "restart.back",
    "restart.silence",
    "restart.presence",
    "restart.cpu",
    "crash.visible",
    "crash.back",
    "crash.cpu",
    "upgrade.cpu",
    "upgrade.traffic",
    "restart.memory",
    "restart.timeouts",
    "restart.slowest",
    "restart.loop",
    "crash.presence",
    rounds=1,
)
def restart(scale: Scale) -> list[Result]:
    """Measure first logins, a restart, a crash and an upgrade, with 10,000 people."""
    online = scale.of(10_000, 200)
    phases = measure(online, OUTAGES)
    clean, crash = phases["restart"], phases["crash"]
    kinds = "refused connection", "lost event", "doubled event", "lost session"
    faults = sum(clean.faults.get(kind, 0) for kind in kinds)
    timeouts = clean.faults.get("request: TimeoutError", 0)
    starved = {name: round(phase.starved_s, 1) for name, phase in phases.items()}
    detail = {"deliveries": clean.deliveries, "generator_was_bottleneck_s": starved}

    def figure(key: str, text: str) -> Result:
        return Result(key, text, "", None)

    def back(phase: Phase, *groups: str) -> str:
        first, *others = (phase.back_s[group] for group in groups)
        names = {"callers": "callers", "visible": "visible pages"}
        rest = (f"{names[group]} {s:.1f}" for group, s in zip(groups[1:], others, strict=True))
        return "; ".join([f"{first:.1f}", *rest])

    return [
        figure(
            "restart.login",
            f"{phases['page loads'].cpu.total_ms:.1f}; "
            f"{phases['hidden logins'].cpu.total_ms:.1f} for the gateway's login alone",
        ),
        figure("restart.posts", f"{clean.post_gap_s:.1f}"),
        Result("restart.faults", f"{faults}", "0", not faults, detail),
        figure("restart.back", back(clean, "all", "visible", "callers")),
        Result("restart.silence", f"{clean.silence_s:.1f}", "≤ 3", clean.silence_s <= 3),
        figure("restart.presence", f"{clean.presence_events:.1f}"),
        figure("restart.cpu", f"{clean.cpu.total_ms:.1f}"),
        figure("crash.visible", back(crash, "visible", "callers")),
        figure("crash.back", back(crash, "all")),
        figure("crash.cpu", f"{crash.cpu.total_ms:.1f}"),
        figure("upgrade.cpu", f"{phases['upgrade'].cpu.total_ms:.1f}"),
        figure("upgrade.traffic", f"{phases['upgrade'].client_bytes / 1000:.0f}"),
        figure("restart.memory", f"{phases['page loads'].memory_mb:.0f}"),
        Result("restart.timeouts", f"{timeouts}", "0", not timeouts),
        figure("restart.slowest", f"{clean.slowest_post_s:.1f}"),
        figure("restart.loop", f"{clean.cpu.loop_ms:.1f}"),
        Result(
            "crash.presence", f"{crash.presence_events:.1f}", "≤ 10", crash.presence_events <= 10
        ),
    ]


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description="Run one size without recording it.")
    parser.add_argument("--online", type=int, default=1000)
    parser.add_argument(
        "--outages", nargs="*", choices=OUTAGES, default=OUTAGES, help="none: only first logins"
    )
    args = parser.parse_args()
    measure(args.online, args.outages)
