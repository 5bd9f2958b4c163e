"""A voice channel over TLS for unmodified discord.py and @discordjs/voice."""

import json
import shutil
import ssl
from array import array
from collections.abc import AsyncIterator, Iterator
from itertools import count
from math import pi, sin
from pathlib import Path
from typing import Any

import aiohttp
import discord
import pytest
from discord.opus import Encoder
from nacl.exceptions import CryptoError
from nacl.secret import Aead

from tests.conformance.discord_js.conftest import INSTALLED, JS, NodeProcess
from tests.conformance.discord_py.conftest import Bot, point_library_at
from tests.support.cli import hearth
from tests.support.harness import Client, Server, SocketActivatedServer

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


@pytest.fixture(scope="package")
def secure(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Server, Path]]:
    """Start a server with TLS, which voice libraries require, and return it with its authority."""
    if not VOICE:
        pytest.skip("@discordjs/voice is not installed")
    if shutil.which("openssl") is None:
        pytest.skip("the openssl command is missing")
    data = tmp_path_factory.mktemp("voice") / "data"
    done = hearth("admin", "--data", data, "cert", "--json")
    assert done.returncode == 0, done.stderr
    tls = data / "tls"
    created = json.loads(done.stdout)
    env = {"HEARTH_TLS_CERTIFICATE": created["certificate"], "HEARTH_TLS_KEY": created["key"]}
    # discord.js ends its session if a connection is rejected, so the socket stays open during
    # restarts.
    running = SocketActivatedServer(data, **env)
    running.start()
    yield running, tls / "ca.pem"
    if running.process is not None:
        assert running.stop() == 0
    running.socket.close()


@pytest.fixture
async def room(secure: tuple[Server, Path], monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Room]:
    """Create a guild, and point discord.py to the server."""
    server, ca = secure
    if server.process is None:
        server.start()
    point_library_at(monkeypatch, server.url)
    created = Room(server, ca)
    yield created
    await created.close()
