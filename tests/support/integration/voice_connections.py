"""The voice gateway, in process."""

from collections.abc import AsyncIterator

import pytest

from hearth.core.guilds.channels import Channel
from hearth.core.voice.ports import MediaBackend, MediaListener, MediaSettings
from hearth.net.voice.gateway import VoiceGateway
from hearth.net.voice.participants import Participant
from hearth.net.voice.protocol import VoiceIdentify
from hearth.sfu.media import open_media
from hearth.sfu.transport.udp import bind_udp
from tests.support.integration.gateway import GUILD_ID, GatewayEnv, MemoryClient

TALK, AWAY = GUILD_ID + 5, GUILD_ID + 6


class FakeSocket:
    """A client's socket that records received messages."""

    def __init__(self) -> None:
        self.code: int | None = None
        self.said: list[bytes] = []

    def write(self, data: bytes) -> None:
        self.said.append(data)

    def close(self, code: int) -> None:
        self.code = code


class VoiceEnv:
    """A guild with voice channels, a voice gateway, and a media server on a free port."""

    def __init__(self, gateway_env: GatewayEnv) -> None:
        self.gateway_env = gateway_env
        self.away: set[int] = set()
        self.voice_gateway = VoiceGateway(
            gateway_env.runtimes[-1], self._open, is_afk=self.away.__contains__
        )

    @staticmethod
    async def _open(listener: MediaListener) -> MediaBackend:
        settings = MediaSettings(host="127.0.0.1", hosts=())
        return open_media(listener, bind_udp("127.0.0.1", 0), settings)

    async def join(self, client: MemoryClient, channel: int | None = TALK) -> VoiceIdentify:
        """Send op 4, and return the data for identifying."""
        client.take()
        client.say((4, {"guild_id": str(GUILD_ID), "channel_id": channel and str(channel)}))
        await self.gateway_env.settle()
        result = dict(client.take())
        state = result.get("VOICE_STATE_UPDATE", {})
        token = result.get("VOICE_SERVER_UPDATE", {}).get("token", "")
        return VoiceIdentify(GUILD_ID, client.session.user_id, state.get("session_id", ""), token)

    async def enter(self, wish: VoiceIdentify) -> tuple[Participant, FakeSocket]:
        """Identify, and return the voice connection with its socket."""
        participant = await self.voice_gateway.join(wish)
        assert participant is not None
        line = FakeSocket()
        participant.connection = line
        return participant, line

    async def wait(self, seconds: float) -> None:
        """Let time pass, and run the cleanup each second."""
        for _ in range(int(seconds)):
            self.gateway_env.clock.seconds += 1.0
            self.voice_gateway.sweep()
        await self.gateway_env.settle()

    @property
    def places(self) -> dict[int, int]:
        """Return the voice channel of each user."""
        snapshot = self.gateway_env.runtimes[-1].aggregates[GUILD_ID].snapshot
        assert snapshot is not None
        return {state.user_id: state.channel_id for state in snapshot.voice_states.values()}


@pytest.fixture
async def voice_env(gateway_env: GatewayEnv) -> AsyncIterator[VoiceEnv]:
    """Create a guild where bob and ann can talk."""
    await gateway_env.runtime.save(
        [
            Channel(id=TALK, guild_id=GUILD_ID, type=2, name="talk"),
            Channel(id=AWAY, guild_id=GUILD_ID, type=2, name="away"),
        ],
        aggregate_id=GUILD_ID,
    )
    env = VoiceEnv(gateway_env)
    yield env
    await env.voice_gateway.close()
