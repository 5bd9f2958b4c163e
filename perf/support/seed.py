"""Creates a guild of any size on disk, for a server that starts on it.

The data goes through the metadata store port in a few large transactions. It equals that of real
operations, without 10,000 HTTP calls, password hashes and commits.
"""

from __future__ import annotations

import asyncio
import base64
import hashlib
import os
import secrets
import shutil
import time
from dataclasses import dataclass
from pathlib import Path

from msgspec import Struct

from hearth.core.guilds.channels import Channel, ChannelType, Overwrite, OverwriteType
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Guild
from hearth.core.guilds.roles import Role
from hearth.core.ids import SnowflakeGenerator
from hearth.core.permissions import DEFAULT_PERMISSIONS, P
from hearth.core.users.models import Application, Token, User
from hearth.store.messages.log import LmdbLog
from hearth.store.metadata.store import SqlMetadataStore
from hearth.store.secret_key import load_secret_key

DATABASE = "metadata.db"
"""The metadata's file name in the data directory."""

BOT_FLAGS = 1 << 13 | 1 << 15 | 1 << 19
API = "/api/v10"


@dataclass(frozen=True)
class SeededGuild:
    """The created guild.

    `tokens`, `posts` and `gets` are files for c/load.c: one line for each member, and one request
    of the owner for each channel. The owner is not in `tokens`.
    """

    data: Path
    tokens: Path
    posts: Path
    gets: Path
    guild: int
    channels: list[int]
    roles: list[int]
    users: list[int]
    owner_token: str
    bot_token: str


def create_guild(data: Path, members: int, channels: int = 1, private: bool = False) -> SeededGuild:
    """Create a guild with `members` users, an owner and an administrator bot.

    If `private` is set, only role i sees channel i, and member j has role j modulo `channels`. So
    each channel has members / channels listeners.
    """
    prepare_directory(data, None)
    ids, wall_ms = SnowflakeGenerator(0), int(time.time() * 1000)

    def new() -> int:
        return ids.generate(wall_ms)

    entities: list[Struct] = []

    def person(name: str, bot: bool = False) -> tuple[int, str]:
        user = User(id=new(), username=name, global_name=None if bot else name.title(), bot=bot)
        stored, token = create_token(user.id, wall_ms)
        entities.extend([user, stored])
        return user.id, token

    guild_id = new()
    owner_id, owner_token = person("owner")
    bot_id, bot_token = person("bot", bot=True)
    channel_ids = [new() for _ in range(channels)]
    role_ids = [new() for _ in range(channels)] if private else []
    administrator = new()
    entities += [
        Application(id=bot_id, bot_id=bot_id, owner_id=owner_id, name="bot", flags=BOT_FLAGS),
        Guild(id=guild_id, name="Perf", owner_id=owner_id),
        Role(id=guild_id, guild_id=guild_id, name="@everyone", permissions=DEFAULT_PERMISSIONS),
        Role(
            id=administrator,
            guild_id=guild_id,
            name="bot",
            permissions=P.ADMINISTRATOR,
            position=1,
            managed=True,
            bot_id=bot_id,
        ),
    ]
    for i, role_id in enumerate(role_ids):
        entities.append(Role(id=role_id, guild_id=guild_id, name=f"role {i}", position=2 + i))
    for i, channel_id in enumerate(channel_ids):
        overwrites: tuple[Overwrite, ...] = ()
        if private:
            role = int(OverwriteType.ROLE)
            overwrites = (
                Overwrite(guild_id, role, 0, P.VIEW_CHANNEL),
                Overwrite(role_ids[i], role, P.VIEW_CHANNEL, 0),
            )
        entities.append(
            Channel(
                id=channel_id,
                guild_id=guild_id,
                type=ChannelType.GUILD_TEXT,
                name=f"channel-{i}",
                position=i,
                overwrites=overwrites,
            )
        )

    def joined(user_id: int, *roles: int) -> Member:
        return Member(guild_id=guild_id, user_id=user_id, joined_at_ms=wall_ms, roles=roles)

    entities += [joined(owner_id), joined(bot_id, administrator)]
    people = [person(f"member{i}") for i in range(members)]
    for i, (user_id, _) in enumerate(people):
        entities.append(joined(user_id, *([role_ids[i % channels]] if private else [])))
    asyncio.run(_store(data, entities))

    place = data.parent
    tokens, posts, gets = (place / f"{data.name}.{kind}" for kind in ("tokens", "posts", "gets"))
    tokens.write_text("".join(f"{token}\n" for _, token in people))
    paths = [f"{API}/channels/{channel_id}/messages" for channel_id in channel_ids]
    posts.write_text("".join(f"POST {path} {owner_token}\n" for path in paths))
    gets.write_text("".join(f"GET {path}?limit=50 {owner_token}\n" for path in paths))
    users = [user_id for user_id, _ in people]
    return SeededGuild(
        data, tokens, posts, gets, guild_id, channel_ids, role_ids, users, owner_token, bot_token
    )


def prepare_directory(data: Path, copied: Path | None) -> None:
    """Create an empty directory, or copy one. Files are linked, because nobody changes them."""
    shutil.rmtree(data, ignore_errors=True)
    data.mkdir(parents=True)
    if copied is not None:
        shutil.copytree(copied, data, ignore=shutil.ignore_patterns("blobs"), dirs_exist_ok=True)
        blobs = copied / "blobs"
        one_disk = data.stat().st_dev == blobs.stat().st_dev
        copy = os.link if one_disk else shutil.copy2
        shutil.copytree(blobs, data / "blobs", copy_function=copy)


def create_token(user_id: int, wall_ms: int) -> tuple[Token, str]:
    """Return a new token, as stored and as sent."""
    owner = base64.urlsafe_b64encode(str(user_id).encode()).rstrip(b"=").decode()
    moment = base64.urlsafe_b64encode((wall_ms // 1000).to_bytes(5, "big")).rstrip(b"=")
    token = f"{owner}.{moment.decode()}.{secrets.token_urlsafe(32)}"
    digest = hashlib.sha256(token.encode()).digest()
    return Token(hash=digest, user_id=user_id, created_at_ms=wall_ms), token


async def _store(data: Path, entities: list[Struct]) -> None:
    """Store the metadata, and the message log without which the server would not start."""
    load_secret_key(data)
    store = await SqlMetadataStore.open(data / DATABASE)
    await store.commit(entities, [])
    await store.close()
    await LmdbLog(data / "messages", lambda results: None).close()
