"""Writes exports in DiscordChatExporter's JSON format. All content is invented.

`python -m tests.support.samples.dce_export FOLDER MESSAGES` writes one of any size.
"""

import json
import random
import sys
from collections.abc import Iterable, Iterator
from datetime import UTC, datetime
from hashlib import sha256
from pathlib import Path
from typing import Any

from hearth.core.ids import created_ms, first_id
from tests.support.samples.images import still

Data = dict[str, Any]

START_MS = 1_614_859_200_000
GUILD_ID = first_id(START_MS - 86_400_000)
CATEGORY_ID = GUILD_ID + 200
KEEPERS = {"id": str(GUILD_ID + 101), "name": "Keepers", "color": "#E91E63", "position": 2}
GUESTS = {"id": str(GUILD_ID + 102), "name": "Guests", "color": None, "position": 1}

_WORDS = "the a so now then game we you play tonight is in for yes no maybe patch build fix it nice"


def id_at(minute: float) -> int:
    """Return the ID of a message that was written so many minutes after the start."""
    return first_id(START_MS + int(minute * 60_000))


def user(
    number: int, name: str, nickname: str = "", roles: Iterable[Data] = (), **more: Any
) -> Data:
    """Return an author. Its ID is `user_id(number)`."""
    return {
        "id": str(user_id(number)),
        "name": name,
        "discriminator": "0000",
        "nickname": nickname or name,
        "color": None,
        "isBot": False,
        "roles": list(roles),
        "avatarUrl": f"https://cdn.example/embed/avatars/{number % 6}.png",
    } | more


def user_id(number: int) -> int:
    """Return the ID of an author."""
    return 700_000_000_000_000_000 + number


def emoji(name: str, id: int | None = None, url: str = "https://cdn.example/e.png") -> Data:
    """Return a standard emoji, or with an `id` a custom one."""
    return {"id": str(id or ""), "name": name, "code": name, "isAnimated": False, "imageUrl": url}


def attachment(id: int, url: str, name: str = "cat.png", size: int = 100) -> Data:
    """Return a file of a message."""
    return {"id": str(id), "url": url, "fileName": name, "fileSizeBytes": size}


def message(id: int, author: Data, content: str, type: str = "Default", **more: Any) -> Data:
    """Return a message."""
    return {
        "id": str(id),
        "type": type,
        "timestamp": datetime.fromtimestamp(created_ms(id) / 1000, UTC).isoformat(),
        "timestampEdited": None,
        "callEndedTimestamp": None,
        "isPinned": False,
        "content": content,
        "author": author,
        "attachments": [],
        "embeds": [],
        "stickers": [],
        "reactions": [],
        "mentions": [],
        "inlineEmojis": [],
    } | more


def channel(
    id: int,
    name: str,
    type: str = "GuildTextChat",
    parent: tuple[int, str] | None = (CATEGORY_ID, "Text Channels"),
) -> Data:
    """Return a channel. The `parent` of a thread is its channel."""
    return {
        "id": str(id),
        "type": type,
        "categoryId": parent and str(parent[0]),
        "category": parent and parent[1],
        "name": name,
        "topic": None,
    }


def write_channel(path: Path, channel: Data, messages: Iterable[Data], **head: Any) -> Path:
    """Write one file as the exporter does, one message at a time. `head` replaces other members."""
    start = {
        "guild": {"id": str(GUILD_ID), "name": "Old Home", "iconUrl": "https://cdn.example/i.png"},
        "channel": channel,
        "dateRange": {"after": None, "before": None},
        "exportedAt": "2022-01-01T09:30:00.1234567+00:00",
    } | head
    path.parent.mkdir(parents=True, exist_ok=True)
    count = 0
    with path.open("w", encoding="utf-8") as out:
        out.write(_indented(start).removesuffix("\n}") + ',\n  "messages": [')
        for count, item in enumerate(messages, 1):
            out.write(",\n    " if count > 1 else "\n    ")
            out.write(_indented(item).replace("\n", "\n    "))
        out.write(f'\n  ],\n  "messageCount": {count}\n}}')
    return path


def save_media(folder: Path, name: str, content: bytes) -> str:
    """Save a file as `--media` does, and return its path for a JSON file in `folder`."""
    stem, _, ending = name.rpartition(".")
    path = folder / "general.json_Files" / f"{stem}-{sha256(content).hexdigest()[:16]}.{ending}"
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content)
    return path.relative_to(folder).as_posix()


def write_export(
    folder: Path,
    messages: int,
    channels: int = 20,
    seed: int = 1,
    *,
    people: int = 800,
    file_every: int = 0,
) -> dict[int, int]:
    """Write the community `GUILD_ID`, and return the number of messages by channel ID.

    Some messages are replies, mention someone or have a reaction. With `file_every`, one in so
    many has an image.
    """
    rng = random.Random(seed)
    roles = [KEEPERS, GUESTS]
    authors = [user(n, f"user{n}", f"User {n}", roles[n % 3 :]) for n in range(1, people + 1)]
    image = save_media(folder, "cat.png", still()) if file_every else ""
    words = _WORDS.split()

    def said(channel_id: int, number: int, count: int) -> Iterator[Data]:
        for place in range(count):
            id, text = id_at(place) + number, " ".join(rng.choices(words, k=rng.randrange(1, 24)))
            item, other, luck = (
                message(id, rng.choice(authors), text),
                rng.choice(authors),
                rng.random(),
            )
            if luck < 0.1 and place:
                before = {"messageId": str(id_at(place - 1) + number), "channelId": str(channel_id)}
                item |= {"type": "Reply", "reference": before | {"guildId": str(GUILD_ID)}}
            elif luck < 0.15:
                item |= {"content": f"<@{other['id']}> {text}", "mentions": [other]}
            elif luck < 0.2:
                item["reactions"] = [{"emoji": emoji("👍"), "count": 1, "users": [other]}]
            if file_every and place % file_every == 0:
                item["attachments"] = [attachment(id + 1000, image)]
            yield item

    counts: dict[int, int] = {}
    for number in range(channels):
        id, name = CATEGORY_ID + 1 + number, f"channel-{number}" if number else "general"
        counts[id] = messages // channels + (number < messages % channels)
        path = folder / f"Old Home - Text Channels - {name} [{id}].json"
        write_channel(path, channel(id, name), said(id, number, counts[id]))
    return counts


def _indented(data: Data) -> str:
    return json.dumps(data, indent=2, ensure_ascii=False)


if __name__ == "__main__":
    write_export(Path(sys.argv[1]), int(sys.argv[2]))
