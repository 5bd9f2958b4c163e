"""Measures posting through a webhook against posting by a bot."""

from __future__ import annotations

import json
from http.client import HTTPConnection

from perf.support import harness, seed, servers
from perf.support.harness import Server, format_spread, median, progress
from perf.support.registry import (
    Result,
    Scale,
    Values,
    ratios,
    scenario,
    seed_guild,
    server_with_load,
)

MIN_RATIO = 0.95


def _webhook_path(server: Server, made: seed.SeededGuild) -> str:
    """Create a webhook, and return the path that posts through it."""
    connection = HTTPConnection("127.0.0.1", server.port)
    try:
        headers = {"Authorization": made.owner_token, "Content-Type": "application/json"}
        path = f"{seed.API}/channels/{made.channels[0]}/webhooks"
        connection.request("POST", path, json.dumps({"name": "perf"}), headers)
        found = json.load(connection.getresponse())
    finally:
        connection.close()
    return f"{seed.API}/webhooks/{found['id']}/{found['token']}"


@scenario("webhook", "webhook.wait")
def webhook(scale: Scale) -> list[Result]:
    # Alternate often, because a machine's speed varies within seconds.
    seconds, made = 1, seed_guild(1)
    with server_with_load(servers.hearth, made.data) as (server, load):
        path = _webhook_path(server, made)
        lines = {
            "bot": f"POST {seed.API}/channels/{made.channels[0]}/messages Bot {made.bot_token}",
            "webhook": f"POST {path}",
            "webhook.wait": f"POST {path}?wait=true",
        }
        rates: dict[str, Values] = {kind: [] for kind in lines}
        requests = harness.BUILD / "requests"
        for i, order in enumerate(harness.rotate_order(scale.of(scale.rounds * 5, 1), list(lines))):
            for kind in order:
                requests.write_text(f"{lines[kind]}\n")
                load.run(requests=requests, conns=32, seconds=0.2, size=400)
                answer = load.run(requests=requests, conns=32, seconds=seconds, size=400)
                rates[kind].append(answer["acked"] / answer["seconds"])
            progress(
                f"  round {i + 1}: " + ", ".join(f"{k} {v[-1]:.0f}/s" for k, v in rates.items())
            )
    results: list[Result] = []
    for kind in ("webhook", "webhook.wait"):
        against = ratios(rates[kind], rates["bot"])
        result = f"{format_spread(against, 3)}; {median(rates[kind]):.0f} a second"
        detail = {kind: rates[kind], "bot": rates["bot"]}
        results.append(Result(kind, result, f"≥ {MIN_RATIO}", median(against) >= MIN_RATIO, detail))
    return results
