"""Measures the CPU time that automod adds to a post."""

from __future__ import annotations

import json
import random
from http.client import HTTPConnection
from typing import Any

import harness
import peers
import seed
from harness import Failed, median, say, spread
from rows import Figure, Scale, Values, row, world

MOST_US = 100
CHARACTERS = 700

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
        raise Failed(f"{method} {path}: {reply.status} {data[:200]!r}")
    return json.loads(data or b"null")


@row("automod")
def automod(scale: Scale) -> list[Figure]:
    """Let a member post in turns with and without a rule that blocks none of the posts."""
    made, rng = world(1), random.Random(18)
    keywords = _words(rng, 1000, 5)
    vocabulary = [w for w in _words(rng, 5000, 2) if not any(each in w for each in keywords)]
    # Half of the keywords have wildcards.
    forms = ("{}", "{}", "{}*", "*{}*")
    rule = {
        "name": "perf",
        "event_type": 1,
        "trigger_type": 1,
        "enabled": True,
        "actions": [{"type": 1}],
        "trigger_metadata": {
            "keyword_filter": [forms[i % 4].format(each) for i, each in enumerate(keywords)],
            "regex_patterns": PATTERNS,
        },
    }
    member, rules = (
        made.tokens.read_text().split()[0],
        f"/guilds/{made.guild}/auto-moderation/rules",
    )
    posts = scale.of(400, 100)
    cpu_us: dict[str, Values] = {"without": [], "with": []}
    with peers.hearth(made.data) as server:
        connection = HTTPConnection(server.host, server.port)

        def post(count: int) -> None:
            for _ in range(count):
                text = " ".join(rng.choices(vocabulary, k=CHARACTERS // 3))[:CHARACTERS]
                path = f"/channels/{made.channels[0]}/messages"
                _call(connection, member, "POST", path, {"content": text.capitalize()})

        for i, order in enumerate(harness.rounds(scale.of(scale.rounds * 3, 2), list(cpu_us))):
            for kind in order:
                saved = kind == "with" and _call(connection, made.owner_token, "POST", rules, rule)
                post(posts // 2)
                began_ns = server.cpu_ns()
                post(posts)
                cpu_us[kind].append((server.cpu_ns() - began_ns) / 1000 / posts)
                if saved:
                    _call(connection, made.owner_token, "DELETE", f"{rules}/{saved['id']}", {})
            say(f"  round {i + 1}: " + ", ".join(f"{k} {v[-1]:.0f} µs" for k, v in cpu_us.items()))
        connection.close()
    added = [a - b for a, b in zip(cpu_us["with"], cpu_us["without"], strict=True)]
    return [Figure("automod", spread(added, 0), f"≤ {MOST_US}", median(added) <= MOST_US, cpu_us)]
