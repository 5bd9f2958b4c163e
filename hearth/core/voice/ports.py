"""The port between the rules of voice and the media server.

The rules (`hearth.actions.voice.states`, `hearth.net.voice`) decide who may do what. The media
server (`hearth.sfu`) knows only rooms, peers and packets, and trusts the rights that it gets.
"""

from collections.abc import Callable, Mapping, Sequence
from typing import Literal, NamedTuple, Protocol

from msgspec import Struct

MediaKind = Literal["audio", "video", "screen"]

PROBE_CREDENTIAL_TTL_S = 60
"""How long the username of a `MediaRoute` is valid, in seconds."""

MICROPHONE, SOUNDSHARE, PRIORITY = 1, 2, 4
"""Speaking flags (Discord reference, "Voice Connections", Speaking)."""


class MediaPermissions(NamedTuple):
    """The rights of a peer in its room."""

    audio_in: bool
    """Be heard: SPEAK, neither muted nor suppressed."""
    audio_out: bool
    """Hear others: not deafened."""
    video_in: bool
    """Show a camera or a screen: STREAM."""
    priority: bool
    """Use the speaking flag PRIORITY: PRIORITY_SPEAKER."""
    screen_sound: bool = False
    """Send the sound of a shared screen: STREAM, and neither muted by a moderator nor suppressed.

    Muting your own microphone, or not holding the push-to-talk key, does not silence it.
    """


class PublishedStream(NamedTuple):
    """A stream that a peer publishes."""

    kind: MediaKind
    ssrc: int
    """The name of the stream in its room, chosen by the media server. Opcode 15 asks for it."""
    mid: str
    """The section of the publisher's offer, or empty for a bot."""
    active: bool
    """Whether packets arrive and may be forwarded."""
    layers: tuple[str, ...]
    """The simulcast layers that arrive, smallest first. Empty without simulcast."""


class MediaRoute(NamedTuple):
    """A way to the media server, with a username and password to test it.

    The server answers connectivity checks with them (RFC 8445) for `PROBE_CREDENTIAL_TTL_S`
    seconds, and does nothing else for their sender.
    """

    protocol: str
    """`udp` or `tcp`."""
    host: str
    port: int
    ufrag: str = ""
    password: str = ""


class IceServer(Struct, frozen=True):
    """Relays (TURN) in the form of a browser's RTCIceServer.

    The username contains its expiry (draft-uberti-behave-turn-rest-00).
    """

    urls: tuple[str, ...]
    username: str
    credential: str


class MediaHealth(Struct, frozen=True, kw_only=True):
    """The state of one process that carries media."""

    process: str
    """`main` for the server's own process, otherwise a number from 0."""
    pid: int
    """0 while the process does not run."""
    port: int
    """The UDP port."""
    rooms: int
    peers: int
    lag_s: float
    """The longest recent delay of its event loop."""
    resident_bytes: int
    drops: int
    """Datagrams that the kernel refused to send."""
    restarts: int
    """How often the process was restarted."""


class MediaSettings(Struct, frozen=True, kw_only=True):
    """The settings of a media server."""

    host: str
    """The address that its UDP socket is bound to."""
    hosts: tuple[str, ...]
    """The addresses that browsers connect to, best first. Without any, `host`."""
    tcp_port: int = 0
    """The TCP port that takes media too, or 0."""
    stun: str = ""
    """`HOST:PORT` of a STUN server that tells the public address, or empty."""
    viewer_kbps: int = 0
    """Maximum kbit/s of video to one viewer, or 0 for no limit."""
    upload_kbps: int = 0
    """Maximum kbit/s of video to all viewers together, or 0 for no limit."""
    name: str = ""
    """The prefix of the ICE usernames of its browsers."""


class MediaPeer(Protocol):
    """One connection of one user to one room."""

    @property
    def room_id(self) -> int:
        """The ID of the channel."""
        ...

    @property
    def port(self) -> int:
        """The UDP port that it sends media to."""
        ...

    @property
    def user_id(self) -> int:
        """The user that it belongs to."""
        ...

    @property
    def ssrc(self) -> int:
        """The SSRC of its microphone in this room. Bots send with it."""
        ...

    @property
    def streams(self) -> Sequence[PublishedStream]:
        """The streams that it publishes, as last reported."""
        ...

    def set_permissions(self, permissions: MediaPermissions) -> None:
        """Change its rights, from the next packet on."""
        ...

    def close(self) -> None:
        """Leave the room. No packets are exchanged any more. It may be called again."""
        ...

    async def offer(self, sdp: str) -> str:
        """Return the answer to a browser's offer, the first or a later one.

        Raises ValueError with one sentence if the offer cannot be answered.
        """
        ...

    def label_streams(self, kinds: Mapping[str, MediaKind]) -> None:
        """Say which video sections of its offer (by MID) are screens. The others are cameras.

        Listeners are told again what the peer publishes.
        """
        ...

    def set_subscriptions(
        self, others: int, wanted: Mapping[int, int], pixels: Mapping[int, int]
    ) -> None:
        """Say what this viewer shows (opcode 15).

        `wanted` is a quality from 0 to 100 by `PublishedStream.ssrc`, `others` the quality of all
        cameras not named, and `pixels` the size on the screen. Screens that are not named are not
        sent.
        """
        ...


class MediaListener(Protocol):
    """Receives the events of rooms, in the event loop."""

    def on_speaking(self, peer: MediaPeer, flags: int) -> None:
        """A browser's microphone became loud (MICROPHONE, perhaps PRIORITY) or silent (0)."""
        ...

    def on_streams_changed(self, peer: MediaPeer) -> None:
        """The streams of `peer` have changed."""
        ...

    def on_slot_mapped(
        self, peer: MediaPeer, mid: str, user_id: int | None, ssrc: int, kind: MediaKind
    ) -> None:
        """The section `mid` of a viewer's offer now carries a stream of `user_id`, or nothing for
        None."""
        ...

    def on_lost(self, peer: MediaPeer, reason: str) -> None:
        """`peer` was silent for too long or closed its media. It is still in its room."""
        ...

    def on_crashed(self, peer: MediaPeer) -> None:
        """The process that carried `peer` has crashed. The peer must join again."""
        ...

    def on_demand(self, peer: MediaPeer, wanted: Mapping[int, int]) -> None:
        """Somebody wants another quality of a publisher's streams.

        `wanted` is the best quality that anyone wants by `PublishedStream.ssrc`. 0 is nobody.
        """
        ...


class MediaBackend(Protocol):
    """The media server, as the voice gateway uses it."""

    def join(self, room_id: int, user_id: int, permissions: MediaPermissions) -> MediaPeer:
        """Return a new peer. The first peer creates the room."""
        ...

    async def expect_bot(self, peer: MediaPeer, ip: str) -> None:
        """Let a bot ask for its own address from `ip`, or from anywhere if `ip` is empty.

        Raises ValueError if the peer has left.
        """
        ...

    async def select_mode(self, peer: MediaPeer, mode: str) -> bytes:
        """Return the key of an expected bot for one of `ENCRYPTION_MODES`.

        Raises ValueError for another mode, and if the peer has left.
        """
        ...

    def accept_tcp(self, on_close: Callable[[], None]) -> object | None:
        """Return the asyncio.Protocol of a TCP connection that carries media, or None if none is
        allowed.

        `on_close` is called once when the connection ends.
        """
        ...

    async def probe_routes(self) -> Sequence[MediaRoute]:
        """Return the ways to the media server, with passwords to test them."""
        ...

    def health(self) -> Sequence[MediaHealth]:
        """Return the state of each process that carries media."""
        ...

    async def close(self) -> None:
        """Disconnect every peer and close the sockets."""
        ...


ENCRYPTION_MODES = (
    "aead_aes256_gcm_rtpsize",
    "aead_xchacha20_poly1305_rtpsize",
    "xsalsa20_poly1305",
)
"""Encryption modes for bots.

The order matters: discord.js takes the first mode that it knows, and needs an extra package for the
second. discord.py knows only the second, and discordgo 0.29 only the third.
"""
