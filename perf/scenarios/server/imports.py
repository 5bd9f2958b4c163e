"""Measures an import of a million messages while users post. `IMPORT_MESSAGES` sets the size."""

from __future__ import annotations

import json
import os
import random
import shutil
import signal
import threading
import time
from collections import defaultdict
from collections.abc import Callable, Generator
from contextlib import contextmanager, suppress
from itertools import cycle
from pathlib import Path
from typing import Any

from hearth.core.ids import created_ms, first_id
from hearth.core.serialization import timestamp
from hearth.net.admin_client import send_admin_request
from perf.support import harness, seed, servers
from perf.support.harness import (
    BenchmarkError,
    LoadGenerator,
    Server,
    format_spread,
    median,
    progress,
)
from perf.support.registry import Result, Scale, Values, ratios, scenario, server_with_load

MAX_S, MAX_MB, MAX_RATIO = 600, 300, 1.3
CHANNELS, AUTHORS, SESSIONS, POSTS_PER_S = 20, 2_000, 100, 50
SEEDS = {"even": 0, "random": 19}
"""The load generator's seed for each kind of turn. Without one, posts have even gaps."""

WARMUP_S = 1.2
"""Posting before each turn. A server needs a second to notice that users use it again."""

BEGIN_MS, YEARS_MS = 1_500_000_000_000, 8 * 365 * 86_400_000


def _author(number: int) -> dict[str, Any]:
    name = f"author{number}"
    id = str(first_id(BEGIN_MS - 1_000_000 + number))
    return {"id": id, "name": name, "discriminator": "0000", "nickname": name, "isBot": False}


def _message(rng: random.Random, words: list[str], id: int, before: int) -> dict[str, Any]:
    """Return a message. One in ten is a reply, has a mention, or has two reactions."""
    content = " ".join(rng.choices(words, k=rng.randint(2, 25)))
    mentions = [_author(rng.randrange(AUTHORS))] if rng.random() < 0.1 else []
    reacting = [_author(item) for item in rng.sample(range(AUTHORS), 2)]
    reaction = {"emoji": {"id": "", "name": "👍"}, "count": 2, "users": reacting}
    reply = {"reference": {"messageId": str(before)}} if before and rng.random() < 0.1 else {}
    return {
        "id": str(id),
        "type": "Reply" if reply else "Default",
        "timestamp": timestamp(created_ms(id)),
        "timestampEdited": None,
        "isPinned": False,
        "content": "".join(f"<@{mention['id']}> " for mention in mentions) + content,
        "author": _author(rng.randrange(AUTHORS)) | {"color": None, "roles": []},
        "attachments": [],
        "embeds": [],
        "stickers": [],
        "reactions": [reaction] if rng.random() < 0.1 else [],
        "mentions": mentions,
        **reply,
    }


def _export(messages: int) -> Path:
    """Return a folder in the form of DiscordChatExporter. It stays for the next run."""
    folder = harness.BUILD / f"export-{messages}"
    if folder.exists():
        return folder
    draft = folder.with_suffix(".draft")
    shutil.rmtree(draft, ignore_errors=True)
    draft.mkdir(parents=True)
    rng = random.Random(19)
    words = ["".join(rng.choices("etaoinshrdlucmfw", k=rng.randint(2, 9))) for _ in range(20_000)]
    guild, item = {"id": str(first_id(BEGIN_MS)), "name": "Old"}, messages // CHANNELS
    for number in range(1, CHANNELS + 1):
        id = str(first_id(BEGIN_MS + number))
        channel = {"id": id, "type": "GuildTextChat", "name": f"old-{number}"}
        with (draft / f"Old - old-{number} [{id}].json").open("w") as file:
            file.write(json.dumps({"guild": guild, "channel": channel})[:-1] + ', "messages": [')
            before = 0
            for i in range(1, item + 1):
                created = first_id(BEGIN_MS + 1000 + i * (YEARS_MS // item)) + number
                file.write(",\n" * bool(before) + json.dumps(_message(rng, words, created, before)))
                before = created
            file.write(f'], "messageCount": {item}}}')
    return draft.rename(folder)


def _call(data: Path, operation: str, **body: object) -> dict[str, Any]:
    reply = send_admin_request(data / "admin.sock", {"operation": operation, "body": body})
    if "error" in reply or reply["value"].get("problem"):
        raise BenchmarkError(f"{operation}: {reply}")
    return reply["value"]


def _watch_memory(server: Server, sizes_mb: Values, over: threading.Event) -> None:
    """Record the server's memory without mapped files, which the kernel can reclaim."""
    while not over.wait(0.5):
        sizes_mb.append(harness.rss_bytes(server.pid, "RssAnon") / 1e6)


@contextmanager
def _suspended(server: Server) -> Generator[None]:
    """Stop the server and its children (SIGSTOP) until the block ends."""
    pids = harness.descendants(server.pid)

    def send(number: int) -> None:
        for pid in pids:
            with suppress(ProcessLookupError):
                os.kill(pid, number)

    send(signal.SIGSTOP)
    try:
        yield
    finally:
        send(signal.SIGCONT)


@contextmanager
def _start_server(name: str) -> Generator[tuple[seed.SeededGuild, Server, LoadGenerator]]:
    """Start a server on all cores, with its users connected."""
    created = seed.create_guild(harness.BUILD / name / "data", SESSIONS)
    with server_with_load(servers.hearth_with_workers, created.data, ["127.0.0.1"], 1) as (
        server,
        load,
    ):
        load.open(SESSIONS, created.tokens)
        yield created, server, load


def _post(made: seed.SeededGuild, load: LoadGenerator, kind: str, seconds: float) -> float:
    """Post for a while, and return the p99 of the confirmations in ms."""
    run = {"requests": made.posts, "conns": 4, "expect": SESSIONS, "seed": SEEDS[kind]}
    return load.run(rate=POSTS_PER_S, seconds=seconds, sleeps=1, **run)["ack"]["p99"]


def _run_import(made: seed.SeededGuild, scale: Scale, turn: Callable[[], object]) -> float:
    """Check and import an export while `turn` is repeated. Return the seconds that it took.

    The import ends once search finds all of it.
    """
    messages = int(os.environ.get("IMPORT_MESSAGES") or scale.of(1_000_000, 4_000))
    folder = _export(messages)

    def turn_until(state: str) -> int:
        while True:
            turn()
            run = _call(made.data, "show_import", id=import_id)
            progress(f"  {run['state']}, {run['done']['messages']} messages")
            if run["state"] == state:
                return run["done"]["messages"]

    began = time.monotonic()
    import_id = _call(made.data, "check_import", kind="dce", path=str(folder))["id"]
    turn_until("checked")
    _call(made.data, "steer_import", id=import_id, step="start", owner=str(made.users[0]))
    if (done := turn_until("done")) != messages:
        raise BenchmarkError(f"{done} messages came over, not {messages}")
    return time.monotonic() - began


@scenario("import", "import.memory")
def importtime(scale: Scale) -> list[Result]:
    """Import without a stop, while users post."""
    over, kinds = threading.Event(), cycle(SEEDS)
    sizes_mb: Values = []
    with _start_server("guild") as (created, server, load):
        _post(created, load, "even", WARMUP_S)
        threading.Thread(target=_watch_memory, args=(server, sizes_mb, over), daemon=True).start()
        try:
            taken_s = _run_import(
                created, scale, lambda: _post(created, load, next(kinds), scale.of(10, 2))
            )
        finally:
            over.set()
    most_mb = max(sizes_mb)
    return [
        Result("import", f"{taken_s:.0f}", f"≤ {MAX_S}", taken_s <= MAX_S),
        Result("import.memory", f"{most_mb:.0f}", f"< {MAX_MB}", most_mb < MAX_MB),
    ]


@scenario("import.posting", "import.posting.random")
def imports(scale: Scale) -> list[Result]:
    """Post alternately to a server that imports, and to a twin while the first server is
    stopped.
    """
    turn_s, kinds = scale.of(10, 2), cycle(SEEDS)
    p99: dict[str, Values] = defaultdict(list)
    with (
        _start_server("guild") as (created, server, load),
        _start_server("twin") as (twin, _, twin_load),
    ):

        def turn() -> None:
            kind = next(kinds)
            _post(created, load, kind, WARMUP_S)
            busy = _post(created, load, kind, turn_s)
            with _suspended(server):
                _post(twin, twin_load, kind, WARMUP_S)
                quiet = _post(twin, twin_load, kind, turn_s)
            p99[f"import {kind}"].append(busy)
            p99[f"quiet {kind}"].append(quiet)
            progress(f"  {kind}: {busy:.1f} ms, without import {quiet:.1f} ms")

        _post(created, load, "even", turn_s)
        _post(twin, twin_load, "even", turn_s)
        _run_import(created, scale, turn)

    def posting(key: str, kind: str) -> Result:
        quiet, busy = p99[f"quiet {kind}"], p99[f"import {kind}"]
        against = ratios(busy, quiet)
        result = f"{format_spread(against)}; {median(quiet):.1f} to {median(busy):.1f} ms"
        detail = {"quiet": quiet, "import": busy}
        return Result(key, result, f"≤ {MAX_RATIO}", median(against) <= MAX_RATIO, detail)

    return [posting("import.posting", "even"), posting("import.posting.random", "random")]
