"""The port between the rules of voice and the media server.

The rules (`hearth.actions.voice.states`, `hearth.net.voice`) decide who may do what. The media
server (`hearth.sfu`) knows only rooms, peers and packets, and trusts the permissions that it gets.
"""

from collections.abc import Callable, Mapping, Sequence
from typing import Literal, NamedTuple, Protocol

from msgspec import Struct

from hearth.core.voice.media_messages import Lane, MediaMessage, TrackDeclaration
from hearth.core.voice.streams import StreamStatus, VideoReport

MediaKind = Literal["audio", "video", "screen"]

FramePolicy = Literal["any", "encrypted", "plain"]

PROBE_CREDENTIAL_TTL_S = 60
"""How long the username of a `MediaRoute` is valid, in seconds."""

MICROPHONE, SOUNDSHARE, PRIORITY = 1, 2, 4
"""Speaking flags (Discord reference, "Voice Connections", Speaking)."""


class MediaPermissions(NamedTuple):
    """The permissions of a peer in its room."""

    audio_in: bool
    """Be heard: SPEAK, neither muted nor suppressed."""
    audio_out: bool
    """Hear others: not deafened."""
    video_in: bool
    """Show a camera or a screen: STREAM."""
    priority: bool
    """Speak with priority: PRIORITY_SPEAKER. The media server gets it only while it is claimed."""
    screen_sound: bool = False
    """Send the sound of a shared screen: STREAM, and neither muted by a moderator nor suppressed.

    Muting your own microphone, or not holding the push-to-talk key, does not silence it.
    """
    frames: FramePolicy = "any"
    """Whether its frames must be end-to-end encrypted, or its audio must not be."""


class PublishedStream(NamedTuple):
    """A stream that a peer publishes."""

    kind: MediaKind
    ssrc: int
    """The stream's ID in its room, assigned by the media server and used in opcode 15."""
    mid: str
    """The section of the publisher's offer, or empty for a bot."""
    active: bool
    """Whether packets arrive and may be forwarded."""
    layers: tuple[str, ...]
    """The simulcast layers that arrive, smallest first. Empty without simulcast."""


class MediaRoute(NamedTuple):
    """A media server address, with ICE credentials for probing it.

    The credentials are valid for `PROBE_CREDENTIAL_TTL_S`, and only for connectivity checks (RFC
    8445).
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
    """Statistics of one media process."""

    process: str
    """`main` for the server's own process, otherwise a number from 0."""
    pid: int
    """0 while the process does not run."""
    port: int
    rooms: int
    peers: int
    lag_s: float
    """The worst recent event loop lag."""
    resident_bytes: int
    drops: int
    """Datagrams that the UDP socket failed to send or receive."""
    restarts: int
    """How often the process was restarted."""
    video_bitrate: int = 0
    """The bits/s of video to all viewers."""
    capped_viewers: int = 0
    """Viewers who get less video because of the server's limits."""
    upload_limit: int = 0
    """The bits/s that the machine's uplink was last found to carry besides audio, or 0."""


class MediaEndpoint(NamedTuple):
    """An IP address and ports that lead to the media server. Port 0 means the bound one."""

    host: str
    udp_port: int = 0
    tcp_port: int = 0


class Advertisement(Struct, frozen=True):
    """Where clients reach the first media process. Later ones have the next UDP ports."""

    endpoints: tuple[MediaEndpoint, ...] = ()
    """Best first."""
    udp_port: int = 0
    tcp_port: int = 0
    """The ports for the address that STUN discovers."""


def offset_port(first_port: int, process_index: int) -> int:
    """Return the advertised UDP port of a media process, or 0 for the bound one."""
    return first_port + process_index if 0 < first_port <= 65535 - process_index else 0


class MediaSettings(Struct, frozen=True, kw_only=True):
    """The settings of a media server."""

    host: str
    """The address that its UDP socket is bound to."""
    hosts: tuple[str, ...]
    """The addresses for browsers until `MediaBackend.advertise` is called. Default: `host`."""
    tcp_port: int = 0
    """The TCP port that also accepts media, or 0."""
    stun: str = ""
    """`HOST:PORT` of the STUN server for discovering the public address, or empty."""
    viewer_kbps: int = 0
    """Maximum kbit/s of video to one viewer, or 0 for no limit."""
    upload_kbps: int = 0
    """Maximum kbit/s of video to all viewers together, or 0 for no limit."""
    name: str = ""
    """The prefix of the ICE usernames of its browsers."""
    network_status: str = ""
    """The path of the file with the router's current public address, or empty."""
    process_index: int = 0
    uplink_descriptor: int = -1
    """The open file of the machine's `SharedUplink`, or -1 for a state of its own."""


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
        """Change its permissions, from the next packet on."""
        ...

    def close(self) -> None:
        """Leave the room. No packets are exchanged anymore. Idempotent."""
        ...

    async def offer(self, sdp: str) -> str:
        """Return the SDP answer to an initial or later offer. Raise ValueError if it is invalid."""
        ...

    def select_websocket(self, tracks: Sequence[TrackDeclaration], host: str = "") -> None:
        """Use WebSockets for media until the next offer, and publish exactly these tracks.

        `host` is the client's IP address, behind any trusted proxies.
        """
        ...

    def set_lane_open(self, lane: Lane, is_open: bool) -> None:
        """Report that a WebSocket for media was opened, replaced or lost."""
        ...

    def receive_media(self, lane: Lane, message: MediaMessage) -> None:
        """Handle a message from one of its WebSockets."""
        ...

    def label_streams(self, kinds: Mapping[str, MediaKind]) -> None:
        """Mark video sections (by MID) as screens or cameras, and republish the peer's streams."""
        ...

    def set_subscriptions(
        self, others: int, wanted: Mapping[int, int], pixels: Mapping[int, int]
    ) -> None:
        """Set the streams that this viewer displays (opcode 15).

        `wanted` maps `PublishedStream.ssrc` to a quality from 0 to 100, and `pixels` to the
        displayed size. `others` is the quality for unlisted cameras. Unlisted screens are not sent.
        """
        ...

    def set_video_report(self, report: VideoReport) -> None:
        """Set what its client can decode, and what limits its encoders."""
        ...


class MediaListener(Protocol):
    """Receives the events of rooms, in the event loop."""

    def on_speaking(self, peer: MediaPeer, flags: int) -> None:
        """A browser's microphone became loud (MICROPHONE) or silent (0)."""
        ...

    def on_streams_changed(self, peer: MediaPeer) -> None:
        """The streams of `peer` have changed."""
        ...

    def on_slot_mapped(
        self, peer: MediaPeer, mid: str, user_id: int | None, ssrc: int, kind: MediaKind
    ) -> None:
        """The viewer's section `mid` now carries a stream of `user_id`, or nothing if None."""
        ...

    def on_media(self, peer: MediaPeer, lane: Lane, data: bytes) -> None:
        """An encoded `MediaMessage` is ready for one of the WebSockets of `peer`."""
        ...

    def on_lost(self, peer: MediaPeer, reason: str) -> None:
        """`peer` was silent for too long or closed its media. It is still in its room."""
        ...

    def on_plaintext(self, peer: MediaPeer) -> None:
        """About a second of audio from `peer` was dropped, because it was not encrypted."""
        ...

    def on_crashed(self, peer: MediaPeer) -> None:
        """The process that hosted `peer` has crashed. The peer must rejoin."""
        ...

    def on_demand(self, peer: MediaPeer, wanted: Mapping[int, int]) -> None:
        """A user wants another quality of a publisher's streams.

        `wanted` is the best quality that anyone wants by `PublishedStream.ssrc`. 0 is nobody.
        """
        ...

    def on_stream_status(self, peer: MediaPeer, streams: Sequence[StreamStatus]) -> None:
        """The status of the video that `peer` sends or watches has changed. This is all of it."""
        ...


class MediaBackend(Protocol):
    """The media server, as the voice gateway uses it."""

    def join(self, room_id: int, user_id: int, permissions: MediaPermissions) -> MediaPeer:
        """Return a new peer. The first peer creates the room."""
        ...

    async def expect_bot(self, peer: MediaPeer, ip: str) -> None:
        """Allow a bot's IP discovery from `ip`, or from anywhere if `ip` is empty.

        Raises ValueError if the peer has left.
        """
        ...

    async def select_mode(self, peer: MediaPeer, mode: str) -> bytes:
        """Return the key of an expected bot for one of `ENCRYPTION_MODES`.

        Raises ValueError for another mode, and if the peer has left.
        """
        ...

    def accept_tcp(self, on_close: Callable[[], None]) -> object | None:
        """Return an asyncio protocol for a TCP media connection, or None to reject it.

        `on_close` is called once when the connection closes.
        """
        ...

    def advertise(self, advertisement: Advertisement) -> None:
        """Set the addresses for all later SDP answers and probes."""
        ...

    async def probe_routes(self) -> Sequence[MediaRoute]:
        """Return the media server's addresses, with credentials for probing them."""
        ...

    def health(self) -> Sequence[MediaHealth]:
        """Return statistics for each media process."""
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
