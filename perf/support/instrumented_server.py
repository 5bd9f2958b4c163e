"""Runs Hearth with a timer that records event loop stalls.

For each line on standard input, it prints the longest stall since the previous line as JSON.

instrumented_server.py DATA PORT
"""

from __future__ import annotations

import asyncio
import json
import sys
import time
from pathlib import Path

from hearth.commands.config import load_config
from hearth.server.run import run, serve
from hearth.util import logs

TICK_S = 0.001


async def serve_instrumented(data: Path, port: str) -> None:
    loop = asyncio.get_running_loop()
    config = load_config(None, str(data), f"127.0.0.1:{port}")
    logs.setup(config.log.level)
    late: list[float] = []

    def tick(due: float) -> None:
        now = time.perf_counter()  # the loop's own clock counts whole milliseconds
        late.append(now - due)
        loop.call_later(TICK_S, tick, now + TICK_S)

    def tell() -> None:
        sys.stdin.readline()
        print(json.dumps({"ticks": len(late), "late_ms": max(late, default=0) * 1000}), flush=True)
        late.clear()

    def ready(address: str) -> None:
        loop.call_later(TICK_S, tick, time.perf_counter() + TICK_S)
        loop.add_reader(sys.stdin.fileno(), tell)
        print(f"ready {address}", flush=True)

    await serve(config, ready)


if __name__ == "__main__":
    run(lambda: serve_instrumented(Path(sys.argv[1]), sys.argv[2]))
