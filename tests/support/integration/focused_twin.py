"""Compares a session with a random focus to an ordinary session of the same user."""

from contextlib import suppress

from hearth.core.errors import ApiError
from hearth.core.threads.access import can_read_channel
from tests.support.integration.gateway import MemoryClient
from tests.support.integration.random_actions import GUILDS, RandomActions

WITHHELD = ("MESSAGE_CREATE", "TYPING_START", "MESSAGE_REACTION_ADD", "MESSAGE_REACTION_REMOVE")


class FocusedTwin:
    """Two sessions. Create them, let them settle, and call `check` after each action."""

    def __init__(self, playing: RandomActions, user_id: int) -> None:
        self.env, self.rng, self.user_id = playing.gateway_env, playing.rng, user_id
        self.plain, self.focused = MemoryClient(self.env.gateway), MemoryClient(self.env.gateway)
        for client in self.plain, self.focused:
            client.say((2, {"token": f"token{user_id}", "properties": {}}))
        self.viewed: set[int] = set()
        self.heads: dict[int, int] = {}
        self.read: dict[int, int] = {}
        self.withheld = 0

    def refocus(self) -> None:
        """Ask for random channels and threads, including hidden ones."""
        rng, guilds = self.rng, {}
        for guild_id in rng.sample(GUILDS, rng.choice([1, 2, 2])):
            snapshot = self.env.runtime.aggregates[guild_id].snapshot
            ids = [*snapshot.channels, *snapshot.threads]
            guilds[guild_id] = {"channels": rng.sample(ids, 1), "exceptions": rng.sample(ids, 1)}
        self.viewed = {guild["channels"][0] for guild in guilds.values()}
        focus = {"guilds": guilds, "keywords": rng.choice([[], [], [], ["hi"]])}
        self.focused.say((37, {"subscriptions": {}, "focus": focus}))

    async def check(self) -> None:
        """Check that nothing leaks, and that nothing viewed, mentioned or unread is missing."""
        await self.env.settle()
        self.env.gateway.hub.focus.heads.flush(self.focused.session)
        await self.env.settle()
        snapshots = [self.env.runtime.aggregates[i].snapshot for i in GUILDS]
        missing = self.plain.take()
        for name, d in self.focused.take():
            if name in ("CHANNEL_HEADS_UPDATE", "FOCUS_UPDATE"):
                for id in d.get("quiet_ms", d):
                    assert any(can_read_channel(s, self.user_id, int(id)) for s in snapshots)
            elif "channel_id" in d:
                missing.remove((name, d))
            if name == "CHANNEL_HEADS_UPDATE":
                self.heads |= {int(id): int(head or 0) for id, head in d.items()}
            elif name == "MESSAGE_ACK":
                self.read[int(d["channel_id"])] = int(d["message_id"])
            elif name == "MESSAGE_CREATE":
                id = int(d["channel_id"])
                self.heads[id] = int(d["id"])
                if id in self.viewed or d["author"]["id"] == str(self.user_id):
                    self.read[id] = int(d["id"])
        for name, d in missing:
            if "channel_id" not in d:
                continue
            self.withheld += 1
            id = int(d["channel_id"])
            assert name in WITHHELD
            assert id not in self.viewed
            assert all(user["id"] != str(self.user_id) for user in d.get("mentions", ()))
            if name == "MESSAGE_CREATE" and any(id in s.channels for s in snapshots):
                assert self.heads.get(id, 0) > self.read.get(id, 0)


async def play_with_focus(playing: RandomActions, steps: int) -> int:
    """Take random actions beside focused sessions. Return how many events were withheld."""
    twins = [FocusedTwin(playing, user_id) for user_id in (11, 12, 13)]
    await playing.gateway_env.settle()
    for step in range(steps):
        if step % 20 == 0:
            for twin in twins:
                twin.refocus()
        else:
            with suppress(ApiError):
                await playing.act()
        for twin in twins:
            await twin.check()
    for client, _ in playing.clients:
        playing.read(client)
    return sum(twin.withheld for twin in twins)
