"""A model of two callers: what each has switched on, and what each must therefore hear and see."""

import asyncio
import json
import re
import time
from collections.abc import Awaitable, Callable
from itertools import count
from pathlib import Path
from typing import Any

from playwright.async_api import Browser

from tests.support.call_walk.network import CallerNetwork
from tests.support.e2e.browser import WebUser
from tests.support.e2e.calls import MEDIA, NO_MEDIA_PORT
from tests.support.harness import Server

TIMEOUT_S = 60.0
POLL_INTERVAL_S = 0.12
MAX_FRAME_GAP_S = 2.5
"""A broken stream still shows the keyframes that a browser requests every three seconds."""
NETWORK_NOTICE = re.compile("ICE failed|was interrupted while the page was loading")
"""Firefox logs each blocked path, and each socket that the page gives up."""
TONES = {"ann": (440, 730, 1610), "bob": (1010, 1190, 1870), "cat": (2110, 2330, 2570)}
"""The frequencies of each caller's two microphones and screen."""


def page_script(*extras: str) -> str:
    """Return the function that prepares a caller's page. It ends by calling `extras`."""
    probe = Path(__file__).with_name("probe.js").read_text()
    return f"""() => {{
      if (!navigator.mediaDevices) return;
      localStorage.setItem('hearth.voice.sounds', 'false');
      ({MEDIA})(0);
      ({probe})({[hertz for tones in TONES.values() for hertz in tones]});
      [{", ".join(extras)}].forEach((run) => run());
    }}"""


class Caller:
    """One person in any browser. `run` calls a JavaScript function in their page."""

    other: "Caller"
    network: CallerNetwork
    """Only the steps that break the network need one."""

    def __init__(self, name: str, run: Callable[[str], Awaitable[Any]], faults: list[str]) -> None:
        self.name, self.run, self.faults = name, run, faults
        self.microphone, self.spare_microphone, self.screen_tone = TONES[name]
        self.video_ids = count(1 + list(TONES).index(name), len(TONES))
        self.camera = self.screen = 0
        """The ID of the video, or 0 while it's off."""
        self.joined = self.muted = self.deafened = self.watching = self.stream_muted = False
        self.shares_audio = True
        self.shares_game = False
        self.game_codec = "H264"
        self.sessions = 1
        self.keeps_watching = False
        """Whether to press Watch if it appears. The client resumes some streams by itself."""
        self.pressed: set[str] = set()
        self.bystanders: list[int] = []
        """The tones of further participants."""

    @classmethod
    async def open(
        cls,
        browser: Browser,
        server: Server,
        name: str,
        *extras: str,
        network: CallerNetwork | None = None,
    ) -> "Caller":
        """Open the client in Chromium."""
        if network:
            extras = (*extras, network.script)
        user = await WebUser.open(
            browser,
            server,
            name,
            f"({page_script(*extras)})()",
            viewport={"width": 900, "height": 560},
            url=network.url if network else "",
            ignore_https_errors=True,
        )
        caller = cls(name, user.page.evaluate, user.faults)
        if network:
            caller.network = network
        if NO_MEDIA_PORT in extras:
            caller.game_codec = "VP8"
        return caller

    async def press(self, *labels: str) -> None:
        """Click controls, each as soon as it exists. Labels are regular expressions."""
        for label in labels:
            await self.until(self._click(label))

    async def until(self, function: str) -> Any:
        """Wait until a JavaScript function returns a true value, and return that."""
        try:
            async with asyncio.timeout(TIMEOUT_S):
                while not (value := await self.run(function)):  # noqa: ASYNC110
                    await asyncio.sleep(POLL_INTERVAL_S)
                return value
        except TimeoutError:
            found = await self.run("() => [probe.observe(), probe.controls()]")
            raise AssertionError(f"{self.name}: never {function}; {found}") from None

    async def sees_screen(self, sender: "Caller", codec: str) -> None:
        """Wait until a caller's screen moves in this codec, without freezing in between."""
        frames, found, moved_at = set[int](), None, 0.0
        try:
            async with asyncio.timeout(TIMEOUT_S):
                while len(frames) < 4:
                    await asyncio.sleep(POLL_INTERVAL_S)
                    found = await self.run(f"() => probe.watched({sender.screen})")
                    if found and found[0] == codec and found[1] not in frames:
                        if time.monotonic() - moved_at > MAX_FRAME_GAP_S:
                            frames.clear()
                        frames.add(found[1])
                        moved_at = time.monotonic()
        except TimeoutError:
            raise AssertionError(f"{self.name} sees {found}, not moving {codec}") from None

    def _click(self, label: str) -> str:
        self.pressed.add(label)
        media = {"microphone": self.microphone, "camera": self.camera, "screen": self.screen}
        media["screenTone"] = self.screen_tone if self.shares_audio else 0
        return f"() => probe.press({json.dumps(label)}, {json.dumps(media)})"

    def expected(self) -> dict[str, Any]:
        """Return the state that the page must reach."""
        other = self.other
        captures = sorted(filter(None, (self.camera, self.screen)))
        sees, hears = list(captures), list(self.bystanders)
        if self.joined and other.joined:
            sees += filter(None, (other.camera, self.watching and other.screen))
            if not (other.muted or other.deafened):
                hears.append(other.microphone)
            if self.watching and other.shares_audio and not self.stream_muted:
                hears.append(other.screen_tone)
        return {
            "phase": "connected" if self.joined else None,
            "hears": [] if self.deafened else sorted(hears),
            "sees": sorted(sees),
            "captures": captures,
            "screens": bool(self.screen) + bool(self.joined and other.screen),
        }

    async def check(self) -> None:
        """Wait until both pages play exactly what is switched on, and every video moves."""
        async with asyncio.TaskGroup() as group:
            for caller in (self, self.other):
                group.create_task(caller._check_page())

    async def _check_page(self) -> None:
        expected, found = self.expected(), dict[str, Any]()
        frames: dict[int, set[int]] = {id: set() for id in expected["sees"]}
        streak = 0
        try:
            async with asyncio.timeout(TIMEOUT_S):
                # A single match could be a dropout in audio that should have ended.
                while streak < 2 or any(
                    len(frames[id]) < 2 for id in frames.keys() - found["hidden"]
                ):
                    await asyncio.sleep(POLL_INTERVAL_S)
                    found = await self.run("() => probe.observe()")
                    assert found["errors"] == []
                    streak = streak + 1 if found["state"] == expected else 0
                    for id, frame in found["frames"]:
                        frames.get(id, set()).add(frame)
                    if self.watching and self.keeps_watching:
                        await self.run(self._click("Watch"))
        except TimeoutError:
            message = f"{self.name} has {found}, not {expected}; frames {frames}; {self.faults}"
            raise AssertionError(message) from None
        self.keeps_watching &= not self.watching
        assert not [fault for fault in self.faults if not NETWORK_NOTICE.search(fault)], self.faults


async def start_call(ann: Caller, bob: Caller, *, private: bool = False) -> None:
    """Bring two callers into the guild's voice channel, or into a call in their open DM."""
    ann.other, bob.other = bob, ann
    for caller, button in ((ann, "Call"), (bob, "Join call")):
        await caller.press(*([button] if private else ["Den.*", "General, voice.*"]))
        caller.joined = True
    await ann.check()
