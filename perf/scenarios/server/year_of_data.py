"""Measures a server with a year of data: search, memory, disk and backup."""

from __future__ import annotations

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
from perf.support import harness, seed, servers, year_dataset
from perf.support.harness import (
    BenchmarkError,
    LoadGenerator,
    Server,
    format_spread,
    median,
    progress,
)
from perf.support.registry import Result, Scale, scenario, server_with_load
from perf.support.year_dataset import YearDataset

GOAL_MS = 100.0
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


def write_queries(made: YearDataset) -> dict[str, Path]:
    """Write a file for each kind, and "all" with all kinds in turn.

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
    found["all"] = [item for turn in zip(*found.values(), strict=True) for item in turn]
    return {
        kind: write_requests(f"search-{i}", "GET", requested)
        for i, (kind, requested) in enumerate(found.items())
    }


def wait_indexed(server: Server, made: YearDataset) -> None:
    """Wait until the search index is up to date."""
    path = f"{seed.API}/guilds/{made.guild}/messages/search?limit=1"
    status = 0
    for _ in range(300):
        status, text = get(server, path, made.owner_token)
        if status == 200:
            if not json.loads(text)["total_results"]:
                raise BenchmarkError("search finds nothing")
            return
        time.sleep(0.2)
    raise BenchmarkError(f"search does not become ready: {status}")


@scenario("year.search", "year.search.kinds", "year.search.ack")
def search(scale: Scale) -> list[Result]:
    """Search without pause while messages arrive, then each kind separately."""
    created, data = copy_dataset(scale)
    requested = write_queries(created)
    posts = write_posts(created, created.channels)
    names = ("p50", "p95", "p99", "max", "ack", "alone", "rate")
    out: dict[str, list[float]] = {name: [] for name in names}
    by_kind: dict[str, list[float]] = {kind: [] for kind in requested if kind != "all"}
    with server_with_load(servers.hearth, data) as (server, load):
        wait_indexed(server, created)

        def run(kind: str, seconds: float) -> dict[str, Any]:
            side: dict[str, Any] = {"side": requested[kind], "side_conns": 1} if kind else {}
            answer = load.run(
                requests=posts, conns=4, rate=POSTS_PER_S, seconds=seconds, size=120, **side
            )
            if answer["status"].keys() != {"200"}:
                raise BenchmarkError(f"some were answered otherwise: {answer['status']}")
            return answer

        run("all", scale.of(5, 1))
        for i in range(scale.rounds):
            out["alone"].append(run("", scale.of(5, 1))["ack"]["p99"])
            answer = run("all", scale.of(20, 3))
            for name in ("p50", "p95", "p99", "max"):
                out[name].append(answer["side"][name])
            out["ack"].append(answer["ack"]["p99"])
            out["rate"].append(answer["side"]["count"] / answer["seconds"])
            for kinds in harness.rotate_order(i + 1, list(by_kind))[i:]:
                for kind in kinds:
                    by_kind[kind].append(run(kind, scale.of(2, 1))["side"]["p95"])
            progress("  round {}: p50 {:.1f}, p95 {:.1f}, p99 {:.1f}, most {:.1f} ms".format(
                i + 1, *(out[name][-1] for name in ("p50", "p95", "p99", "max"))
            ))  # fmt: skip
    slowest = sorted(((median(v), k) for k, v in by_kind.items()), reverse=True)
    shown = ", ".join(f"{kind} {ms:.0f}" for ms, kind in slowest[:5])
    result = (
        f"{format_spread(out['p95'], 1)}; median {median(out['p50']):.1f}, p99 "
        f"{median(out['p99']):.1f}, "
        f"{median(out['rate']):.0f} a second"
    )
    return [
        Result(
            "year.search",
            result,
            "< 100",
            median(out["p95"]) < GOAL_MS,
            out,
        ),
        Result(
            "year.search.kinds",
            shown,
            "",
            None,
            dict(by_kind),
        ),
        Result(
            "year.search.ack",
            f"{format_spread(out['ack'], 1)}; {format_spread(out['alone'], 1)} while "
            f"nobody searches",
            "",
            None,
        ),
    ]


# Memory and disk


def simulate_hour(server: Server, load: LoadGenerator, made: YearDataset, scale: Scale) -> None:
    """Repeat an hour of use by 200 users: 3,600 messages, history, searches and files."""
    rng = random.Random(6)
    tokens = made.tokens.read_text().split()
    load.open(len(tokens), made.tokens)
    pages = [(f"/channels/{rng.choice(made.open)}/messages?limit=50", rng.choice(tokens))
             for _ in range(900)]  # fmt: skip
    far = [
        (f"/channels/{rng.choice(made.open)}/messages?limit=50&before={before}", token)
        for before in (
            first_id(int((time.time() - rng.random() * year_dataset.YEAR_S) * 1000))
            for _ in range(300)
        )
        for token in rng.sample(tokens, 1)
    ]
    looked = Path(write_queries(made)["all"]).read_text().splitlines()[:300]
    side = write_requests("side", "GET", rng.sample(pages + far, len(pages + far)))
    side.write_text(side.read_text() + "".join(f"{item}\n" for item in looked))
    posts = write_posts(made, made.open)
    load.run(
        requests=posts, conns=4, rate=60, seconds=scale.of(60, 3), expect=len(tokens), size=120,
        side=side, side_conns=2,
    )  # fmt: skip
    fetched = 0
    for channel in made.open:
        path = f"{seed.API}/guilds/{made.guild}/messages/search?has=file&channel_id={channel}"
        status, text = get(server, path, rng.choice(tokens))
        if status != 200:
            raise BenchmarkError(f"a search for files: {status}")
        for (message,) in json.loads(text)["messages"]:
            for file in message["attachments"]:
                fetched += 1
                for kind in ("url", "proxy_url"):
                    at = "/" + file[kind].split("/", 3)[3]
                    if kind == "proxy_url":
                        if "width" not in file:
                            continue
                        at += "&width=320&height=240"
                    status, _ = get(server, at, tokens[0])
                    if status != 200:
                        raise BenchmarkError(f"GET {at.partition('?')[0]}: {status}")
    progress(f"  {fetched} files fetched")


@scenario("year.rss.start", "year.rss.used", "year.disk")
def resource_usage(scale: Scale) -> list[Result]:
    """Measure memory after the start and after use, and the space on disk."""
    created, data = copy_dataset(scale)
    with server_with_load(servers.hearth, data) as (server, load):
        wait_indexed(server, created)
        time.sleep(scale.of(10, 1))
        started = server.rss_bytes() / 1e6
        simulate_hour(server, load, created, scale)
        load.ask("idle", 60, seconds=scale.of(20, 1))
        used = server.rss_bytes() / 1e6
        own = harness.rss_bytes(server.pid, "RssAnon") / 1e6
    parts = {
        name: sum(path.stat().st_blocks * 512 for path in paths)
        for name, paths in (
            ("messages", [data / "messages" / "data.mdb"]),
            ("metadata", [*data.glob("metadata.db*")]),
            ("search", [*data.glob("search.db*")]),
            ("files", [item for item in (data / "blobs").rglob("*") if item.is_file()]),
        )
    }
    disk = ", ".join(f"{name} {size / 1e6:.0f}" for name, size in parts.items())
    return [
        Result(
            "year.rss.start",
            f"{started:.1f}",
            "< 90",
            started < 90,
        ),
        Result(
            "year.rss.used",
            f"{used:.1f}, of which {own:.1f} are not pages of files, as the message log's are",
            "",
            None,
        ),
        Result("year.disk", disk, "", None, dict(parts)),
    ]


# Backup


RESTORE_GOAL_S = 300.0


def start_admin(data: Path, *words: str) -> subprocess.Popen[str]:
    """Start an operator's command on the load core."""
    command = ["taskset", "-c", str(harness.LOAD_CORE)]
    command += [str(Path(sys.executable).parent / "hearth"), "admin", "--data", str(data), *words]
    return subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def wait_for_output(child: subprocess.Popen[str]) -> str:
    """Return the output of a command. Raise BenchmarkError if it failed."""
    out, reported = child.communicate(timeout=900)
    if child.returncode:
        raise BenchmarkError(f"{child.args}: {out} {reported}")
    return out


@scenario("year.backup", "year.backup.ack", "year.backup.seconds", "year.restore")
def restore(scale: Scale) -> list[Result]:
    """Make a backup while messages arrive, restore it elsewhere and check it."""
    created, data = copy_dataset(scale)
    place, other = data.parent / "backup", data.parent / "restored"
    posts = write_posts(created, created.channels)
    run: dict[str, Any] = {"requests": posts, "conns": 4, "rate": POSTS_PER_S, "size": 120}
    barrier: list[float] = []
    took: list[float] = []
    back: list[float] = []
    ack: dict[str, list[float]] = {"before": [], "while": []}
    for i in range(min(scale.rounds, 3)):
        with server_with_load(servers.hearth, data) as (server, load):
            wait_indexed(server, created)
            ack["before"].append(load.run(seconds=scale.of(10, 2), **run)["ack"]["p99"])
            shutil.rmtree(place, ignore_errors=True)
            begun = time.monotonic()
            child = start_admin(data, "backup", "--json", str(place))
            worst: list[float] = []
            while child.poll() is None:
                worst.append(load.run(seconds=scale.of(2, 1), **run)["ack"]["p99"])
            result = json.loads(wait_for_output(child))
            took.append(time.monotonic() - begun)
            barrier.append(result["barrier_ms"])
            ack["while"].append(max(worst))
        if result["counts"]["blobs"] < created.files or result["lost"]:
            raise BenchmarkError(f"the backup is not whole: {result}")
        shutil.rmtree(other, ignore_errors=True)
        harness.evict_page_cache(place)
        begun = time.monotonic()
        wait_for_output(start_admin(other, "restore", str(place)))
        back.append(time.monotonic() - begun)
        wait_for_output(start_admin(other, "check"))
        with servers.hearth(other) as server:
            path = f"{seed.API}/channels/{created.channels[0]}/messages?limit=50"
            status, text = get(server, path, created.owner_token)
            if status != 200 or len(json.loads(text)) != 50:
                raise BenchmarkError(f"what was restored cannot be read: {status}")
        progress(f"  round {i + 1}: stood still {barrier[-1]:.1f} ms, ack p99 "
        f"{ack['while'][-1]:.1f} ms,"
            f" backup {took[-1]:.0f} s, restored in {back[-1]:.0f} s")  # fmt: skip
    for item in (place, other):
        shutil.rmtree(item)
    before = f"; {format_spread(ack['before'], 1)} before it"
    worst_s = max(back)
    return [
        Result(
            "year.backup",
            format_spread(barrier, 1),
            "",
            None,
            {"barrier": barrier},
        ),
        Result(
            "year.backup.ack",
            format_spread(ack["while"], 1) + before,
            "",
            None,
            dict(ack),
        ),
        Result(
            "year.backup.seconds",
            format_spread(took, 1),
            "",
            None,
            {"seconds": took},
        ),
        Result(
            "year.restore",
            format_spread(back, 1),
            "≤ 300",
            worst_s <= RESTORE_GOAL_S,
            {"seconds": back},
        ),
    ]
