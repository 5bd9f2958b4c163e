"""The most expensive input that one account may send."""

import asyncio
import gzip
import random
import re
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from contextlib import suppress
from functools import partial
from typing import Any

import aiohttp
from msgspec.json import encode

from hearth.actions.all import MODULES
from hearth.core.guilds.channels import MAX_GUILD_CHANNELS, MAX_GUILD_OVERWRITES
from hearth.core.json_limits import MAX_ITEMS
from hearth.core.operations import OPERATIONS
from hearth.net.rest.bodies import MAX_PARTS
from hearth.runtime.rate_limits import GLOBAL_REQUESTS_PER_S
from perf.support.turns.account import Account
from tests.support.samples.oversized_requests import fields_of

assert MODULES

Case = tuple[str, Callable[[], Awaitable[object]]]

BURST = GLOBAL_REQUESTS_PER_S
"""How many requests the default rate limit lets an account send at once."""

MARKDOWN = {
    "words": "lorem ipsum ",
    "emphasis": "*_~~||a",
    "formula": "Aa_Aa___Aa = A._a * ( - A_a ** ",
    "links": "[a](https://a.example/(",
    "addresses": "https://a.example/%41 ",
    "quoted code": "> ```\n{\n",
    "lists": "- > # a\n  ",
    "tables": "|a|b|\n|-|-|\n|#1|$`x`$|\n\n",
    "mentions": "<@1><#1><@&1><t:1:R>",
    "shortcodes": ":a::smile:",
    "combining marks": "a\u0301\u0316\u0301\u0316",
    "look-alikes": "\u0430\u200b\ufdfa\u00df\U0001d41a ",
    "emoji": "\U0001f468\u200d\U0001f469\u200d",
}
"""The part that each kind of text repeats."""

FULL = "full community: "
"""The start of those cases' names."""

_RULES_PATH = "/guilds/{guild_id}/auto-moderation/rules"


def repeat(part: str, length: int) -> str:
    """Return a text of `length` characters."""
    return (part * length)[:length]


def fullest_message(part: str) -> dict[str, Any]:
    """Return a message whose content, embeds and their URLs are as long as they can be."""
    embeds: list[dict[str, Any]] = []
    for number in range(10):
        url = f"https://a.example/{number}" + repeat("%41_", 2000)
        text = f"{number}{repeat(part, 590)}"
        embeds.append(
            {
                "description": text,
                "url": url,
                "image": {"url": url + "a"},
                "thumbnail": {"url": url + "b"},
                "author": {"name": "a", "url": url + "c", "icon_url": url + "d"},
                "footer": {"text": "a", "icon_url": url + "e"},
            }
        )
    return {"content": repeat(part, 4000), "embeds": embeds}


def costliest_rules() -> dict[str, dict[str, list[str]]]:
    """Return triggers that are just cheap enough to be saved."""
    rng = random.Random(1)

    def words(letters: str, count: int) -> list[str]:
        return ["".join(rng.choices(letters, k=60)) for _ in range(count)]

    return {
        "long keywords": {"keyword_filter": words("abcdefß", 1000), "allow_list": words("ab", 100)},
        "dense keywords": {"keyword_filter": ["a" * length for length in range(2, 9)]},
        "patterns": {"regex_patterns": [f"a.{{{280 + number}}}c" for number in range(10)]},
    }


def rule_body(trigger: dict[str, list[str]]) -> dict[str, Any]:
    """Return an enabled keyword rule that blocks messages."""
    fixed = {"name": "a", "event_type": 1, "trigger_type": 1, "enabled": True}
    return {**fixed, "actions": [{"type": 1}], "trigger_metadata": trigger}


async def list_cases(account: Account, *, stride: int) -> AsyncIterator[Case]:
    """Yield all cases. With a `stride`, the largest bodies are only sampled."""
    await account.client.connect()
    for case in _texts(account, ""):
        yield case
    async for case in _automod(account):
        yield case
    for case in (*_forms(account), *_gateway(account)):
        yield case
    for case in _largest_bodies(account, stride):
        yield case
    async for name, run in _full_community(account):
        yield FULL + name, run


def _texts(account: Account, suffix: str) -> Iterator[Case]:
    for name, part in MARKDOWN.items():
        yield f"fullest message: {name}{suffix}", partial(_post, account, fullest_message(part), 1)
    for name in ("emphasis", "look-alikes"):
        body = {"content": repeat(MARKDOWN[name], 4000)}
        yield f"{BURST} messages: {name}{suffix}", partial(_post, account, body, BURST)


def _post(account: Account, body: object, count: int) -> Awaitable[None]:
    return account.post_at_once([encode(body)] * count)


async def _burst(account: Account, method: str, path: str, body: bytes | None = None) -> None:
    await asyncio.gather(*(account.send(method, path, body) for _ in range(BURST)))


async def _automod(account: Account) -> AsyncIterator[Case]:
    letters = "".join(random.Random(1).choices("ab", k=4000))
    for name, trigger in costliest_rules().items():
        body = rule_body(trigger)
        for _ in range(2):
            yield f"save a rule: {name}", partial(account.must, "POST", _RULES_PATH, body)
        for text in ("a" * 4000, letters, letters[:60]):
            for count in (1, BURST):
                label = f"{count} × {len(text)} characters against {name}"
                yield label, partial(_post, account, {"content": text}, count)
    for case in _texts(account, ", with six rules"):
        yield case
    for rule in await account.must("GET", _RULES_PATH):
        await account.must("DELETE", f"{_RULES_PATH}/{rule['id']}")


def _forms(account: Account) -> Iterator[Case]:
    send = partial(account.send, "POST", "/channels/{channel_id}/messages")
    parts = aiohttp.FormData(default_to_multipart=True)
    for number in range(MAX_PARTS):
        parts.add_field(f"field{number}", "é" * 5000)
    yield "multipart with all parts", partial(send, parts)
    yield "escaped form", partial(send, aiohttp.FormData({"content": "é" * 170_000}))
    bomb = gzip.compress(encode({"image": "a" * (100 << 20)}), compresslevel=1)
    yield "a gzip bomb", partial(_send_compressed, account, bomb)
    yield "nested JSON", partial(send, b"[" * 70_000)
    values = encode({"embeds": [{"fields": [{"name": 1, "value": 1}] * 1000}] * 40})
    burst = partial(_burst, account, "PATCH", "/guilds/{guild_id}")
    yield f"{BURST} bodies of many values", partial(burst, values)
    yield f"{BURST} long lists", partial(burst, encode({"features": ["a"] * MAX_ITEMS}))


async def _send_compressed(account: Account, body: bytes) -> None:
    headers = {"Content-Type": "application/json", "Content-Encoding": "gzip"}
    with suppress(aiohttp.ClientError):  # The server may close the connection on the rest.
        await account.client.post("/images/convert", data=body, headers=headers)


def _gateway(account: Account) -> Iterator[Case]:
    guild_id, gateway = account.ids["guild_id"], account.client.gateway
    assert gateway is not None
    ranges = {id: [[0, 99], [100, 199], [200, 299]] for id in account.channels[:5]}
    activity = {"name": "a", "type": 0, "state": MARKDOWN["combining marks"] * 20}
    commands: dict[str, tuple[int, object]] = {
        "presences": (3, {"status": "online", "activities": [activity] * 20}),
        "nested presences": (3, {"status": "idle", "activities": [{"a": [[[[{}]]]] * 1000}]}),
        "member lists": (37, {"subscriptions": {guild_id: {"channels": ranges, "threads": True}}}),
        "member requests": (8, {"guild_id": guild_id, "user_ids": [*range(1, 101)]}),
    }

    async def send_burst(op: int, data: object) -> None:
        # A new connection has a new rate limit, of 120 commands.
        await account.client.close()
        gateway = await account.client.connect()
        for _ in range(100):
            await gateway.send(op, data)
        await gateway.send(1, None)
        await gateway.other(11)

    for name, command in commands.items():
        yield f"100 gateway commands: {name}", partial(send_burst, *command)


def _largest_bodies(account: Account, stride: int) -> Iterator[Case]:
    """Overfill each list, map and string of each operation that the account can reach."""
    seen, number = set[type](), 0
    for operation in OPERATIONS.values():
        is_reachable = set(re.findall(r"{(\w+)}", operation.path)) <= account.ids.keys()
        if not (operation.path and operation.body and is_reachable):
            continue
        for field in fields_of(operation.body, seen):
            if (number := number + 1) % stride:
                continue
            for label, body in field.overfilled(operation.body_bytes):
                send = partial(account.send, operation.method, operation.path, body)
                yield f"{operation.name}: {field.name}, {label}", send


async def _full_community(account: Account) -> AsyncIterator[Case]:
    guild = "/guilds/{guild_id}"
    while (await account.send("POST", f"{guild}/roles", {})).status < 300:
        pass
    roles = await account.must("GET", f"{guild}/roles")
    rng = random.Random(1)

    def make_channel() -> dict[str, Any]:
        chosen = rng.sample(roles, MAX_GUILD_OVERWRITES // MAX_GUILD_CHANNELS)
        overwrites = [{"id": role["id"], rng.choice(("allow", "deny")): "1024"} for role in chosen]
        return {"name": "a", "topic": "a" * 1024, "permission_overwrites": overwrites}

    while (await account.send("POST", f"{guild}/channels", make_channel())).status < 300:
        pass
    channels = await account.must("GET", f"{guild}/channels")
    assert len(channels) == MAX_GUILD_CHANNELS
    yield "create roles and channels", partial(asyncio.sleep, 0)
    yield "list all channels", partial(account.must, "GET", f"{guild}/channels")
    yield f"list all channels {BURST} times", partial(_burst, account, "GET", f"{guild}/channels")
    for name, rows in (("channels", channels), ("roles", roles[1:])):
        order = [{"id": row["id"], "position": n} for n, row in enumerate(reversed(rows), 1)]
        yield f"reorder all {name}", partial(account.must, "PATCH", f"{guild}/{name}", order)
    everyone = f"{guild}/roles/{{guild_id}}"
    yield "change @everyone", partial(account.must, "PATCH", everyone, {"permissions": "0"})
    yield "create a template", partial(account.send, "POST", f"{guild}/templates", {"name": "a"})
    for template in await account.must("GET", f"{guild}/templates"):
        path = f"/guilds/templates/{template['code']}"
        yield "show the template", partial(account.must, "GET", path)
        yield f"show the template {BURST} times", partial(_burst, account, "GET", path)
        yield "use the template", partial(account.must, "POST", path, {"name": "Copy"})
    yield "delete a role", partial(account.must, "DELETE", f"{guild}/roles/{roles[1]['id']}")
    await account.client.close()
    yield "log in", partial(account.client.connect, transport="zlib-stream")
