"""Compares a finished move with a fresh import of the same source, and with Discord itself."""

import re
from collections import Counter
from difflib import unified_diff
from operator import itemgetter
from typing import Any

from tests.support.bridge_walk.steps import BridgeWalk
from tests.support.harness import Client, Server
from tests.support.integration.bridge import Bridge
from tests.support.integration.discord_import import BotImport, got, history

_TOKEN = re.compile(r"t[0-9]+x")
_THREAD_NOTICE = 18


async def read_guild(it: Bridge, reader: Client) -> list[tuple[str, Any]]:
    """Return each message with the name of its channel or thread."""
    threads = (await got(reader, f"{it.at}/threads/active"))["threads"]
    names = {str(it.text): "general"} | {thread["id"]: thread["name"] for thread in threads}
    return [(name, each) for id, name in names.items() for each in await history(reader, id)]


def _describe(place: str, message: Any) -> str:
    """Return what a reader sees of a message. IDs and times differ between copies."""
    poll = message.get("poll") or {}
    votes = poll.get("results", {}).get("answer_counts", ())
    reactions = [each for each in message.get("reactions", ()) if each["emoji"]["name"] != "🚫"]
    facts = {
        "place": place,
        "type": message["type"],
        "content": message["content"],
        "author": message["author"]["id"],
        "files": [(file["filename"], file["size"]) for file in message["attachments"]],
        "embeds": [(embed.get("title"), embed.get("footer")) for embed in message["embeds"]],
        "forward": [each["message"]["content"] for each in message.get("message_snapshots", ())],
        "poll": [poll.get("question"), [vote["count"] for vote in votes if vote["count"]]],
        "reactions": [(each["emoji"]["name"], each["count"]) for each in reactions],
        "pinned": message["pinned"],
        "has_reference": "message_reference" in message,
    }
    return str(facts)


async def compare_with_import(walk: BridgeWalk, fresh: Server) -> None:
    """Hearth has exactly the messages from Discord that a fresh import brings, in their order."""
    it, owner = walk.it, fresh.create_user(f"owner{walk.it.number}")
    run = BotImport(fresh, owner, token=it.bot.token)
    await run.reach("checked")
    await run.step("start", "done")
    expected = []
    for place, message in await read_guild(it, owner):
        author = message["author"]
        is_copy = "Hearth" in author["username"] or author["id"] == str(it.bot.id)
        is_moderated = walk.moderated & {*_TOKEN.findall(message["content"])}
        if not (is_copy or is_moderated or message["type"] == _THREAD_NOTICE):
            # Bob has claimed Eve's messages.
            author["id"] = str(it.bob.id) if author["id"] == str(it.eve.id) else author["id"]
            expected.append((place, _describe(place, message)))
    await owner.close()
    found = [
        (place, _describe(place, message))
        for place, message in await read_guild(it, it.ann)
        if message["type"] != _THREAD_NOTICE
        and (message.get("bridge") == "inbound" or message["content"].startswith("old-"))
    ]
    expected, found = (
        [text for _, text in sorted(it, key=itemgetter(0))] for it in (expected, found)
    )
    assert found == expected, "\n".join(unified_diff(expected, found, "import", "bridge", n=1))


async def compare_with_discord(walk: BridgeWalk) -> None:
    """Discord has each of Hearth's messages once, and nothing private or retracted."""
    it = walk.it
    assert not (leaked := walk.secret & {*_TOKEN.findall(str(it.front.bodies))}), leaked
    remote = await read_guild(it, it.mod)
    posts = [each["content"] for _, each in remote if "Hearth" in each["author"]["username"]]
    counts = Counter(_TOKEN.findall(" ".join(posts)))
    assert not (left := walk.retracted & {*counts, *(place for place, _ in remote)}), left
    for _, message in await read_guild(it, it.ann):
        note, token = message.get("bridge"), message["content"]
        is_own = note != "inbound" and message["type"] != _THREAD_NOTICE
        if is_own and _TOKEN.fullmatch(token) and token not in walk.secret:
            # A thread whose title was written for fewer people can't exist on Discord.
            assert (note, counts[token]) in ((None, 1), ("no_thread", 0)), message
