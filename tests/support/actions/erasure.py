"""Messages with all their copies, and what remains after an erasure."""

import asyncio
import re
from typing import Any

from hearth.actions.messages.consumers import unread
from hearth.core.errors import ApiError
from hearth.server.storage.compaction import finish_pending
from hearth.store.metadata.schema import TABLES
from tests.support.actions.app import ANN, BOB, CAT, AppHarness
from tests.support.actions.attachments import uploaded_file
from tests.support.actions.undo import GUILD_PARAMS, wait_for_deletions

MESSAGE = {"text", "embed", "file", "alt", "question", "answer", "news"}
TITLES = {"lonely", "answered", "thread"}
IN_POSTS = {"body"}
WRITTEN = MESSAGE | TITLES | IN_POSTS


def marks(value: object) -> set[str]:
    """Return the marked words in anything. `zqtext0` is the word `text`."""
    return {*re.findall(r"zq([a-z]+)0", repr(value))}


async def remains(app: AppHarness) -> dict[str, set[str]]:
    """Return each marked word that is stored anywhere, with the places that have it."""
    runtime: Any = app.leader
    await wait_for_deletions(app)
    # One leader's work changes copies in the others, whose consumers then follow.
    while True:
        rows = await app.log.last_rows()
        await app.run_job(finish_pending)
        if app.cluster is None or rows == await app.log.last_rows():
            break
    leaders: Any = app.leaders
    stores = {"log": [await r.log.page(id, 999) for r in leaders for id in await r.log.channels()]}
    stores["index"] = [
        await index._read(lambda c: c.all("SELECT * FROM documents"))
        for leader in leaders
        for index in leader.search.indexes()
    ]
    stores |= await runtime.metadata._database.read(
        lambda c: {t.name: t.few(c, "") for t in TABLES}
    )
    found: dict[str, set[str]] = {}
    for place, rows in stores.items():
        for word in marks(rows):
            found.setdefault(word, set()).add(place)
    return found


class Scene:
    """Bob has written in Ann's community, and copies have spread to Cat's community and a DM."""

    def __init__(self, app: AppHarness) -> None:
        self.app = app
        self.messages: list[int] = []
        self.threads: list[int] = []

    async def call(self, name: str, who: int, body: Any = None, **params: Any) -> Any:
        self.app.clock.seconds += 3
        return await self.app.call(name, who, body, **params)

    async def make(self, name: str, who: int, body: Any, **params: Any) -> int:
        return int((await self.call(name, who, body, **params))["id"])

    async def forward(self, channel_id: int, message_id: int, to: int) -> int:
        source = {"type": 1, "channel_id": str(channel_id), "message_id": str(message_id)}
        return await self.make("create_message", CAT, {"message_reference": source}, channel_id=to)

    async def write(self) -> None:
        make = self.make
        self.news = news = await make(
            "create_guild_channel", ANN, {"name": "n", "type": 5}, **GUILD_PARAMS
        )
        self.forum = await make(
            "create_guild_channel", ANN, {"name": "f", "type": 15}, **GUILD_PARAMS
        )
        club = await self.call("create_my_guild", CAT, {"name": "Club"})
        self.inbox = int(club["system_channel_id"])
        self.dm = await make("create_dm", CAT, {"recipient_id": str(ANN)})
        await self.call("follow_channel", CAT, {"webhook_channel_id": self.inbox}, channel_id=news)
        poll = {
            "question": {"text": "zqquestion0"},
            "answers": [{"poll_media": {"text": "zqanswer0"}}],
        }
        rich = {
            "content": f"zqtext0 <@{CAT}>",
            "embeds": [{"title": "zqembed0"}],
            "attachments": [{"id": 0, "description": "zqalt0"}],
        }
        file = await uploaded_file(self.app, filename="zqfile0.txt")
        self.messages = [
            await make("create_message", BOB, body, channel_id=news, uploads=files)
            for body, files in ((rich, [file]), ({"poll": poll}, []), ({"content": "zqnews0"}, []))
        ]
        text, vote, published = ({"channel_id": news, "message_id": id} for id in self.messages)
        await self.call("crosspost_message", BOB, **published)
        await self.call("create_poll_vote", ANN, {"answer_ids": [1]}, **vote)
        await self.call("poll_expire", BOB, **vote)
        await self.call("create_pin", ANN, **text)
        await self.call("save_message", CAT, **text)
        reply = {"content": "so?", "message_reference": {"message_id": str(self.messages[0])}}
        await make("create_message", ANN, reply, channel_id=news)
        await self.forward(self.inbox, await self.forward(**text, to=self.inbox), self.dm)
        for name in ("zqlonely0", "zqanswered0"):
            post = {"name": name, "message": {"content": "zqbody0"}}
            self.threads.append(await make("create_thread", BOB, post, channel_id=self.forum))
        answered = self.threads[1]
        await make("create_message", ANN, {"content": "an answer"}, channel_id=answered)
        await self.forward(answered, answered, self.inbox)
        await self.call("update_channel", ANN, {"archived": True}, channel_id=answered)
        self.threads.append(
            await make("create_thread", BOB, {"name": "zqthread0"}, channel_id=news)
        )
        await self.app.run_job(unread.step)  # A ban finds archived threads by their counters.

    async def shown(self) -> set[str]:
        """Return the marked words that Cat reads in messages, lists and searches."""
        await remains(self.app)
        channels = self.news, self.inbox, self.dm, *self.threads
        replies = [
            *(self.call("list_messages", CAT, channel_id=id) for id in channels),
            *(self.call("get_channel", CAT, channel_id=id) for id in channels),
            self.call("list_pins", CAT, channel_id=self.news),
            self.call("thread_search", CAT, channel_id=self.forum),
            self.call("list_saved_messages", CAT),
            self.call("list_recent_mentions", CAT),
        ]
        found = await asyncio.gather(*replies, return_exceptions=True)
        assert all(isinstance(reply, list | dict | ApiError) for reply in found)
        return marks(found)

    async def delete_each(self, who: int) -> None:
        for id in self.messages:
            await self.call("delete_message", who, channel_id=self.news, message_id=id)

    async def delete_channels(self, *ids: int) -> None:
        for id in ids:
            await self.call("delete_channel", ANN, channel_id=id)

    async def ban(self, who: int = ANN) -> None:
        await self.call(
            "ban_user_from_guild",
            who,
            {"delete_message_seconds": 3600},
            user_id=BOB,
            **GUILD_PARAMS,
        )
