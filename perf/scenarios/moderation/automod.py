"""Measures the time that automod adds to a post."""

from __future__ import annotations

import json
import random
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from http.client import HTTPConnection
from statistics import mean
from typing import Any

from perf.support import harness, seed
from perf.support import servers as support_servers
from perf.support.harness import BenchmarkError, format_spread, median, progress
from perf.support.registry import Result, Scale, Values, scenario

MAX_US = 100
CHARACTERS = 700
SENDERS = 16
POSTS = 96
"""Posts per batch. Short batches expose both servers to the same machine load."""

PATTERNS = [
    r"\bfree\s+(nitro|robux|gift)s?\b",
    r"(https?://)?(www\.)?bit\.ly/\w+",
    r"\b\d{3}[-. ]\d{3}[-. ]\d{4}\b",
    r"[\w.]+@\w+\.(com|org|net)",
    r"\bb+u+y+\s+c+o+i+n+s+\b",
    r"[!?]{8,}",
    r"\b(?:\d{1,3}\.){3}\d{1,3}\b",
    r"steam.{0,3}community\.\w+",
    r"^#{1,3}\s.*\$\d+",
    r"\bgrüß\w*",
]


def _words(rng: random.Random, count: int, least: int) -> list[str]:
    """Return made-up words whose letters are as frequent as in English."""
    letters = "eeeeeetttttaaaaooooiiiinnnnssssrrrhhhllddccuumfpgwybvk"
    return ["".join(rng.choices(letters, k=rng.randint(least, 9))) for _ in range(count)]


def _call(connection: HTTPConnection, token: str, method: str, path: str, body: object) -> Any:
    headers = {"Authorization": token, "Content-Type": "application/json"}
    connection.request(method, seed.API + path, json.dumps(body), headers)
    reply = connection.getresponse()
    data = reply.read()
    if reply.status >= 300:
        raise BenchmarkError(f"{method} {path}: {reply.status} {data[:200]!r}")
    return json.loads(data or b"null")


@scenario("automod", "automod.quiet")
def automod(scale: Scale) -> list[Result]:
    """Post alternately to two servers. One has a rule that blocks none of the posts."""
    rng = random.Random(18)
    keywords = _words(rng, 1000, 5)
    vocabulary = [w for w in _words(rng, 5000, 2) if not any(keyword in w for keyword in keywords)]
    # Half of the keywords have wildcards.
    forms = ("{}", "{}", "{}*", "*{}*")
    rule = {
        "name": "perf",
        "event_type": 1,
        "trigger_type": 1,
        "enabled": True,
        "actions": [{"type": 1}],
        "trigger_metadata": {
            "keyword_filter": [forms[i % 4].format(item) for i, item in enumerate(keywords)],
            "regex_patterns": PATTERNS,
        },
    }
    kinds = ["without", "with"]
    guilds = {
        kind: seed.create_guild(harness.BUILD / f"automod-{kind}" / "data", 1) for kind in kinds
    }
    with ExitStack() as stack:
        servers = {
            kind: stack.enter_context(support_servers.hearth(guilds[kind].data)) for kind in kinds
        }
        pool = stack.enter_context(ThreadPoolExecutor(SENDERS))
        lines = {
            kind: [
                stack.enter_context(closing(HTTPConnection(server.host, server.port)))
                for _ in range(SENDERS)
            ]
            for kind, server in servers.items()
        }
        rules = f"/guilds/{guilds['with'].guild}/auto-moderation/rules"
        _call(lines["with"][0], guilds["with"].owner_token, "POST", rules, rule)

        def new_text() -> str:
            return " ".join(rng.choices(vocabulary, k=CHARACTERS // 3))[:CHARACTERS].capitalize()

        def turn(kind: str) -> float:
            """Post new texts, and return the server's microseconds for each."""
            member = guilds[kind].tokens.read_text().split()[0]
            path = f"/channels/{guilds[kind].channels[0]}/messages"
            texts = [new_text() for _ in range(POSTS)]

            def send(number: int) -> None:
                for text in texts[number::SENDERS]:
                    _call(lines[kind][number], member, "POST", path, {"content": text})

            began_ns = servers[kind].cpu_ns()
            list(pool.map(send, range(SENDERS)))
            return (servers[kind].cpu_ns() - began_ns) / 1000 / POSTS

        def busy() -> Result:
            cpu_us: dict[str, Values] = {kind: [] for kind in kinds}
            for i in range(scale.rounds + 1):
                turns: dict[str, Values] = {kind: [] for kind in kinds}
                for order in harness.rotate_order(scale.of(12, 2), kinds):
                    for kind in order:
                        turns[kind].append(turn(kind))
                progress(
                    f"  round {i}: " + ", ".join(f"{k} {mean(v):.0f} µs" for k, v in turns.items())
                )
                for kind in kinds if i else ():  # Round 0 only warms up.
                    cpu_us[kind].append(mean(turns[kind]))
            return _overhead_result("automod", cpu_us)

        return [busy(), _measure_idle(lines["with"][0], guilds["with"], new_text, scale)]


def _measure_idle(
    line: HTTPConnection, made: seed.SeededGuild, new_text: Callable[[], str], scale: Scale
) -> Result:
    """Post one text at a time, alternately to a guild with the rule and to one without.

    Both guilds are on one server, so that they meet the same caches and the same disk.
    """
    member = made.tokens.read_text().split()[0]
    free = _call(line, made.owner_token, "POST", "/guilds", {"name": "free"})["system_channel_id"]
    code = _call(line, made.owner_token, "POST", f"/channels/{free}/invites", {})["code"]
    _call(line, member, "POST", f"/invites/{code}", {})
    channels = {"without": free, "with": made.channels[0]}
    reply_us: dict[str, Values] = {kind: [] for kind in channels}
    for _ in range(scale.rounds):
        times: dict[str, Values] = {kind: [] for kind in channels}
        for order in harness.rotate_order(scale.of(1000, 10), list(channels)):
            for kind in order:
                body, began = {"content": new_text()}, time.perf_counter()
                _call(line, member, "POST", f"/channels/{channels[kind]}/messages", body)
                times[kind].append((time.perf_counter() - began) * 1e6)
        for kind, item in times.items():
            reply_us[kind].append(median(item))
    return _overhead_result("automod.quiet", reply_us)


def _overhead_result(key: str, taken_us: dict[str, Values]) -> Result:
    added = [a - b for a, b in zip(taken_us["with"], taken_us["without"], strict=True)]
    return Result(key, format_spread(added, 0), f"≤ {MAX_US}", median(added) <= MAX_US, taken_us)
