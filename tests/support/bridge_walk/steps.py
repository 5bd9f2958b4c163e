"""Random life on both sides of a bridge. Each text is found by its token, such as `t12x`."""

import asyncio
import random
from collections.abc import Awaitable, Callable
from itertools import count
from typing import Any

from hearth.core.permissions import P
from tests.support.harness import Client
from tests.support.integration.bridge import Bridge, call, edit, path_of, say
from tests.support.integration.discord_import import history

BLOCKED_WORD = "contraband"

_POLL_ANSWERS = [{"poll_media": {"text": "Yes"}}, {"poll_media": {"text": "No"}}]
_READ = P.VIEW_CHANNEL | P.READ_MESSAGE_HISTORY


class Side:
    """What the walk has made on Discord, or in Hearth."""

    def __init__(self, owner: Client, members: list[Client]) -> None:
        self.owner, self.people = owner, [owner, *members]
        self.messages: list[tuple[Client, Any]] = []
        self.threads: list[str] = []


class BridgeWalk:
    """Takes steps, and records what may not be on the other side."""

    def __init__(self, it: Bridge, seed: int) -> None:
        self.it, self.random, self._numbers = it, random.Random(seed), count()
        self.discord, self.hearth = Side(it.mod, [it.dan, it.eve]), Side(it.ann, [it.bob])
        self.secret: set[str] = set()
        """Tokens that no request to Discord may ever contain."""
        self.retracted: set[str] = set()
        """Tokens from Hearth that must be gone from Discord in the end."""
        self.moderated: set[str] = set()
        """Tokens from Discord that Hearth has rejected or deleted."""
        self.log: list[str] = []
        self._is_narrower, self._posts, self._hook = False, set[str](), ""

    async def prepare(self) -> None:
        """Connect the channels, and give Hearth a rule that Discord lacks."""
        it = self.it
        await it.claim()
        await it.pick()
        await it.pick(it.forum)
        rule = {"name": "Words", "event_type": 1, "trigger_type": 1, "enabled": True}
        rule |= {"trigger_metadata": {"keyword_filter": [BLOCKED_WORD]}, "actions": [{"type": 1}]}
        await call(it.ann, "POST", f"{it.at}/auto-moderation/rules", rule)
        hook = await call(it.mod, "POST", f"/channels/{it.text}/webhooks", {"name": "Builds"})
        self._hook = f"/webhooks/{hook['id']}/{hook['token']}"

    async def run(self, length: int) -> None:
        """Take every kind of step once, and more at random, in a random order."""
        sided = [self.write, self.upload, self.reply, self.ask, self.start_thread, self.start_post]
        sided += [self.whisper, self.change, self.delete, self.rename, self.delete_thread]
        steps = [(step, side) for step in sided for side in (self.discord, self.hearth)]
        steps += [(step, self.discord) for step in (self.react, self.pin, self.forward)]
        steps += [(step, self.discord) for step in (self.notify, self.smuggle, self.purge)]
        steps += [(step, self.hearth) for step in (self.opt_out, self.moderate, self.chatter)]
        steps += [(self.adjust, self.discord), (self.adjust, self.hearth)]
        steps += [(self.hide, self.discord), (self.hide, self.hearth)]
        steps += [(step, self.discord) for step in (self.outage, self.kill, self.lose_responses)]
        steps += self.random.choices(steps, k=max(length - len(steps), 0))
        self.random.shuffle(steps)
        for step, side in [(self.write, self.discord), (self.write, self.hearth), *steps]:
            await self._take(step, side)

    async def _take(self, step: Callable[[Side], Awaitable[Any]], side: Side) -> None:
        self.log.append(f"{step.__name__} {'Discord' if side is self.discord else 'Hearth'}")
        await step(side)

    async def _meanwhile(self, *sides: Side) -> None:
        steps = [self.write, self.write, self.upload, self.change, self.delete, self.start_thread]
        for _ in range(4):
            await self._take(self.random.choice(steps), self.random.choice(sides))

    def _token(self, side: Side, channel: int | str = 0) -> str:
        token = f"t{next(self._numbers)}x"
        if self._is_narrower and side is self.hearth and str(channel) not in self._posts:
            self.secret.add(token)
        return token

    def _place(self, side: Side) -> int | str:
        return self.random.choice([self.it.text, self.it.text, *side.threads])

    async def _say(self, side: Side, channel: int | str, *file: bytes, **more: Any) -> Any:
        who = self.random.choice(side.people)
        message = await say(who, channel, self._token(side, channel), *file, **more)
        side.messages.append((who, message))
        return message

    def _pick(self, side: Side) -> tuple[Client, Any] | None:
        return self.random.choice(side.messages) if side.messages else None

    def _forget(self, side: Side, messages: list[Any]) -> None:
        side.messages = [each for each in side.messages if each[1] not in messages]
        if side is self.hearth:
            self.retracted.update(message["content"] for message in messages)

    # Messages

    async def write(self, side: Side) -> None:
        await self._say(side, self._place(side))

    async def chatter(self, side: Side) -> None:
        """Write faster than Discord takes posts."""
        for _ in range(24):
            await self._say(side, self.it.text)

    async def upload(self, side: Side) -> None:
        await self._say(side, self._place(side), self.random.randbytes(50))

    async def reply(self, side: Side) -> None:
        """Reply to the newest message, whichever side it came from."""
        newest = [each for each in await history(side.owner, self.it.text) if not each["type"]][-1]
        reference = {"message_id": newest["id"], "fail_if_not_exists": False}
        await self._say(side, self.it.text, message_reference=reference)

    async def ask(self, side: Side) -> None:
        poll = {"question": {"text": "Tea?"}, "answers": _POLL_ANSWERS}
        who = side.people[1]
        message = await say(who, self.it.text, self._token(side), poll=poll)
        path = f"/channels/{self.it.text}/polls/{message['id']}"
        await call(who, "PUT", f"{path}/answers/@me", {"answer_ids": ["1"]})
        if self.random.random() < 0.5:
            await call(who, "POST", f"{path}/expire")

    async def forward(self, side: Side) -> None:
        source = await say(side.owner, self.it.text, self._token(side))
        reference = {"type": 1, "channel_id": source["channel_id"], "message_id": source["id"]}
        await say(side.people[1], self._place(side), "", message_reference=reference)

    async def notify(self, side: Side) -> None:
        embed = {"title": "Build", "footer": {"text": "Stable"}}
        await call(
            side.owner, "POST", self._hook, {"content": self._token(side), "embeds": [embed]}
        )

    async def react(self, side: Side) -> None:
        if picked := self._pick(side):
            await call(side.people[1], "PUT", f"{path_of(picked[1])}/reactions/👍/@me")

    async def pin(self, side: Side) -> None:
        if picked := self._pick(side):
            channel, id = picked[1]["channel_id"], picked[1]["id"]
            await call(side.owner, "PUT", f"/channels/{channel}/messages/pins/{id}")

    async def change(self, side: Side) -> None:
        if picked := self._pick(side):
            who, message = picked
            token = self._token(side, message["channel_id"])
            await edit(who, message, token)
            if side is self.hearth:
                self.retracted.add(message["content"])
            if message["content"] in self.secret:
                self.secret.add(token)
            message["content"] = token

    async def delete(self, side: Side) -> None:
        if picked := self._pick(side):
            await edit(side.owner, picked[1], None)
            self._forget(side, [picked[1]])

    async def purge(self, side: Side) -> None:
        spam = [await self._say(side, self.it.text) for _ in range(3)]
        body = {"messages": [message["id"] for message in spam]}
        await call(side.owner, "POST", f"/channels/{self.it.text}/messages/bulk-delete", body)
        self._forget(side, spam)

    # Threads

    async def start_thread(self, side: Side) -> None:
        body = {"name": self._token(side), "type": 11}
        thread = await call(side.owner, "POST", f"/channels/{self.it.text}/threads", body)
        side.threads.append(thread["id"])
        await self._say(side, thread["id"])

    async def start_post(self, side: Side) -> None:
        post = await self.it.start_thread(side.owner, self._token(side), self._token(side))
        side.threads.append(post)
        self._posts.add(post)

    async def whisper(self, side: Side) -> None:
        """Write in a private thread. Only those from Discord cross."""
        title, text = self._token(side), self._token(side)
        thread = await call(
            side.owner, "POST", f"/channels/{self.it.text}/threads", {"name": title}
        )
        await say(side.owner, thread["id"], text)
        if side is self.hearth:
            self.secret |= {title, text}

    async def rename(self, side: Side) -> None:
        if side.threads:
            path = f"/channels/{self.random.choice(side.threads)}"
            if side is self.hearth:
                self.retracted.add((await call(side.owner, "GET", path))["name"])
            await call(side.owner, "PATCH", path, {"name": self._token(side)})

    async def delete_thread(self, side: Side) -> None:
        if side.threads:
            id = side.threads.pop(self.random.randrange(len(side.threads)))
            thread = await call(side.owner, "DELETE", f"/channels/{id}")
            self._forget(side, [each for _, each in side.messages if each["channel_id"] == id])
            if side is self.hearth:
                self.retracted.add(thread["name"])

    # Rules

    async def smuggle(self, side: Side) -> None:
        token = self._token(side)
        await say(self.it.dan, self.it.text, f"{token} {BLOCKED_WORD}")
        self.moderated.add(token)

    async def moderate(self, side: Side) -> None:
        """Delete the copy of a message from Discord."""
        copies = {each["content"]: each for each in await history(side.owner, self.it.text)}
        for _, original in self.discord.messages:
            if copy := copies.get(original["content"]):
                await edit(side.owner, copy, None)
                self.moderated.add(original["content"])
                self._forget(self.discord, [original])
                return

    async def opt_out(self, side: Side) -> None:
        token = self._token(side)
        await say(self.it.bob, self._place(side), token, bridge_consent=False)
        self.secret.add(token)

    async def adjust(self, side: Side) -> None:
        """Change permissions in ways that exclude no group."""
        it, server = self.it, self.it.old if side is self.discord else self.it.new
        name = f"bot{it.number}n{next(self._numbers)}"
        await server.bot(name, side.owner.name, it.guild, _READ).close()
        await call(side.owner, "POST", f"{it.at}/roles", {"name": name, "permissions": str(_READ)})
        outsider = server.create_user(f"not{name}")
        server.join(it.guild, outsider.name)
        denial = {"type": 1, "deny": str(P.VIEW_CHANNEL)}
        await call(side.owner, "PUT", f"/channels/{it.text}/permissions/{outsider.id}", denial)
        await outsider.close()

    async def hide(self, side: Side) -> None:
        """Restrict the channel on one side for a while."""
        it = self.it
        await call(side.owner, "PATCH", f"/channels/{it.text}", {"nsfw": True})
        await it.reach(state="paused")
        self._is_narrower = side is self.hearth
        await self._meanwhile(self.discord, self.hearth)
        await call(side.owner, "PATCH", f"/channels/{it.text}", {"nsfw": False})
        await it.pick()
        self._is_narrower = False

    # Faults

    async def outage(self, side: Side) -> None:
        self.it.front.down = True
        self.it.front.disconnect()
        await self._meanwhile(self.discord, self.hearth)
        self.it.front.down = False

    async def kill(self, side: Side) -> None:
        self.it.new.kill()
        await self._meanwhile(self.discord)
        await asyncio.to_thread(self.it.new.start)

    async def lose_responses(self, side: Side) -> None:
        fault = self.random.choice(["dropped", "late_error", "error", "limited"])
        self.it.front.fail("execute_webhook", fault)
        await self._say(self.hearth, self.it.text)
