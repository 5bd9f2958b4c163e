"""Signaling messages for peer-to-peer calls between two browsers.

They have their own voice gateway opcode, and the server relays most of them.
"""

from typing import Annotated, Literal

from msgspec import Meta, Struct

P2P_OPCODE = 100
"""The opcode. It is Hearth's own, and sent only to clients that have used it first."""

MAX_SDP_BYTES = 24 * 1024


class AllowSignal(Struct, frozen=True, tag="allow"):
    """Whether the client allows a direct connection. False ends an existing one at once."""

    on: bool


class DescriptionSignal(Struct, frozen=True, tag="description"):
    """An SDP offer or answer (RFC 8829) for the connection `id`."""

    id: int
    kind: Literal["offer", "answer"]
    sdp: Annotated[str, Meta(max_length=MAX_SDP_BYTES)]


class P2pCandidate(Struct, frozen=True):
    """An ICE candidate (RFC 8839) for one section of the offer."""

    candidate: Annotated[str, Meta(max_length=512)]
    mid: Annotated[str, Meta(max_length=16)]


class CandidatesSignal(Struct, frozen=True, tag="candidates"):
    """ICE candidates for the connection `id`."""

    id: int
    candidates: Annotated[list[P2pCandidate], Meta(max_length=16)]


class FlowsSignal(Struct, frozen=True, tag="flows"):
    """The media received peer-to-peer: audio, and video streams by their room SSRC."""

    id: int
    sound: bool
    streams: Annotated[list[int], Meta(max_length=8)]


P2pSignal = AllowSignal | DescriptionSignal | CandidatesSignal | FlowsSignal
