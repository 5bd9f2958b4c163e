"""A bridge in one process, which takes steps only when the test asks for them."""

import logging
from collections.abc import AsyncIterator
from contextlib import nullcontext
from math import inf
from typing import Any

import pytest
from msgspec.structs import replace

from hearth.actions.imports import sync
from hearth.actions.imports.bridge import poster, worker
from hearth.actions.imports.bridge.service import create_worker, finish_channels
from hearth.actions.imports.job import ImportJob, encrypt_bot_token
from hearth.actions.imports.throttle import ImportThrottle
from hearth.actions.messages.consumers.journal import drain
from hearth.actions.messages.render import decode_messages, try_fetch_message
from hearth.actions.webhooks import crossposts
from hearth.core.guilds.members import Member
from hearth.core.imports.bridge.ports import RemoteEvent
from hearth.core.messages.log import EntryKind, LogEntry
from hearth.core.messages.record import encode_record
from tests.support.actions.accounts import register
from tests.support.actions.app import BOB, AppHarness
from tests.support.actions.console import run_admin
from tests.support.actions.fake_bridge import FakeBridge
from tests.support.actions.fake_source import OLD, TALK, THREAD
from tests.support.actions.import_runs import ImportEnv


class BridgeEnv:
    """An imported guild with its owner and bob. One of its channels is bridged."""

    def __init__(self, move: ImportEnv, discord: FakeBridge, job: ImportJob) -> None:
        self.move, self.discord, self.job = move, discord, job
        self.app, self.runtime, self.clock = move.app, move.runtime, move.app.clock
        self.id = TALK
        self.worker: worker.ChannelWorker

    async def call(self, name: str, body: Any = None, who: int = 0, **params: Any) -> Any:
        """Run an operation, by default as the owner and on the guild."""
        self.clock.seconds += 0.01
        params = params if "channel_id" in params else {"guild_id": OLD, **params}
        return await self.app.call(name, who or self.move.owner, body, **params)

    async def pick(self, enabled: bool = True, **more: Any) -> None:
        """Connect, resume or disconnect the channel."""
        await self.call("set_channel_bridge", {"enabled": enabled, **more}, channel_id=self.id)

    async def connect(self, id: int = 0, **more: Any) -> None:
        """Pick a channel, and let it go live."""
        self.id = id or self.id
        await self.pick(**more)
        await self.restart()
        await self.settle()

    async def restart(self) -> None:
        """Replace the channel's worker, as a restart does."""
        row = await self.runtime.metadata.get_bridged_channel(self.id)
        self.worker = await create_worker(self.job, self.discord, row)
        self.discord.notify = self.worker.notify
        await self.worker.check_data()
        self.worker.is_checked.set()

    async def settle(self) -> None:
        """Take steps until none is due."""
        self.worker.notify(RemoteEvent())
        for _ in range(500):
            self.worker.writable.clear()
            wait_s = await self.worker.take(self.worker.write)
            wait_s = min(wait_s, await self.worker.take(self.worker.read))
            if wait_s < inf:
                self.clock.seconds += wait_s + 0.001
            elif not self.worker.writable.is_set():
                return
        pytest.fail("The bridge never rests")

    async def queue_changes(self) -> None:
        """Put the latest changes into the queue, without sending them."""
        await drain(self.runtime, crossposts.NAME, crossposts.derive, rounds=1)

    async def fail(self, error: Exception) -> None:
        """Take steps until one raises an error like this one."""
        with pytest.raises(type(error)) as caught:
            await self.settle()
        assert caught.value.args == error.args

    async def compare(self) -> None:
        """Let the bridge look for changes that no event has reported."""
        self.worker.notify(RemoteEvent(has_gap=True))
        await self.settle()

    async def sync(self) -> None:
        """Run a round of the import, which reads the unconnected channels."""
        await sync._sync_once(self.job, self.discord, ImportThrottle(self.runtime), is_first=False)

    async def block(self, word: str, action: dict[str, Any] | None = None) -> None:
        """Add an AutoMod rule, by default one that blocks."""
        rule = {"name": "Words", "event_type": 1, "trigger_type": 1, "enabled": True}
        rule |= {"trigger_metadata": {"keyword_filter": [word]}, "actions": [action or {"type": 1}]}
        await self.call("create_auto_moderation_rule", rule)

    async def finish(self) -> dict[str, int]:
        """Finish the channel, and return its gaps."""
        await finish_channels(self.job)
        return {gap["reason"]: gap["count"] for gap in (await self.call("get_bridge"))["gaps"]}

    async def status(self, *fields: str) -> list[Any]:
        """Return fields of the channel on the owner's page."""
        channels = (await self.call("get_bridge"))["channels"]
        return [each[key] for each in channels for key in fields if each["id"] == str(self.id)]

    async def say(self, text: str, channel_id: int = TALK, **more: Any) -> int:
        """Send a message as bob."""
        sent = await self.call(
            "create_message", {"content": text}, BOB, channel_id=channel_id, **more
        )
        return int(sent["id"])

    async def send(self, *texts: str) -> list[int]:
        """Send messages, and let them cross."""
        ids = [await self.say(text) for text in texts]
        await self.settle()
        return ids

    def use_up_budget(self) -> None:
        """Make the next messages share a post."""
        while self.worker.link.budget.spare(self.clock.now()):
            self.worker.link.budget.record(self.clock.now())

    async def edit(self, id: int, text: str | None) -> None:
        """Edit one of bob's messages, or delete it."""
        name = "delete_message" if text is None else "update_message"
        await self.call(name, {"content": text}, BOB, channel_id=TALK, message_id=id)

    async def alter(self, id: int, **fields: Any) -> None:
        """Change a stored message."""
        message = replace(await try_fetch_message(self.runtime, TALK, id), **fields)
        entry = LogEntry(EntryKind.UPDATE, TALK, id, encode_record(message))
        await self.runtime.append(await self.runtime.load_aggregate(OLD), entry)

    async def mark(self, id: int, channel_id: int = TALK) -> str | None:
        """Return what a message says about the bridge."""
        return (await try_fetch_message(self.runtime, channel_id, id)).bridge

    async def texts(self, channel_id: int = TALK) -> list[str]:
        """Return the texts in Hearth, without alerts and system messages."""
        messages = decode_messages(await self.runtime.log.page(channel_id, 1000))
        return [m.content for m in reversed(messages) if m.author_id != OLD and m.type in (0, 19)]

    async def start_thread(self, name: str, message_id: int = 0) -> int:
        """Start a thread as bob, and write its name into it."""
        operation = "create_thread_from_message" if message_id else "create_thread"
        params = {"channel_id": TALK} | ({"message_id": message_id} if message_id else {})
        id = int((await self.call(operation, {"name": name, "type": 11}, BOB, **params))["id"])
        await self.say(name, id)
        return id

    async def threads(self) -> dict[str, int]:
        """Return Hearth's open threads by name."""
        threads = (await self.call("get_active_guild_threads"))["threads"]
        return {each["name"]: int(each["id"]) for each in threads}

    async def overwrite(self, id: int, deny: int) -> None:
        """Deny permissions to a role, or to bob, in Hearth's channel."""
        body = {"type": int(id == BOB), "deny": str(deny)}
        await self.call("set_channel_permission_overwrite", body, channel_id=TALK, overwrite_id=id)

    async def claim(self) -> None:
        """Give eve's messages to bob."""
        names = {"guild": str(OLD), "author": "eve", "user": "bob"}
        await run_admin(self.app, "steer_author_as_operator", step="assign", **names)

    async def undo(self) -> None:
        """Undo the last action of a moderator."""
        [action, *_] = (await self.call("list_moderator_actions", query={"limit": "1"}))["actions"]
        await self.call("undo_moderator_actions", {"action_ids": [action["id"]]})


@pytest.fixture
async def imported(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> AsyncIterator[BridgeEnv]:
    """Yield a followed import without a task. A logged error fails the test."""
    monkeypatch.setattr(poster, "SETTLE_S", 0)
    monkeypatch.setattr(worker, "MIN_RETRY_DELAY_S", 0)
    app = await AppHarness.build(1)
    runtime, discord = app.leader, FakeBridge(app.clock)
    discord.say(THREAD, [0])
    discord.say(THREAD, [1], content="")  # The import leaves it out.
    runtime.settings.scale = 1000
    runtime.imports.open_source = discord.open
    runtime.imports.open_bridge = lambda *_: discord
    owner = await runtime.tokens.authenticate(await register(app, "dan"))
    move = ImportEnv(app, discord, owner.user_id)
    await move.whole()
    run = await runtime.metadata.get_import_run(int(move.id))
    job = ImportJob(runtime, run)
    await job.save(state="following", follow=True, token=encrypt_bot_token(runtime, discord.token))
    monkeypatch.setattr(job, "after_round", nullcontext)
    await runtime.save([Member(guild_id=OLD, user_id=BOB, joined_at_ms=1)], aggregate_id=OLD)
    yield BridgeEnv(move, discord, job)
    await app.close()
    assert not [each for each in caplog.get_records("call") if each.levelno >= logging.ERROR]


@pytest.fixture
async def it(imported: BridgeEnv) -> BridgeEnv:
    """Return a bridge whose text channel is live."""
    await imported.connect()
    return imported
