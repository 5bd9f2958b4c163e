"""Fan-out: encrypts one packet for many viewers and sends it in one system call.

This is the media server's hot path: a room with 30 active speakers sends 43,500 packets per second.
All per-viewer work runs in C, over prebuilt lists: `bytes.join` assembles the packets, `map`
encrypts them, and `sendmmsg` sends them. Never add Python code that runs per viewer and packet.
Statistics and routing decisions belong in the caller.

Only the packets that the kernel doesn't accept at once are passed to `UdpSocket` one by one.
"""

import socket
import struct
import sys
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

import cffi

from hearth.sfu.transport.aiortc_internals import SrtpSession, ffi, srtp_protect
from hearth.sfu.transport.source_address import CONTROL_BYTES, split_address
from hearth.sfu.transport.udp import SocketAddress, UdpSocket

MAX_TARGETS = 32
"""Maximum viewers per fanout, so their packets fit in the L1 cache."""

_TRAILER = 32
"""Space reserved after each packet for the authentication tag."""

_ALIGN = 16
_MAX_STRIDE = 1536
_CONTROL_HEADER = struct.Struct("Nii")

_ffi: Any = cffi.FFI()
_ffi.cdef(
    """
    struct iovec { void *iov_base; size_t iov_len; };
    struct msghdr {
        void *msg_name; unsigned int msg_namelen; struct iovec *msg_iov; size_t msg_iovlen;
        void *msg_control; size_t msg_controllen; int msg_flags;
    };
    struct mmsghdr { struct msghdr msg_hdr; unsigned int msg_len; };
    int sendmmsg(int fd, struct mmsghdr *messages, unsigned int count, int flags);
    """
)

HAS_SENDMMSG = sys.platform == "linux"
"""Whether this system has `sendmmsg`, which sends many datagrams at once."""

_sendmmsg: Any = _ffi.dlopen(None).sendmmsg if HAS_SENDMMSG else None
_DONTWAIT = getattr(socket, "MSG_DONTWAIT", 0)


def pack_sockaddr(address: SocketAddress) -> bytes:
    """Return an address in the kernel's form (`sockaddr`)."""
    host, port = address[0], address[1]
    if len(address) == 2:
        return struct.pack("=H", socket.AF_INET) + struct.pack(
            ">H4s8x", port, socket.inet_aton(host)
        )
    packed = socket.inet_pton(socket.AF_INET6, host.partition("%")[0])
    return (
        struct.pack("=H", socket.AF_INET6)
        + struct.pack(">HI16s", port, address[2], packed)
        + struct.pack("=I", address[3])
    )


class SockaddrBuffer:
    """A viewer's address, in memory that fanouts point to. It can change without a new fanout."""

    def __init__(self) -> None:
        self.address: SocketAddress = ()
        self.name: Any = _ffi.new("char[28]")
        self.size = 0
        self.control: Any = _ffi.new("char[]", CONTROL_BYTES)
        """The control message that selects the source address."""
        self.control_size = 0

    def set(self, address: SocketAddress) -> None:
        """Send to this address from now on. All addresses of a socket have the same length."""
        self.address = address
        remote, source = split_address(address)
        packed = pack_sockaddr(remote)
        _ffi.buffer(self.name)[0 : len(packed)] = packed
        self.size = len(packed)
        for level, kind, data in source:
            packed = _CONTROL_HEADER.pack(socket.CMSG_LEN(len(data)), level, kind) + data
            _ffi.buffer(self.control)[0 : len(packed)] = packed
            self.control_size = socket.CMSG_SPACE(len(data))


class FanoutTarget(NamedTuple):
    """One viewer of a fanout."""

    srtp: SrtpSession
    template: bytes
    destination: SockaddrBuffer


class BatchSender:
    """The socket and buffers shared by all of a media server's fanouts."""

    def __init__(self, udp: UdpSocket) -> None:
        self.udp = udp
        self.descriptor = udp.descriptor
        self._arena: Any = ffi.new("char[]", MAX_TARGETS * _MAX_STRIDE + 64)
        self.bytes: Any = ffi.buffer(self._arena)
        self.lengths: Any = ffi.new("int[]", MAX_TARGETS)
        self.length_bytes: Any = ffi.buffer(self.lengths)
        self.length_pointers = [self.lengths + index for index in range(MAX_TARGETS)]
        self.parts: Any = _ffi.new("struct iovec[]", MAX_TARGETS)
        self._part_bytes: Any = _ffi.buffer(self.parts)
        self._pointers: dict[int, list[Any]] = {}
        self._lengths: dict[int, bytes] = {}
        self._parts: dict[tuple[int, int], bytes] = {}

    def pointers(self, stride: int) -> list[Any]:
        """Return the addresses of packets that lie `stride` bytes apart."""
        cached = self._pointers.get(stride)
        if cached is None:
            cached = self._pointers[stride] = [
                self._arena + index * stride for index in range(MAX_TARGETS)
            ]
        return cached

    def build_fanouts(
        self, targets: Sequence[FanoutTarget], is_video: bool = False
    ) -> list["Fanout"]:
        """Return as many fanouts as the targets need."""
        return [
            Fanout(self, targets[start : start + MAX_TARGETS], is_video)
            for start in range(0, len(targets), MAX_TARGETS)
        ]

    def set_lengths(self, length: int) -> None:
        """Tell libsrtp that every packet has `length` bytes."""
        cached = self._lengths.get(length)
        if cached is None:
            cached = self._lengths[length] = struct.pack("=i", length) * MAX_TARGETS
        self.length_bytes[:] = cached

    def set_parts(self, stride: int, length: int) -> None:
        """Describe the packets to the kernel: `length` bytes each, `stride` bytes apart."""
        cached = self._parts.get((stride, length))
        if cached is None:
            start = int(ffi.cast("uintptr_t", self._arena))
            cached = self._parts[stride, length] = b"".join(
                struct.pack("=QQ", start + index * stride, length) for index in range(MAX_TARGETS)
            )
        self._part_bytes[:] = cached


class Fanout:
    """Up to `MAX_TARGETS` viewers whose packets differ only in their templates.

    All templates have the same length, and so have all authentication tags.
    """

    def __init__(
        self, sender: BatchSender, targets: Sequence[FanoutTarget], is_video: bool
    ) -> None:
        self._sender = sender
        self._is_video = is_video
        self._targets = tuple(targets)
        self._count = len(targets)
        self._templates = [target.template for target in targets]
        self._template_bytes = len(targets[0].template)
        self._tag_bytes = targets[0].srtp.tag_bytes
        self._contexts = [target.srtp.context for target in targets]
        self._messages = self._build_messages()
        self._first = 0
        """The target that is served first. A full queue on the way drops the last ones' packets."""

    def _build_messages(self) -> Any:
        """Return each target's message twice, so that a batch can begin with any of them."""
        messages = _ffi.new("struct mmsghdr[]", 2 * self._count)
        for number, target in enumerate(self._targets):
            header = messages[number].msg_hdr
            header.msg_name = target.destination.name
            header.msg_namelen = target.destination.size
            header.msg_control = target.destination.control
            header.msg_controllen = target.destination.control_size
            header.msg_iov = self._sender.parts + number
            header.msg_iovlen = 1
            messages[self._count + number] = messages[number]
        return messages

    def send(self, head: bytes, tail: bytes) -> None:
        """Send head + template + tail to every target. `head` is 8 bytes long."""
        sender = self._sender
        count = self._count
        length = 8 + self._template_bytes + len(tail)
        stride = (length + _TRAILER + _ALIGN - 1) & -_ALIGN
        if stride > _MAX_STRIDE:
            sender.udp.send_failures += count
            return
        # The bytes between two templates are always the same: they are the separator of a join.
        between = tail + bytes(stride - length) + head
        middle, arena = between.join(self._templates), sender.bytes
        end = 8 + len(middle)
        arena[0:8], arena[8:end], arena[end : end + len(tail)] = head, middle, tail
        sender.set_lengths(length)
        if any(map(srtp_protect, self._contexts, sender.pointers(stride), sender.length_pointers)):
            self._send_individually(head, tail)
            return
        length += self._tag_bytes
        first = self._first = (self._first + 1) % count
        accepted = 0
        if not sender.udp.must_wait(self._is_video):
            sender.set_parts(stride, length)
            accepted = _sendmmsg(sender.descriptor, self._messages + first, count, _DONTWAIT)
            if accepted == count:
                return
        for position in range(first + max(accepted, 0), first + count):
            number = position % count
            sealed = arena[number * stride : number * stride + length]
            sender.udp.send(sealed, self._targets[number].destination.address, self._is_video)

    def _send_individually(self, head: bytes, tail: bytes) -> None:
        """Send to each target alone, because libsrtp rejected one of them.

        Packets that are encrypted already are encrypted again, which libsrtp allows.
        """
        for target in self._targets:
            sealed = protect_packet(self._sender, target.srtp, head + target.template + tail)
            if sealed is not None:
                self._sender.udp.send(sealed, target.destination.address, self._is_video)


def protect_packet(
    sender: BatchSender,
    srtp: SrtpSession,
    packet: bytes,
    protect: Callable[[Any, Any, Any], int] = srtp_protect,
) -> bytes | None:
    """Encrypt one packet; return None if libsrtp fails. `protect` selects RTP or RTCP."""
    length = len(packet)
    if length + _TRAILER > _MAX_STRIDE:
        sender.udp.send_failures += 1
        return None
    sender.bytes[0:length] = packet
    sender.lengths[0] = length
    if protect(srtp.context, sender.pointers(_MAX_STRIDE)[0], sender.length_pointers[0]):
        sender.udp.send_failures += 1
        return None
    return bytes(sender.bytes[0 : sender.lengths[0]])
