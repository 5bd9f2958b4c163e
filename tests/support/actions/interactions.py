"""A bot that receives and answers interactions."""

import asyncio
from typing import Any

import msgspec
import pytest

from hearth.core.operations import ANONYMOUS
from hearth.runtime.state.interactions import InteractionState
from tests.conformance.facts import response_errors
from tests.support.actions.app import BOB, TEXT, AppHarness
from tests.support.actions.commands import BOT, add_bots, slash
from tests.support.samples.components import Json, button, row

NOBODY = 0
CALLBACK = "create_interaction_response"


class InteractionEnv:
    """Bob and a bot in a channel. Each method is one request."""

    def __init__(self, app: AppHarness) -> None:
        self.app = app
        self.channel = TEXT

    async def events(self) -> list[tuple[str, int, Any]]:
        """Return the new events, each with its only receiver or 0, and forget them."""
        await asyncio.sleep(0)
        aggregate = await self.app.entry.load_aggregate(
            await self.app.entry.aggregate_id_of(self.channel) or 0
        )
        found = [
            (event.name, event.user_id if event.to == "user" else 0, event.data(aggregate))
            for commit in self.app.commits
            for event in commit.events
        ]
        self.app.commits.clear()
        return [(name, to, msgspec.json.decode(msgspec.json.encode(d))) for name, to, d in found]

    async def start(self, kind: int, data: Json, who: int = BOB, **more: Any) -> Json:
        """Start an interaction, and return it as the bot gets it."""
        self.app.clock.seconds += 1
        self.app.take_events()
        uploads = more.pop("uploads", ())
        body = {"type": kind, "application_id": BOT, "channel_id": self.channel, "nonce": "n"}
        await self.app.call(
            "create_interaction", who, body | {"data": data} | more, uploads=uploads
        )
        (name, bot, got), (_, user, own) = await self.events()
        assert (name, bot, user) == ("INTERACTION_CREATE", BOT, who)
        assert own == {"id": got["id"], "nonce": "n", "answer_seconds": 3}
        return got

    async def command(self, form: Json | None = None) -> Json:
        """Register a command, and return the `data` that runs it."""
        created = await self.app.call(
            "create_application_command", BOT, form or slash("ping"), application_id=BOT
        )
        return {"id": created["id"], "version": created["version"]}

    async def run(self) -> Json:
        """Run /ping."""
        return await self.start(2, await self.command())

    async def buttons(self, *components: Json) -> Json:
        """Let the bot post a message with components."""
        body = {"content": "Pick", "components": [row(*components or [button()])]}
        return await self.app.call("create_message", BOT, body, channel_id=self.channel)

    async def click(self, message: Json, who: int = BOB, **more: Any) -> Json:
        """Press the button "b"."""
        data = {"component_type": 2, "custom_id": "b"}
        return await self.start(3, data, who, message_id=message["id"], **more)

    async def submit(self, opener: Json, who: int = BOB) -> Json:
        """Submit `FORM`."""
        parts = [{"type": 18, "component": {"custom_id": "name", "value": "Bob"}}]
        return await self.start(
            5, {"id": opener["id"], "custom_id": "form", "components": parts}, who
        )

    async def answer(self, got: Json, kind: int, data: Json | None = None, **more: Any) -> Json:
        """Send the first answer."""
        at = {"interaction_id": int(got["id"]), "interaction_token": got["token"]}
        body = {"type": kind} | ({} if data is None else {"data": data})
        query = {"with_response": "1"}
        reply = await self.app.call(CALLBACK, NOBODY, body, query=query, **at, **more)
        assert response_errors(CALLBACK, reply) == []
        return reply

    async def say(self, got: Json, **data: Any) -> Json:
        """Answer with a message, and return it."""
        return (await self.answer(got, 4, {"content": "Pong"} | data))["resource"]["message"]

    async def hook(self, name: str, got: Json, body: Json | None = None, **more: Any) -> Any:
        """Call an operation of webhooks with the token."""
        at = {"webhook_id": BOT, "webhook_token": got["token"]} | more
        reply = await self.app.call(name, NOBODY, body, **at)
        assert reply is None or response_errors(name, reply) == []
        return reply

    async def follow(self, got: Json, **body: Any) -> Json:
        """Send a follow-up."""
        return await self.hook("execute_webhook", got, {"content": "More"} | body)

    async def history(self) -> list[Json]:
        """Return the messages that Bob reads, oldest first."""
        return (await self.app.call("list_messages", BOB, channel_id=self.channel))[::-1]

    async def restart(self) -> None:
        """Let the owner forget what it has in memory about interactions."""
        leader = self.app.leader
        await leader.interactions.flush()
        leader.interactions = InteractionState(leader.metadata, leader.tasks)


@pytest.fixture
async def play(app: AppHarness) -> InteractionEnv:
    await add_bots(app)
    app.principals[NOBODY] = ANONYMOUS
    return InteractionEnv(app)
