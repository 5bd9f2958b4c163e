"""Compares a call through an HTTPS reverse proxy alone with WebRTC on the same link."""

import math
import os
import shutil
import subprocess
import tempfile
from collections.abc import Callable

import msgspec

from perf.support.harness import BenchmarkError, module_command
from perf.support.registry import Result, Scale, scenario
from perf.support.tunnel.call import RECOVERY_WINDOW_S, Figures, Reception

PROGRAMS = ("unshare", "ip", "nft", "caddy", "pulseaudio", "pacat", "firefox-esr")
BROWSERS = ("chromium", "firefox")


def run_calls(scale: Scale) -> Figures:
    """Run the calls in a new network namespace, with a temporary home directory."""
    path = f"{os.environ['PATH']}:/usr/sbin:/sbin"
    if missing := [name for name in PROGRAMS if not shutil.which(name, path=path)]:
        raise BenchmarkError(f"install {', '.join(missing)}: see perf/README.md")
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as home:
        env = {name: value for name, value in os.environ.items() if not name.startswith("XDG_")}
        env |= {"PATH": path, "HOME": home, "XDG_RUNTIME_DIR": home, "no_proxy": "*"}
        options = ["--quick"] if scale.quick else []
        command = module_command("perf.support.tunnel.call", home, *options)
        child = subprocess.run(["unshare", "-r", "-n", *command], env=env, stdout=subprocess.PIPE)
    if child.returncode:
        raise BenchmarkError("the call failed with the error above")
    return msgspec.json.decode(child.stdout, type=Figures)


def slowest_recovery(reception: Reception) -> float:
    return max(math.inf if seconds is None else seconds for seconds in reception.recoveries_s)


def summarize(figures: Figures) -> list[Result]:
    """Report each figure for both listeners. A goal is met only if both meet it."""
    websocket = [figures["websocket"][browser] for browser in BROWSERS]
    webrtc = [figures["webrtc"][browser] for browser in BROWSERS]

    def compare(
        key: str, read: Callable[[Reception], float], digits: int, limit: int | None = None
    ) -> Result:
        def show(receptions: list[Reception]) -> str:
            # Confirming a recovery takes the last second of the window.
            return " / ".join(
                f"> {RECOVERY_WINDOW_S - 1}" if math.isinf(value) else f"{value:.{digits}f}"
                for value in map(read, receptions)
            )

        text = f"{show(websocket)} (WebRTC: {show(webrtc)})"
        if limit is None:
            return Result(key, text, "", None)
        return Result(key, text, f"≤ {limit}", max(map(read, websocket)) <= limit)

    # WebRTC's buffer keeps shrinking during the call, so its better phase is the baseline.
    baselines = [min(heard.clean.delay_ms, heard.lossy.delay_ms) for heard in webrtc]
    extra = [heard.clean.delay_ms - ms for heard, ms in zip(websocket, baselines, strict=True)]
    return [
        compare("tunnel.join", lambda heard: heard.first_sound_s, 1, limit=3),
        compare("tunnel.delay", lambda heard: heard.clean.delay_ms, 0),
        Result(
            "tunnel.extra",
            " / ".join(f"{ms:.0f}" for ms in extra),
            "≤ 100",
            max(extra) <= 100,
            msgspec.to_builtins(figures),
        ),
        compare("tunnel.intact", lambda heard: heard.clean.intact_percent, 0),
        compare("tunnel.stall", slowest_recovery, 1, limit=3),
        compare("tunnel.loss.intact", lambda heard: heard.lossy.intact_percent, 0),
        compare("tunnel.loss.delay", lambda heard: heard.lossy.delay_p95_ms, 0),
        compare("tunnel.narrow.intact", lambda heard: heard.narrow.intact_percent, 0),
        compare("tunnel.narrow.delay", lambda heard: heard.narrow.delay_p95_ms, 0),
    ]


@scenario("tunnel.join", "tunnel.delay", rounds=1)
def tunnel(scale: Scale) -> list[Result]:
    return summarize(run_calls(scale))
