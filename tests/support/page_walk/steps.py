"""Random changes by four users, through the API. Ann owns the guild, and Bob has the browser."""

import json
import random
from collections.abc import Awaitable, Callable
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from typing import Any

from hearth.core.permissions import P
from tests.support.harness import Client

TEXT, DM, VOICE, GROUP, CATEGORY, PUBLIC, PRIVATE, FORUM = 0, 1, 2, 3, 4, 11, 12, 15
CONVERSATIONS = TEXT, DM, VOICE, GROUP, PUBLIC, PRIVATE

Step = Callable[["Walk"], Awaitable[None]]
STEPS: list[Step] = []


def step(weight: int = 1) -> Callable[[Step], Step]:
    """Register a step. Steps don't check their preconditions: the server may refuse them."""

    def register(function: Step) -> Step:
        STEPS.extend([function] * weight)
        return function

    return register


class Walk:
    """What the steps have created, and a log of the requests that succeeded."""

    def __init__(self, seed: int, users: list[Client], guild_id: int, home: int) -> None:
        self.rng, self.users = random.Random(seed), users
        self.ann, self.bob, *self.guests = users
        self.guild_id, self.guild = str(guild_id), f"/guilds/{guild_id}"
        self.home = self.open_channel = str(home)
        self.channels = {self.home: TEXT}
        self.messages: list[tuple[Client, str, str]] = []
        self.roles: list[str] = []
        self.overwrites: list[str] = []
        self.log: list[str] = []
        self.invite = ""

    async def prepare(self) -> None:
        """Create one thing of each kind."""
        self.invite = (await self.ann.post(f"/channels/{self.home}/invites", {})).body["code"]
        everyone = (await self.ann.get(f"{self.guild}/roles")).body[0]
        permissions = {"permissions": str(int(everyone["permissions"]) | P.MENTION_EVERYONE)}
        await self.ann.patch(f"{self.guild}/roles/{self.guild_id}", permissions)
        await self.bob.patch("/users/@me/notification-preferences", {"keywords": ["kiln"]})
        for kind in (TEXT, TEXT, VOICE, CATEGORY, FORUM):
            await self.create(self.ann, f"{self.guild}/channels", name=self.word(), type=kind)
        for first in (add_role, start_thread, open_dm, change_presence, *[say] * 8):
            await first(self)

    async def advance(self, count: int) -> None:
        """Take random steps."""
        for _ in range(count):
            with suppress(IndexError):  # There is nothing to choose from.
                await self.rng.choice(STEPS)(self)

    async def call(self, user: Client, method: str, path: str, **body: Any) -> Any:
        """Return a response's body, or None if the server refused."""
        response = await user.call(method, path, json=None if method == "DELETE" else body)
        assert response.status < 500, (method, path, body)
        if response.status >= 300:
            return None
        created = response.body.get("id", "") if isinstance(response.body, dict) else ""
        self.log.append(f"{user.name} {method} {path} {json.dumps(body)} {created}")
        return response.body

    async def create(self, user: Client, path: str, **body: Any) -> None:
        """Create a channel, thread or DM."""
        if channel := await self.call(user, "POST", path, **body):
            self.channels[channel["id"]] = channel["type"]

    async def post(self, channel: str, **body: Any) -> None:
        """Send a message as anyone."""
        user = self.pick(self.user(), self.ann, *self.guests)
        if message := await self.call(user, "POST", f"/channels/{channel}/messages", **body):
            self.messages.append((user, channel, message["id"]))

    def pick(self, *values: Any) -> Any:
        return self.rng.choice(values)

    def coin(self) -> bool:
        return self.pick(True, False)

    def toggle(self) -> str:
        return self.pick("PUT", "PUT", "DELETE")

    def user(self) -> Client:
        return self.pick(*self.users)

    def word(self) -> str:
        return f"w{len(self.log)}"

    def text(self) -> str:
        mentions = f"<@{self.bob.id}>", f"<@&{self.pick(*self.roles)}>", "@everyone", "kiln"
        return f"{self.word()} {self.pick('', '', *mentions)}"

    def channel(self, *kinds: int) -> str:
        ids = [*[id for id in self.channels if self.channels[id] in kinds][-10:], self.open_channel]
        return self.pick(*(id for id in ids if self.channels[id] in kinds))

    def message(self) -> tuple[Client, str, str]:
        """Return a recent message's author, channel ID and ID."""
        return self.pick(*self.messages[-15:])

    def message_path(self) -> str:
        _, channel, id = self.message()
        return f"/channels/{channel}/messages/{id}"


@step(22)
async def say(w: Walk) -> None:
    await w.post(w.channel(*CONVERSATIONS), content=w.text())


@step(3)
async def reply(w: Walk) -> None:
    _, channel, id = w.message()
    await w.post(channel, content=w.text(), message_reference={"message_id": id})


@step()
async def forward(w: Walk) -> None:
    _, channel, id = w.message()
    reference = {"type": 1, "channel_id": channel, "message_id": id}
    await w.post(w.channel(*CONVERSATIONS), message_reference=reference)


@step()
async def run_poll(w: Walk) -> None:
    answers = [{"poll_media": {"text": text}} for text in "ab"]
    poll = {"question": {"text": w.word()}, "answers": answers, "duration": 24}
    await w.post(w.channel(*CONVERSATIONS), poll=poll)
    author, channel, id = w.messages[-1]
    await w.call(w.user(), "PUT", f"/channels/{channel}/polls/{id}/answers/@me", answer_ids=[1])
    await w.call(author, "POST", f"/channels/{channel}/polls/{id}/expire")


@step(9)
async def edit_or_delete(w: Walk) -> None:
    author, channel, id = w.message()
    user, method = w.pick((author, "PATCH"), (w.pick(author, w.ann), "DELETE"))
    await w.call(user, method, f"/channels/{channel}/messages/{id}", content=w.text())


@step()
async def bulk_delete(w: Walk) -> None:
    _, channel, _ = w.message()
    ids = [id for _, where, id in w.messages if where == channel][-3:]
    await w.call(w.ann, "POST", f"/channels/{channel}/messages/bulk-delete", messages=ids)


@step(2)
async def react(w: Walk) -> None:
    await w.call(w.user(), w.toggle(), f"{w.message_path()}/reactions/👍/@me")


@step(3)
async def pin(w: Walk) -> None:
    await w.call(w.ann, w.toggle(), w.message_path().replace("messages", "messages/pins"))


@step(2)
async def save(w: Walk) -> None:
    _, channel, id = w.message()
    await w.call(w.bob, w.toggle(), f"/users/@me/saved-messages/{channel}/{id}")


@step(4)
async def read_on_another_device(w: Walk) -> None:
    path = w.message_path()
    # Opening a channel reads it, so a mark in the open one doesn't survive a reload.
    await w.call(w.bob, "POST", f"{path}/ack", manual=w.coin() and w.open_channel not in path)


@step()
async def dismiss_mention(w: Walk) -> None:
    await w.call(w.bob, "DELETE", f"/users/@me/mentions/{w.message()[2]}")


@step(3)
async def mute(w: Walk) -> None:
    channel = w.channel(*CONVERSATIONS, CATEGORY, FORUM)
    guild = "@me" if w.channels[channel] in (DM, GROUP) else w.guild_id
    switch = {w.pick("suppress_everyone", "suppress_roles", "muted"): w.pick(True, False, False)}
    change = w.pick(switch, {"channel_overrides": {channel: {"muted": w.coin()}}})
    await w.call(w.bob, "PATCH", f"/users/@me/guilds/{guild}/settings", **change)


@step()
async def add_channel(w: Walk) -> None:
    kind = w.pick(TEXT, TEXT, VOICE, CATEGORY, FORUM)
    await w.create(w.ann, f"{w.guild}/channels", name=w.word(), type=kind)


@step(2)
async def edit_channel(w: Walk) -> None:
    change = w.pick({"name": w.word()}, {"parent_id": w.pick(w.channel(CATEGORY), None)})
    await w.call(w.ann, "PATCH", f"/channels/{w.channel(TEXT, VOICE, FORUM)}", **change)


@step()
async def delete_channel(w: Walk) -> None:
    if (id := w.channel(TEXT, CATEGORY, PUBLIC, PRIVATE, FORUM)) != w.home:
        await w.call(w.ann, "DELETE", f"/channels/{id}")


@step(3)
async def deny(w: Walk) -> None:
    target, kind = w.pick((w.bob.id, 1), (w.pick(*w.roles), 0))
    bit = w.pick(P.VIEW_CHANNEL, P.VIEW_CHANNEL, P.CONNECT, P.READ_MESSAGE_HISTORY)
    if (id := w.channel(TEXT, VOICE, FORUM)) != w.home:
        w.overwrites.append(f"/channels/{id}/permissions/{target}")
        await w.call(w.ann, "PUT", w.overwrites[-1], type=kind, deny=str(int(bit)))


@step(3)
async def allow(w: Walk) -> None:
    await w.call(w.ann, "DELETE", w.overwrites.pop(0))


@step(4)
async def start_thread(w: Walk) -> None:
    path, body = w.pick(
        (f"/channels/{w.channel(TEXT)}", {"type": w.pick(PUBLIC, PRIVATE)}),
        (f"/channels/{w.channel(FORUM)}", {"message": {"content": w.text()}}),
        *([(w.message_path(), {})] if w.messages else []),
    )
    await w.create(w.user(), f"{path}/threads", name=w.word(), **body)


@step(3)
async def edit_thread(w: Walk) -> None:
    change = w.pick({"name": w.word()}, {"archived": True}, {"archived": False})
    await w.call(w.ann, "PATCH", f"/channels/{w.channel(PUBLIC, PRIVATE)}", **change)


@step(3)
async def change_thread_members(w: Walk) -> None:
    thread, user = w.channel(PUBLIC, PRIVATE), w.pick(w.bob, w.user())
    await w.call(w.ann, w.pick("PUT", "DELETE"), f"/channels/{thread}/thread-members/{user.id}")


@step()
async def add_role(w: Walk) -> None:
    if len(w.roles) > 1:
        await w.call(w.ann, "DELETE", f"{w.guild}/roles/{w.roles.pop(0)}")
    bits = str(int(w.pick(0, P.MANAGE_THREADS)))
    role = await w.call(
        w.ann, "POST", f"{w.guild}/roles", name=w.word(), hoist=True, permissions=bits
    )
    w.roles.append(role["id"])


@step(3)
async def assign_role(w: Walk) -> None:
    user = w.pick(w.bob, w.user())
    await w.call(w.ann, w.toggle(), f"{w.guild}/members/{user.id}/roles/{w.pick(*w.roles)}")


@step(2)
async def edit_member(w: Walk) -> None:
    until = w.pick(None, None, (datetime.now(UTC) + timedelta(hours=2)).isoformat())
    change = w.pick({"nick": w.pick(w.word(), None)}, {"communication_disabled_until": until})
    await w.call(w.ann, "PATCH", f"{w.guild}/members/{w.user().id}", **change)


@step()
async def rename_user(w: Walk) -> None:
    user = w.user()
    # As on Discord, no event announces a stranger's new name.
    if (await user.get(w.guild)).status == 200:
        await w.call(user, "PATCH", "/users/@me", global_name=w.word())


@step()
async def kick_or_ban(w: Walk) -> None:
    method, path = w.pick(("DELETE", "members"), ("PUT", "bans"))
    guest = w.pick(*w.guests)
    await w.call(w.ann, method, f"{w.guild}/{path}/{guest.id}", delete_message_seconds=3600)


@step(2)
async def rejoin(w: Walk) -> None:
    guest = w.pick(*w.guests)
    await w.call(w.ann, "DELETE", f"{w.guild}/bans/{guest.id}")
    await w.call(guest, "POST", f"/invites/{w.invite}")


@step(3)
async def undo(w: Walk) -> None:
    action = w.pick(*(await w.ann.get(f"{w.guild}/actions")).body["actions"][:4])
    w.log.append(f"undoing {action}")
    await w.call(w.ann, "POST", f"{w.guild}/actions/undo", action_ids=[action["id"]])


@step()
async def plan_event(w: Walk) -> None:
    start = (datetime.now(UTC) + timedelta(days=2)).isoformat()
    event = {"privacy_level": 2, "entity_type": 2, "scheduled_start_time": start}
    path = f"{w.guild}/scheduled-events"
    await w.call(w.ann, "POST", path, name=w.word(), channel_id=w.channel(VOICE), **event)


@step(2)
async def open_dm(w: Walk) -> None:
    users = [w.bob, *w.rng.sample([w.ann, *w.guests], w.pick(1, 1, 2))]
    w.rng.shuffle(users)
    await w.create(users[0], "/users/@me/channels", recipients=[str(u.id) for u in users[1:]])


@step(2)
async def change_dm(w: Walk) -> None:
    method, path = w.pick(("DELETE", ""), ("PATCH", ""), ("PUT", f"/recipients/{w.user().id}"))
    await w.call(w.user(), method, f"/channels/{w.channel(DM, GROUP)}{path}", name=w.word())


@step(3)
async def change_relationship(w: Walk) -> None:
    first, second = w.rng.sample([w.bob, w.pick(w.ann, *w.guests)], 2)
    method, body = w.pick(("PUT", {}), ("PUT", {}), ("PUT", {"type": 2}), *[("DELETE", {})] * 2)
    await w.call(first, method, f"/users/@me/relationships/{second.id}", **body)


@step(3)
async def change_presence(w: Walk) -> None:
    guest, status = w.pick(*w.guests), w.pick("online", "dnd", "invisible")
    if guest.gateway is None or guest.gateway.socket.closed:
        await guest.close()
        await guest.connect()
    await guest.gateway.send(3, {"status": status, "since": 0, "afk": False, "activities": []})
    w.log.append(f"{guest.name} is {status}")
