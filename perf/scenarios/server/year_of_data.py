"""Measures a server with a year of data: search, disk, startup and backup."""

from __future__ import annotations

import asyncio
import http.client
import json
import random
import shutil
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

from hearth.core.ids import first_id
from perf.support import harness, more_guilds, seed, servers, year_dataset
from perf.support.harness import (
    BenchmarkError,
    Server,
    format_spread,
    median,
    progress,
)
from perf.support.registry import Result, Scale, scenario, server_with_load
from perf.support.year_dataset import YearDataset

GOAL_MS, GLOBAL_GOAL_MS = 100.0, 300.0
MORE_GUILDS = 19
QUERIES = 400
"""Different queries of each kind."""

POSTS_PER_S = 200


def copy_dataset(scale: Scale) -> tuple[YearDataset, Path]:
    """Return the year of data, and a copy to start a server on."""
    created = year_dataset.load_or_create(scale.quick)
    data = harness.BUILD / "guild" / "data"
    seed.prepare_directory(data, created.data)
    return created, data


def write_requests(name: str, method: str, asked: list[tuple[str, str]]) -> Path:
    """Write a file of requests for c/load.c, each with a path and a token."""
    place = harness.BUILD / "guild" / name
    place.write_text("".join(f"{method} {seed.API}{path} {token}\n" for path, token in asked))
    return place


def write_posts(made: YearDataset, channels: list[int]) -> Path:
    requested = [(f"/channels/{channel}/messages", made.owner_token) for channel in channels]
    return write_requests("posts", "POST", requested)


def get(server: Server, path: str, token: str) -> tuple[int, bytes]:
    """Send one request on a connection of its own."""
    link = http.client.HTTPConnection(server.host, server.port, timeout=60)
    link.request("GET", path, headers={"Authorization": token})
    response = link.getresponse()
    found = response.status, response.read()
    link.close()
    return found


# Search


def query_generators(
    made: YearDataset, dice: random.Random
) -> dict[str, Callable[[], dict[str, Any]]]:
    """Return a generator of queries for each kind of search."""
    words = made.words
    since_ms = int(time.time() * 1000) - year_dataset.YEAR_S * 1000

    def frequent() -> str:
        return words[dice.randrange(50)]

    def common() -> str:
        return words[dice.randrange(50, 3000)]

    def rare() -> str:
        return words[dice.randrange(3000, len(words))]

    def between() -> dict[str, int]:
        from_ms = since_ms + dice.randrange(300) * 86_400_000
        return {"min_id": first_id(from_ms), "max_id": first_id(from_ms + 30 * 86_400_000)}

    return {
        "frequent word": lambda: {"content": frequent()},
        "common word": lambda: {"content": common()},
        "rare word": lambda: {"content": rare()},
        "beginning": lambda: {"content": common()[:3]},
        "two words": lambda: {"content": f"{frequent()} {common()}"},
        "three frequent words": lambda: {"content": f"{frequent()} {frequent()} {frequent()}"},
        "phrase": lambda: {"content": f'"{frequent()} {frequent()}"'},
        "ideographs": lambda: {"content": "".join(dice.choices(year_dataset.IDEOGRAPHS, k=2))},
        "author": lambda: {"author_id": dice.choice(made.users)},
        "author and word": lambda: {"author_id": dice.choice(made.users), "content": frequent()},
        "mentions": lambda: {"mentions": dice.choice(made.users)},
        "has": lambda: {"has": dice.choice(("image", "file", "link", "embed", "video", "sound"))},
        "has not, word": lambda: {"has": "-link", "content": frequent()},
        "file's ending": lambda: {"attachment_extension": dice.choice(("pdf", "jpg", "zip"))},
        "host": lambda: {"link_hostname": dice.choice(year_dataset.HOSTS)},
        "pinned": lambda: {"pinned": "true"},
        "of a month": lambda: {"content": frequent(), **between()},
        "oldest first": lambda: {"content": common(), "sort_order": "asc"},
        "by relevance": lambda: {"content": frequent(), "sort_by": "relevance"},
        "far page": lambda: {"content": frequent(), "offset": dice.randrange(9975)},
        "some channels": lambda: {
            "content": frequent(),
            "channel_id": dice.sample(made.open, min(3, len(made.open))),
        },
        "everything": lambda: {},
    }


def write_queries(made: YearDataset) -> Path:
    """Write a file of searches, with all kinds in turn.

    The owner sees everything; staff and members see what their roles allow.
    """
    rng = random.Random(5)
    tokens = made.tokens.read_text().split()
    askers = [made.owner_token, *tokens[: year_dataset.STAFF], *tokens[year_dataset.STAFF :][:60]]
    found: dict[str, list[tuple[str, str]]] = {}
    for kind, make in query_generators(made, rng).items():
        requested = [urlencode(make(), doseq=True) for _ in range(QUERIES)]
        path = f"/guilds/{made.guild}/messages/search"
        found[kind] = [(f"{path}?{item}", rng.choice(askers)) for item in requested]
    one = [f"/channels/{rng.choice(made.open)}/messages/search" for _ in range(QUERIES)]
    words = [rng.choice(made.words[:3000]) for _ in one]
    found["one channel"] = [
        (f"{path}?{urlencode({'content': word})}", rng.choice(askers))
        for path, word in zip(one, words, strict=True)
    ]
    mixed = [item for turn in zip(*found.values(), strict=True) for item in turn]
    return write_requests("searches", "GET", mixed)


def write_global_queries(made: YearDataset) -> Path:
    """Write a file of members' searches in all their guilds and DMs, with all kinds in turn."""
    rng, tokens = random.Random(5), made.tokens.read_text().split()
    generators = query_generators(made, rng)

    def far_page() -> dict[str, Any]:
        month = generators["of a month"]()
        return {"content": month["content"], "cursor": f"0-{month['max_id']}"}

    requests = [
        (f"/users/@me/messages/search?{urlencode(make(), doseq=True)}", rng.choice(tokens))
        for _ in range(QUERIES)
        for make in (generators | {"far page": far_page}).values()
    ]
    return write_requests("searches", "GET", requests)


def wait_indexed(server: Server, made: YearDataset, word: str = "") -> None:
    """Wait until the search index is ready and has a message with `word`."""
    path = f"{seed.API}/users/@me/messages/search?limit=1&content={word}"
    token, status = made.tokens.read_text().split()[0], 0
    for _ in range(600):
        status, text = get(server, path, token)
        if status == 200 and json.loads(text)["total_results"]:
            return
        time.sleep(0.5)
    raise BenchmarkError(f"search does not become ready: {status}")


def measure_searches(
    scale: Scale, made: YearDataset, data: Path, queries: Path, last_word: str = ""
) -> list[float]:
    """Search without pause while messages arrive, and return each round's p95."""
    run: dict[str, Any] = {"requests": write_posts(made, made.channels), "size": 120}
    run |= {"conns": 4, "rate": POSTS_PER_S, "side": queries, "side_conns": 1}
    p95: list[float] = []
    with server_with_load(servers.hearth, data) as (server, load):
        wait_indexed(server, made, last_word)
        load.run(seconds=scale.of(5, 1), **run)
        for i in range(scale.rounds):
            answer = load.run(seconds=scale.of(10, 2), **run)
            if answer["status"].keys() != {"200"}:
                raise BenchmarkError(f"unexpected statuses: {answer['status']}")
            p95.append(answer["side"]["p95"])
            progress(f"  round {i + 1}: {p95[-1]:.1f} ms")
    return p95


@scenario("year.search", "year.disk", rounds=3)
def search(scale: Scale) -> list[Result]:
    """Search without pause while messages arrive."""
    created, data = copy_dataset(scale)
    stores = data / "messages/data.mdb", *data.glob("metadata.db*"), *data.glob("search.db*")
    sizes = {path.name: path.stat().st_blocks * 512 for path in stores}
    p95 = measure_searches(scale, created, data, write_queries(created))
    return [
        Result("year.search", format_spread(p95, 0), f"< {GOAL_MS:.0f}", median(p95) < GOAL_MS),
        Result("year.disk", f"{sum(sizes.values()) / 1e6:.0f}", "", None, sizes),
    ]


@scenario("year.global_search", rounds=3)
def global_search(scale: Scale) -> list[Result]:
    """Search all guilds and DMs as members of 20 guilds, while messages arrive."""
    created, data = copy_dataset(scale)
    asyncio.run(more_guilds.add_guilds(data, created, MORE_GUILDS, created.messages // 10))
    queries = write_global_queries(created)
    p95 = measure_searches(scale, created, data, queries, more_guilds.LAST_TEXT)
    goal, is_met = f"< {GLOBAL_GOAL_MS:.0f}", median(p95) < GLOBAL_GOAL_MS
    return [Result("year.global_search", format_spread(p95, 0), goal, is_met)]


# Startup


@scenario("year.start", rounds=3)
def start(scale: Scale) -> list[Result]:
    """Kill the server right after a burst of messages, and restart it with a cold cache."""
    created, data = copy_dataset(scale)
    posts = write_posts(created, created.channels)
    times: list[float] = []
    for _ in range(1 + scale.rounds):
        harness.evict_page_cache(data)
        with server_with_load(servers.hearth, data) as (server, load):
            times.append(server.ready_seconds)
            load.run(requests=posts, conns=4, seconds=scale.of(3, 1), size=200)
            server.kill()
    del times[0]  # The first start doesn't follow a crash.
    return [Result("year.start", format_spread(times, 1), "< 1.5", median(times) < 1.5)]


# Backup


RESTORE_GOAL_S = 300.0


def run_admin(data: Path, *words: str) -> str:
    """Run an operator's command on the load core, and return its output."""
    command = ["taskset", "-c", str(harness.LOAD_CORE)]
    command += [str(Path(sys.executable).parent / "hearth"), "admin", "--data", str(data), *words]
    child = subprocess.run(command, capture_output=True, text=True, timeout=900, check=False)
    if child.returncode:
        raise BenchmarkError(f"{' '.join(words)}: {child.stdout} {child.stderr}")
    return child.stdout


@scenario("year.restore", rounds=1)
def restore(scale: Scale) -> list[Result]:
    """Back up a running server, restore the backup elsewhere, and read from it."""
    created, data = copy_dataset(scale)
    backup, restored = data.parent / "backup", data.parent / "restored"
    shutil.rmtree(backup, ignore_errors=True)
    with servers.hearth(data):
        summary = json.loads(run_admin(data, "backup", "--json", str(backup)))
    if summary["counts"]["blobs"] < created.files or summary["lost"]:
        raise BenchmarkError(f"the backup is incomplete: {summary}")
    times: list[float] = []
    for _ in range(scale.rounds):
        shutil.rmtree(restored, ignore_errors=True)
        harness.evict_page_cache(backup)
        began = time.monotonic()
        run_admin(restored, "restore", str(backup))
        times.append(time.monotonic() - began)
    with servers.hearth(restored) as server:
        path = f"{seed.API}/channels/{created.channels[0]}/messages?limit=50"
        status, text = get(server, path, created.owner_token)
        if status != 200 or len(json.loads(text)) != 50:
            raise BenchmarkError(f"the restored messages can't be read: {status}")
    for directory in (backup, restored):
        shutil.rmtree(directory)
    return [Result("year.restore", format_spread(times, 0), "≤ 300", max(times) <= RESTORE_GOAL_S)]
