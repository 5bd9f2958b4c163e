"""Simulates the current web client and an older one. A browser test compares them with the real."""

import time
import zlib
from functools import cache
from typing import Any, ClassVar

import msgspec
from msgspec import Raw

from perf.support.evening.page import Message, Page, wait_for

BASELINE = "107eb605"

MARK_DELAY_S, MIN_MARK_INTERVAL_S, QUIET_CHANNEL_S = 3, 1.5, 60
HIDDEN_DELAY_S = 30


class BaselineClient(Page):
    """The client of `BASELINE`."""

    async def reconnect(self) -> None:
        await super().reconnect()
        await self.request("GET", "/")

    def _update_subscriptions(self) -> None:
        if self.guild.large and not self.is_phone:
            self._subscribe_to_list([0, 99], [100, 199])

    def _on_members(self, guild_id: str, user_ids: set[str]) -> None:
        # An open member list requested itself again whenever the page learned of more members.
        known = self._members[guild_id]
        if guild_id == self.guild.id and known and user_ids - known:
            self._update_subscriptions()
        super()._on_members(guild_id, user_ids)

    def _send_mark(self, is_mention: bool) -> None:
        path = f"/channels/{self.channel}/messages/{self.marks[self.channel]}/ack"
        self._tasks.create_task(self.request("POST", path, {"token": None}))

    def _handle_other(self, kind: str | int, data: Raw) -> None:
        """Do nothing: no other event makes this client send anything."""


@cache
def _inflate_dictionary(frame: bytes) -> bytes:
    return zlib.decompressobj(-15).decompress(frame)


class CurrentClient(Page):
    """The client of this checkout."""

    GATEWAY = Page.GATEWAY + "&compress=deflate-dictionary"
    HEADERS: ClassVar[dict[str, str]] = {"X-Hearth-Lean": "1"}

    def _reset(self) -> None:
        super()._reset()
        self._unsent_marks: dict[str, dict[str, object]] = {}
        self._marked_at: dict[str, float] = {}
        self._marks_sent_at = 0.0
        self._mark_nonce = self._confirmed_mark_nonce = 0
        self._focus: dict[str, Any] = {}
        self._focus_nonce = self._confirmed_focus_nonce = 0
        self._viewed: str | None = None
        self._left_at: dict[str, float] = {}
        self._stale = set[str]()

    @property
    def is_settled(self) -> bool:
        has_marks = self._unsent_marks or self._mark_nonce != self._confirmed_mark_nonce
        return super().is_settled and not has_marks

    async def _connect(self) -> None:
        self._dictionary = b""
        self._listed_guild: str | None = None
        await super()._connect()

    def _inflate(self, frame: bytes) -> bytes | None:
        if not self._dictionary:
            self._dictionary = _inflate_dictionary(frame)
            self._recorder.count("dictionary", len(frame))
            return None
        rest = zlib.decompressobj(-15, self._dictionary).decompress(frame[10:])
        return b'{"s":' + frame[:10] + rest

    def _handle_other(self, kind: str | int, data: Raw) -> None:
        if kind == 100:
            self._confirmed_mark_nonce = msgspec.json.decode(data)
        elif kind == "CHANNEL_HEADS_UPDATE":
            for channel, message_id in msgspec.json.decode(data).items():
                self._note_head(channel, int(message_id or 0))
        elif kind == "FOCUS_UPDATE":
            update = msgspec.json.decode(data)
            self._confirmed_focus_nonce = update["nonce"]
            for channel, quiet_ms in update["quiet_ms"].items():
                if quiet_ms / 1000 < time.monotonic() - self._left_at.get(channel, 0):
                    self._stale.add(channel)

    # Focus

    def _note_head(self, channel: str, message_id: int) -> None:
        if message_id != self._newest[channel] and channel != self.channel:
            self._cached.discard(channel)
        self._newest[channel] = message_id

    def _on_message(self, message: Message) -> None:
        if self._guilds[message.channel_id].large:
            self._note_head(message.channel_id, int(message.id))
        super()._on_message(message)

    async def go_idle(self) -> None:
        await super().go_idle()
        self._flush_marks()
        self._set_timer(self._update_subscriptions, HIDDEN_DELAY_S)

    async def come_back(self) -> None:
        self.is_watching = True
        self._update_subscriptions()
        await super().come_back()

    def _update_subscriptions(self) -> None:
        if not self.is_ready:
            return
        if self._viewed:
            self._left_at[self._viewed] = time.monotonic()
        self._viewed = self.channel if self.is_watching and self.guild.large else None
        guilds: dict[str, Any] = {
            guild.id: {
                "channels": [self._viewed] if self._viewed and guild is self.guild else [],
                "notify": not guild.default_message_notifications,
                "exceptions": [],
            }
            for guild in self._guilds.values()
            if guild.large
        }
        options = {"keywords": (), "notify_interval_s": 30, "hidden": not self.is_watching}
        if (focus := {"guilds": guilds, **options}) != self._focus:
            self._focus, self._focus_nonce = focus, self._focus_nonce + 1
            self.send(37, {"subscriptions": {}, "focus": {"nonce": self._focus_nonce, **focus}})
        listed = self.guild.id if self._viewed and not self.is_phone else None
        if listed != self._listed_guild:
            if self._listed_guild:
                self.send(14, {"guild_id": self._listed_guild, "channels": {}})
            if listed:
                self._subscribe_to_list([0, 99])
            self._listed_guild = listed

    async def _show_channel(self) -> None:
        await wait_for(lambda: self._confirmed_focus_nonce == self._focus_nonce, "the focus")
        if self.channel in self._stale & self._cached:
            await self._fetch_messages(self.channel)
        self._stale.discard(self.channel)
        await super()._show_channel()

    # Read marks

    def _send_mark(self, is_mention: bool) -> None:
        channel, now = self.channel, time.time()
        if is_mention or now - self._marked_at.get(channel, 0) > QUIET_CHANNEL_S:
            self._set_timer(self._flush_marks, self._marks_sent_at + MIN_MARK_INTERVAL_S - now)
        elif not self._unsent_marks:
            self._set_timer(self._flush_marks, MARK_DELAY_S)
        self._marked_at[channel] = now
        self._unsent_marks[channel] = {
            "channel_id": channel,
            "message_id": str(self.marks[channel]),
            "read_at": max(int(now * 1000) - 5000, self._read_version),
        }

    def _flush_marks(self) -> None:
        if not self._unsent_marks:
            return
        body = {"read_states": [*self._unsent_marks.values()]}
        self._unsent_marks, self._marks_sent_at = {}, time.time()
        if self.is_ready and self.is_watching:
            self._mark_nonce += 1
            self.send(100, {"nonce": self._mark_nonce, **body})
        else:
            self._tasks.create_task(self.request("POST", "/read-states/ack-bulk", body))
