"""Measures how much of a caller's voice returns from a browser that plays it on speakers."""

import asyncio
import json
import os
import statistics
import tempfile
import time
from array import array
from collections.abc import AsyncGenerator
from contextlib import AbstractAsyncContextManager, AsyncExitStack, asynccontextmanager
from pathlib import Path
from typing import NamedTuple
from unittest.mock import patch

from hearth.core.voice.media_messages import AUDIO, MediaMessage
from perf.support.harness import BenchmarkError, progress
from perf.support.registry import Result, Scale, scenario
from perf.support.tunnel import speech
from perf.support.tunnel.callers import Callers, open_callers
from perf.support.tunnel.sound_card import start_pulseaudio
from tests.support.harness import Server
from tests.support.voice_bot import VoiceBot
from tests.support.websocket_caller import MICROPHONE, WebSocketCaller, websocket_caller

PACKETS_PER_S = speech.SAMPLE_RATE // speech.PACKET_SAMPLES
ADAPTATION_S = 4
MIN_LOSS_DB, MAX_REPORTED_DB = 25, 60
MAX_SPEECH_LOSS_DB = 15
RAW = ("--raw", "--format=s16ne", f"--rate={speech.SAMPLE_RATE}", "--channels=1")

ROOM = [
    "null-sink sink_name=room rate=48000 channels=1 norewinds=1",
    *(
        f"remap-sink sink_name={name} master=room sink_properties=device.description={name}"
        for name in ("chromium", "firefox", "external")
    ),
    "remap-source source_name=input master=room.monitor",
]
"""The microphone picks up every speaker at full volume."""

BLOCK_WEBRTC_JS = """
  const { setRemoteDescription } = RTCPeerConnection.prototype;
  RTCPeerConnection.prototype.setRemoteDescription = function ({ type, sdp }) {
    if (sdp.includes('a=ice-lite')) sdp = sdp.replace(/^a=(end-of-)?candidate.*\\r\\n/gm, '');
    return setRemoteDescription.call(this, { type, sdp });
  };"""

ANDROID_JS = """
  Object.defineProperty(navigator, 'userAgent', { value: `${navigator.userAgent} Android` });
  const open = navigator.mediaDevices.getUserMedia.bind(navigator.mediaDevices);
  navigator.mediaDevices.getUserMedia = ({ audio }) =>
    open({ audio: { ...audio, echoCancellation: { exact: 'remote-only' } } });"""
"""Selects the canceller that Chromium uses on phones without one of their own."""

CHOOSE_SPEAKER_JS = """
  const timer = setInterval(() => {
    const item = [...document.querySelectorAll('[role=menuitemradio]')]
      .find(({ textContent }) => textContent.includes('external'));
    if (item) clearInterval(timer);
    if (item || document.querySelector('[data-voice=connected]'))
      (item ?? document.querySelector('[aria-label="Output device"]'))?.click();
  }, 700);"""


class Setup(NamedTuple):
    """The listener's browser and settings."""

    browser: str
    cancels: bool = True
    android: bool = False
    external_speaker: bool = False
    volume: int = 100


SETUPS = {
    "echo.off": (Setup("chromium", cancels=False), Setup("firefox", cancels=False)),
    "echo.default": (Setup("chromium"), Setup("firefox")),
    "echo.speaker": (
        Setup("chromium", external_speaker=True),
        Setup("firefox", external_speaker=True),
    ),
    "echo.android": (Setup("chromium", android=True), Setup("chromium", android=True, volume=150)),
}


class EchoMeter:
    """A caller who talks to one browser at a time, and listens to its microphone."""

    def __init__(self, talker: WebSocketCaller, callers: Callers, seconds: int) -> None:
        self._talker, self._callers = talker, callers
        self._packets = speech.encode(speech.synthesize(ADAPTATION_S + seconds))
        self._reply = speech.synthesize(2)
        self._second_db = speech.energy_db(self._reply[: speech.SAMPLE_RATE])
        self._sequence = 0

    async def measure(self, setup: Setup, *, webrtc: bool) -> float:
        """Return how many dB quieter the echo is than the voice, in the median second."""
        async with self._join(setup, webrtc):
            await asyncio.sleep(3)
            async with record("external" if setup.external_speaker else setup.browser) as played:
                echoes = await self._talk()
            # A silent speaker or a dead microphone would look like perfect cancellation.
            if speech.energy_db(played) < self._second_db:
                raise BenchmarkError(f"the chosen speaker stayed silent: {setup}")
            if await self._hear_reply() < self._second_db - MAX_SPEECH_LOSS_DB:
                raise BenchmarkError(f"the listener's own speech was lost: {setup}")
        losses = [self._second_db - speech.energy_db(speech.decode(echo)) for echo in echoes]
        progress(f"  {setup}, {webrtc=}: {[round(loss) for loss in losses]}")
        return statistics.median(losses[ADAPTATION_S:])

    def _join(self, setup: Setup, webrtc: bool) -> AbstractAsyncContextManager[float]:
        volumes = {self._talker.user.client.id: setup.volume}
        script = f"""
          localStorage.setItem('hearth.voice.echo', '{json.dumps(setup.cancels)}');
          localStorage.setItem('hearth.voice.volumes', '{json.dumps(volumes)}');
          localStorage.setItem('hearth.voice.threshold', '-80');
          {"delete window.AudioDecoder;" if webrtc else BLOCK_WEBRTC_JS}
          {ANDROID_JS * setup.android} {CHOOSE_SPEAKER_JS * setup.external_speaker}"""
        if setup.browser == "firefox":
            return self._callers.join_firefox(webrtc=webrtc, script=script)
        return self._callers.join_chromium(webrtc=webrtc, script=script)

    async def _talk(self) -> list[list[bytes]]:
        """Send the speech in real time, and return the packets that came back in each second."""
        socket, began = self._talker.audio, time.monotonic()
        echoes: list[list[bytes]] = []
        for number, packet in enumerate(self._packets):
            if number % PACKETS_PER_S == 0:
                socket.payloads = []
                echoes.append(socket.payloads)
            due = began + number / PACKETS_PER_S
            await asyncio.sleep(due - time.monotonic())
            self._sequence = (self._sequence + 1) % 2**16
            stamp = round(due * speech.SAMPLE_RATE) % 2**32
            await socket.send(MediaMessage(AUDIO, 20, self._sequence, stamp, MICROPHONE, 0, packet))
        socket.payloads = []
        return echoes

    async def _hear_reply(self) -> float:
        """Speak in the listener's room, and return the energy that arrives."""
        await asyncio.sleep(1)
        self._talker.audio.payloads = []
        player = await asyncio.create_subprocess_exec(
            "pacat", *RAW, "--device=room", stdin=asyncio.subprocess.PIPE
        )
        await player.communicate(self._reply.tobytes())
        return speech.energy_db(speech.decode(self._talker.audio.payloads))


@asynccontextmanager
async def record(speaker: str) -> AsyncGenerator["array[int]"]:
    """Yield an array that holds the speaker's output after the block."""
    samples = array("h")
    recorder = await asyncio.create_subprocess_exec(
        "parec", *RAW, f"--device={speaker}.monitor", stdout=asyncio.subprocess.PIPE
    )
    output = asyncio.create_task(recorder.communicate())
    try:
        yield samples
    finally:
        recorder.terminate()
        samples.frombytes((await output)[0])


@asynccontextmanager
async def open_meter(seconds: int) -> AsyncGenerator[EchoMeter]:
    async with AsyncExitStack() as stack:
        home = stack.enter_context(tempfile.TemporaryDirectory(ignore_cleanup_errors=True))
        stack.enter_context(patch.dict(os.environ, HOME=home, XDG_RUNTIME_DIR=home))
        server = Server(Path(home) / "data").start()
        stack.callback(server.stop)
        await stack.enter_async_context(start_pulseaudio(Path(home), ROOM))
        callers = await stack.enter_async_context(open_callers(server, Path(home), server.url))
        client = server.bot("talker", "chromium", callers.guild)
        stack.push_async_callback(client.close)
        await client.connect()
        channels = (await client.get(f"/guilds/{callers.guild}/channels")).body
        channel = next(int(item["id"]) for item in channels if item["type"] == 2)
        bot = VoiceBot(client, callers.guild)
        stack.push_async_callback(bot.close)
        talker = await stack.enter_async_context(websocket_caller(bot, channel))
        stack.callback(asyncio.create_task(send_heartbeats(talker)).cancel)
        yield EchoMeter(talker, callers, seconds)


async def send_heartbeats(talker: WebSocketCaller) -> None:
    gateway = talker.user.client.gateway
    assert gateway is not None
    while True:
        await gateway.send(1, gateway.seq)
        await talker.audio.socket.send_json({"op": 3, "d": {"t": 0}})
        await asyncio.sleep(5)


def describe(losses_db: list[float]) -> str:
    return " / ".join(
        f"> {MAX_REPORTED_DB}" if loss > MAX_REPORTED_DB else str(round(loss)) for loss in losses_db
    )


async def compare_transports(scale: Scale) -> list[Result]:
    results: list[Result] = []
    async with open_meter(scale.of(7, 3)) as meter:
        for key, setups in SETUPS.items():
            websocket = [await meter.measure(setup, webrtc=False) for setup in setups]
            webrtc = [await meter.measure(setup, webrtc=True) for setup in setups]
            text = f"{describe(websocket)} (WebRTC: {describe(webrtc)})"
            if setups[0].cancels:
                met = min(websocket + webrtc) >= MIN_LOSS_DB
                results.append(Result(key, text, f"≥ {MIN_LOSS_DB}", met))
            else:
                results.append(Result(key, text, "", None))
    return results


@scenario("echo.speaker", rounds=1)
def echo(scale: Scale) -> list[Result]:
    return asyncio.run(compare_transports(scale))
