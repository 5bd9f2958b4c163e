"""A call among pages, which rejoin by the rules of the web client's voice/machine.ts."""

import asyncio
import os
import time
from typing import Any

import msgspec
from msgspec import Raw

from perf.support.calls import AUDIO_SLOTS
from perf.support.evening.page import Page
from perf.support.evening.reconnecting import ReconnectingSocket, Timers
from tests.support.sfu.peer import TestPeer

SPEAKERS = 2
FRAME_S, FRAME_BYTES = 0.02, 80
ASK_TIMEOUT_S = ANSWER_TIMEOUT_S = 10
CAUSE_S, ROUTE_TIMEOUT_S = 1, 12
MAX_TRIES = 8
RENEW_CODES, DISMISSED_CODES = {4003, 4004, 4006, 4009, 4011}, {4014, 4022}


class Caller(ReconnectingSocket):
    """A page's voice gateway and media. Where the client would give up, it joins again."""

    TARGET = "/voice?v=8"
    HELLO_TIMEOUT_S, PAUSE_GROWTH, LONGEST_PAUSE_S = 8, 2, 5

    def __init__(self, page: Page, guild_id: int, channel_id: int) -> None:
        super().__init__(page.link, page.tasks)
        self.page = page
        self.peer: TestPeer | None = None
        self._place = {"guild_id": str(guild_id), "channel_id": str(channel_id)}
        self._identity = {"server_id": str(guild_id), "user_id": page.user_id}
        self._ask_timers = Timers(page.tasks)
        self._is_asking = self._has_identified = False
        self._ssrc, self._sequence = 0, -1
        page.is_in_call, page.on_event = True, self._on_page_event
        self._ask()

    @property
    def _priority(self) -> str:
        return "call"

    def close(self) -> None:
        self.hang_up()
        self._ask_timers.cancel_all()
        if self.peer:
            self.peer.close()
        self.peer, self._is_asking = None, False

    def _ask(self) -> None:
        """Ask the main gateway for a token, now or when it is back."""
        self.close()
        self._is_asking = True
        if self.page.is_ready:
            flags = dict.fromkeys(("self_mute", "self_deaf", "self_video"), False)
            self.page.send(4, self._place | flags)
            self._ask_timers.set(self._on_no_answer, ASK_TIMEOUT_S)

    def _await_token(self) -> None:
        if self.page.is_ready:
            self._ask()
        else:
            self._ask_timers.set(self._await_token, CAUSE_S)

    def _check_route(self) -> None:
        if self.peer and not self.peer.connected.is_set():
            self._on_no_answer()

    def _on_no_answer(self) -> None:
        if self.page.is_ready:
            self.page.recorder.fault("dropped call")
        self._ask()

    def _on_page_event(self, name: str, data: Raw) -> None:
        if name == "READY" or (name == "RESUMED" and self._is_asking):
            self._ask()
        elif name == "VOICE_STATE_UPDATE":
            state = msgspec.json.decode(data)
            if state["user_id"] == self.page.user_id:
                self._identity["session_id"] = state["session_id"]
        elif name == "VOICE_SERVER_UPDATE":
            self.close()
            self._identity["token"] = msgspec.json.decode(data)["token"]
            self._has_identified, self._ssrc, self._sequence, self._tries = False, 0, -1, 0
            self.dial()

    def _on_closed(self, code: int) -> None:
        self.page.recorder.fault(f"voice closed with {code}")
        if code in DISMISSED_CODES:
            self.close()
            self._ask_timers.set(self._await_token, CAUSE_S)
        elif code in RENEW_CODES or (self._has_identified and not self._ssrc):
            self._ask()
        elif self._tries >= MAX_TRIES:
            self._on_no_answer()
        else:
            self.retry()

    def _send_heartbeat(self) -> None:
        self.send(3, {"t": 1, "seq_ack": self._sequence})

    def _on_message(self, opcode: int, frame: bytes) -> None:
        payload: dict[str, Any] = msgspec.json.decode(frame)
        data, self._sequence = payload["d"], payload.get("seq") or self._sequence
        match payload["op"]:
            case 8:
                self._start_heartbeats(data["heartbeat_interval"])
                self._timers.set(self._give_up, ANSWER_TIMEOUT_S)
                if self._ssrc:
                    self.send(7, self._identity | {"seq_ack": self._sequence})
                else:
                    self._has_identified = True
                    self.send(0, self._identity | {"video": True, "streams": ()})
            case 2:
                self._ssrc, self._tries = data["ssrc"], 0
                self.peer = TestPeer(keep=False, audio_slots=AUDIO_SLOTS, host=self._link.address)
                offer = {"protocol": "webrtc", "type": "offer", "rev": 1, "data": self.peer.offer()}
                self.send(1, offer | {"rtc_connection_id": "x"})
                self._timers.set(self._give_up, ANSWER_TIMEOUT_S)
            case 4 if self.peer:
                self._timers.cancel(self._give_up)
                self.peer.answered(data["sdp"])
                self._ask_timers.set(self._check_route, ROUTE_TIMEOUT_S)
                self.send(5, {"speaking": 1, "delay": 0, "ssrc": self._ssrc})
            case 9:
                self._timers.cancel(self._give_up)
                self._tries = 0
            case 6:
                self._awaits_ack = False
            case _:
                pass


class Call:
    """A call in which two people talk all the time, so that everyone has something to hear."""

    def __init__(self, pages: list[Page], guild_id: int, channel_id: int) -> None:
        self.callers = [Caller(page, guild_id, channel_id) for page in pages]
        self.longest_silence_s = 0.0
        """The longest time for which anyone has heard nothing."""
        self._heard = [(0, time.monotonic()) for _ in pages]
        """Each caller's packet count, and when it last grew."""

    @property
    def is_audible(self) -> bool:
        return all(packets and time.monotonic() - at < 0.5 for packets, at in self._heard)

    async def talk(self) -> None:
        """Send and count audio until canceled."""
        audio = os.urandom(FRAME_BYTES)
        try:
            while True:
                await asyncio.sleep(FRAME_S - time.monotonic() % FRAME_S + 0.001)
                now = time.monotonic()
                for index, caller in enumerate(self.callers):
                    peer, (packets, heard_at) = caller.peer, self._heard[index]
                    self.longest_silence_s = max(self.longest_silence_s, now - heard_at)
                    if not peer or not peer.connected.is_set():
                        self._heard[index] = 0, heard_at
                        continue
                    if peer.packets != packets:
                        self._heard[index] = peer.packets, now if peer.packets else heard_at
                    if index < SPEAKERS:
                        peer.say(audio, level=20)
        finally:
            for caller in self.callers:
                caller.close()
