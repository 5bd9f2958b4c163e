"""Library bots that play and record audio."""

import asyncio
import ssl
from array import array
from collections.abc import Callable
from itertools import count
from math import pi, sin
from pathlib import Path
from typing import Any

import aiohttp
import discord
from discord.opus import Encoder
from nacl.exceptions import CryptoError
from nacl.secret import Aead

from tests.support.conformance.discord_js import INSTALLED, JS, NodeProcess
from tests.support.conformance.discord_py import Bot
from tests.support.harness import Client, Server

VOICE = INSTALLED and (JS / "node_modules/@discordjs/voice").is_dir()
ADMINISTRATOR = 1 << 3
_names = count()


class Frames(discord.AudioSource):
    """Numbered Opus frames of 20 ms each."""

    def __init__(self, mark: str, many: int) -> None:
        self.left = [f"{mark} {n}".encode() for n in range(many)]

    def read(self) -> bytes:
        return self.left.pop(0) if self.left else b""

    def is_opus(self) -> bool:
        return True


class Tone(discord.AudioSource):
    """PCM audio that discord.py encodes: a sine tone of `hertz` for a number of frames."""

    def __init__(self, hertz: int, many: int) -> None:
        rate = Encoder.SAMPLING_RATE
        samples = (
            int(12_000 * sin(2 * pi * hertz * n / rate))
            for n in range(many * Encoder.SAMPLES_PER_FRAME)
            for _ in range(Encoder.CHANNELS)
        )
        self.pcm = array("h", samples).tobytes()
        self.at = 0

    def read(self) -> bytes:
        start, self.at = self.at, self.at + Encoder.FRAME_SIZE
        piece = self.pcm[start : self.at]
        return piece if len(piece) == Encoder.FRAME_SIZE else b""


class AudioRecorder:
    """The packets that a discord.py voice client receives, decrypted with its own key."""

    def __init__(self, client: discord.VoiceClient) -> None:
        self.client = client
        self.heard: list[bytes] = []
        self.bad = 0
        client._connection.add_socket_listener(self._take)

    def _take(self, data: bytes) -> None:
        if data[:2] not in (b"\x80\x78", b"\x80\xf8"):
            return
        box = Aead(bytes(self.client.secret_key))
        nonce = data[-4:] + bytes(20)
        try:
            self.heard.append(box.decrypt(data[12:-4], data[:12], nonce))
        except CryptoError:
            self.bad += 1

    def numbers(self, mark: str) -> list[int]:
        """Return the numbers of received frames with this mark."""
        head = f"{mark} ".encode()
        return [int(event[len(head) :]) for event in self.heard if event.startswith(head)]


JOIN_JS = """
  const v = await voice();
  const connection = v.joinVoiceChannel({
    channelId: values.channel, guildId: guild.id,
    adapterCreator: guild.voiceAdapterCreator, selfDeaf: false,
  });
  globalThis.connection = connection;
  globalThis.heard = [];
  connection.on("error", (error) => tell("voiceError", { text: String(error) }));
  connection.on("stateChange", (_, now) => tell("voiceState", { status: now.status }));
  connection.receiver.speaking.on("start", (user) => {
    if (connection.receiver.subscriptions.has(user)) return;
    connection.receiver.subscribe(user).on("data", (packet) =>
      globalThis.heard.push([user, packet.toString("latin1")]));
  });
  await v.entersState(connection, v.VoiceConnectionStatus.Ready, 50_000);
  const { networking } = connection.state;
  return networking.state.connectionData.encryptionMode;
"""

PLAY_JS = """
  const v = await voice();
  const { Readable } = await import("node:stream");
  const frames = [];
  for (let n = 0; n < values.many; n += 1) frames.push(Buffer.from(`${values.mark} ${n}`));
  const player = globalThis.player ?? v.createAudioPlayer();
  globalThis.player = player;
  globalThis.connection.subscribe(player);
  const resource = v.createAudioResource(Readable.from(frames), { inputType: v.StreamType.Opus });
  player.play(resource);
  await v.entersState(player, v.AudioPlayerStatus.Playing, 20_000);
  await v.entersState(player, v.AudioPlayerStatus.Idle, 30_000);
"""

RECEIVED_JS = """
  const mark = `${values.mark} `;
  return globalThis.heard
    .filter(([user, text]) => user === values.user && text.startsWith(mark))
    .map(([, text]) => Number(text.slice(mark.length)));
"""


class Room:
    """A guild with a voice channel and one bot of each library."""

    def __init__(self, server: Server, ca: Path) -> None:
        self.server = server
        self.ca = ca
        self.owner = name = f"ann{next(_names)}"
        server.create_user(name)
        created = server.admin_call("create_guild", {"name": "Den", "owner": name})
        self.guild = int(created["id"])
        channels = {channel["type"]: int(channel["id"]) for channel in created["channels"]}
        self.text, self.channel = channels[0], channels[2]
        self.accounts = [
            server.bot(f"bot{next(_names)}", name, self.guild, ADMINISTRATOR) for _ in range(2)
        ]
        self.bots: list[Bot] = []
        self.nodes: list[NodeProcess] = []

    @property
    def account(self) -> Client:
        """Return the account of the bot with @discordjs/voice."""
        return self.accounts[1]

    async def python(self) -> Bot:
        """Log in with discord.py."""
        trust = ssl.create_default_context(cafile=str(self.ca))
        connector = aiohttp.TCPConnector(limit=0, ssl=trust)
        bot = Bot(self.accounts[0], discord.Intents.all(), connector=connector)
        self.bots.append(bot)
        bot.run_on()
        await bot.next_event("ready")
        return bot

    def voice_channel(self, bot: Bot) -> discord.VoiceChannel:
        """Return the voice channel from a bot's cache."""
        channel = bot.get_channel(self.channel)
        assert isinstance(channel, discord.VoiceChannel)
        return channel

    async def node(self) -> NodeProcess:
        """Log in with discord.js."""
        env = {"NODE_EXTRA_CA_CERTS": str(self.ca)}
        node = await NodeProcess.start(self.server.url, self.account.token, **env)
        self.nodes.append(node)
        await node.do("login")
        await node.event("ready")
        return node

    async def run(self, node: NodeProcess, code: str, **values: Any) -> Any:
        """Run JavaScript, and return its value."""
        at = {"guild": str(self.guild), "channel": str(self.text)}
        return await node.do("run", **at, code=code, values=values)

    async def close(self) -> None:
        """Disconnect everyone."""
        for bot in self.bots:
            for client in list(bot.voice_clients):
                await client.disconnect(force=True)
            await bot.end()
        for node in self.nodes:
            await node.end()
        for account in self.accounts:
            await account.close()
        self.bots, self.nodes = [], []


PATIENCE_S = 30.0
CONNECT_S = 60.0
"""Timeout of discord.py for a connection, in seconds. If it passes after a crash, the library gives
up for good. A slow server takes long to load its media libraries.
"""


async def until(check: Callable[[], object], within: float = PATIENCE_S) -> None:
    """Wait until received UDP packets have an effect."""
    async with asyncio.timeout(within):
        while not check():  # noqa: ASYNC110
            await asyncio.sleep(0.02)


async def play(client: discord.VoiceClient, source: discord.AudioSource) -> None:
    """Play an audio source to its end."""
    done, loop = asyncio.Event(), asyncio.get_running_loop()
    client.play(source, after=lambda _: loop.call_soon_threadsafe(done.set))
    await asyncio.wait_for(done.wait(), 30)


async def heard(room: Room, node: NodeProcess, bot: Bot, mark: str) -> list[int]:
    """Return the numbers of discord.py's frames that @discordjs/voice has received."""
    assert bot.user is not None
    return await room.run(node, RECEIVED_JS, mark=mark, user=str(bot.user.id))


async def wait_for_audio(
    room: Room,
    node: NodeProcess,
    bot: Bot,
    client: discord.VoiceClient,
    ear: AudioRecorder,
    mark: str,
) -> None:
    """Play audio until each bot hears the other, because a receiver starts with the
    first packet.
    """
    for _ in range(20):
        # After a restart, the library reports a connection until it notices the loss.
        await until(client.is_connected, CONNECT_S)
        await play(client, Frames(mark, 5))
        await room.run(node, PLAY_JS, mark=mark, many=5)
        if ear.numbers(mark) and await heard(room, node, bot, mark):
            return
    raise AssertionError("one does not hear the other")


async def connect_both(room: Room) -> tuple[Bot, discord.VoiceClient, AudioRecorder, NodeProcess]:
    """Connect both bots to the channel, and wait until each hears the other."""
    bot, node = await room.python(), await room.node()
    client = await room.voice_channel(bot).connect(timeout=CONNECT_S)
    assert client.mode == "aead_xchacha20_poly1305_rtpsize"
    ear = AudioRecorder(client)
    mode = await room.run(node, JOIN_JS, channel=str(room.channel))
    assert mode == "aead_aes256_gcm_rtpsize"
    await wait_for_audio(room, node, bot, client, ear, "first")
    return bot, client, ear, node
