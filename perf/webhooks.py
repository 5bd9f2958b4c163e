"""Measures posting through a webhook against posting by a bot."""

from __future__ import annotations

import json
from http.client import HTTPConnection

from perf import harness, peers, seed
from perf.harness import Server, median, say, spread
from perf.rows import Figure, Scale, Values, loaded, ratios, row, world

LEAST = 0.95


def _webhook_path(server: Server, made: seed.World) -> str:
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


@row("webhook", "webhook.wait")
def webhook(scale: Scale) -> list[Figure]:
    # Many short turns, because the speed of a machine changes within seconds.
    seconds, made = 1, world(1)
    with loaded(peers.hearth, made.data) as (server, load):
        path = _webhook_path(server, made)
        lines = {
            "bot": f"POST {seed.API}/channels/{made.channels[0]}/messages Bot {made.bot_token}",
            "webhook": f"POST {path}",
            "webhook.wait": f"POST {path}?wait=true",
        }
        rates: dict[str, Values] = {kind: [] for kind in lines}
        requests = harness.BUILD / "requests"
        for i, order in enumerate(harness.rounds(scale.of(scale.rounds * 5, 1), list(lines))):
            for kind in order:
                requests.write_text(f"{lines[kind]}\n")
                load.run(requests=requests, conns=32, seconds=0.2, size=400)
                answer = load.run(requests=requests, conns=32, seconds=seconds, size=400)
                rates[kind].append(answer["acked"] / answer["seconds"])
            say(f"  round {i + 1}: " + ", ".join(f"{k} {v[-1]:.0f}/s" for k, v in rates.items()))
    figures: list[Figure] = []
    for kind in ("webhook", "webhook.wait"):
        against = ratios(rates[kind], rates["bot"])
        result = f"{spread(against, 3)}; {median(rates[kind]):.0f} a second"
        detail = {kind: rates[kind], "bot": rates["bot"]}
        figures.append(Figure(kind, result, f"≥ {LEAST}", median(against) >= LEAST, detail))
    return figures
