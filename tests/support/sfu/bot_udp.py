"""A bot's UDP transport."""

from typing import Any, cast

from hearth.sfu.media import InProcessMedia
from hearth.sfu.room import Peer
from hearth.sfu.sfu import Sfu
from tests.support.sfu.listener import ALL_PERMISSIONS, RecordingListener
from tests.support.voice_bot import PacketCipher, discovery

BOT_ADDRESS, OTHER_ADDRESS = ("192.0.2.7", 4000), ("198.51.100.9", 53)


class Wire:
    """A media server that collects its outgoing packets instead of sending them."""

    def __init__(self) -> None:
        self.told = RecordingListener()
        self.sfu = Sfu(self.told)
        self.media = InProcessMedia(self.sfu)
        self.sent: list[tuple[bytes, Any]] = []
        self.sfu.udp.send = self._send  # type: ignore[method-assign]

    def _send(self, data: Any, address: Any) -> bool:
        self.sent.append((bytes(data), address))
        return True

    def come(self, data: bytes, address: Any = BOT_ADDRESS) -> None:
        """Receive a packet."""
        self.sfu.udp.receive(memoryview(bytearray(data)), address)

    def bot(
        self, mode: str, *, ip: str = BOT_ADDRESS[0], address: Any = BOT_ADDRESS, user: int = 11
    ) -> tuple[Peer, PacketCipher]:
        """Add a bot that has completed the key exchange."""
        peer = self.sfu.join(1, user, ALL_PERMISSIONS)
        self.media.bots.expect(peer, ip)
        self.come(discovery(peer.ssrc), address)
        return peer, PacketCipher(mode, self.media.bots.select(peer, cast(Any, mode)))
