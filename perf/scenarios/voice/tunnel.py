"""Compares a call through an HTTPS reverse proxy alone with WebRTC on the same link."""

import math
from collections.abc import Callable

import msgspec

from perf.support.registry import Result, Scale, scenario
from perf.support.tunnel.call import RECOVERY_WINDOW_S, Figures, Reception
from perf.support.tunnel.sandbox import run_in_namespace

BROWSERS = ("chromium", "firefox")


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
    output = run_in_namespace("perf.support.tunnel.call", scale)
    return summarize(msgspec.json.decode(output, type=Figures))
