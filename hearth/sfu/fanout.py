"""Fan-out: encrypts one packet for many viewers and sends it in one system call.

This is the media server's hot path: a room with 30 active speakers sends 43,500 packets per second.
All per-viewer work runs in C, over prebuilt lists: `bytes.join` assembles the packets, `map`
encrypts them, and `sendmmsg` sends them. Never add Python code that runs per viewer and packet.
Statistics and routing decisions belong in the caller.

The packets of a video frame also pass through the kernel together (UDP segmentation offload).
"""

import errno
import socket
import struct
import sys
from array import array
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

import cffi

from hearth.sfu.rtp import MAX_BURST_PACKETS
from hearth.sfu.transport.aiortc_internals import SrtpSession, ffi, srtp_protect
from hearth.sfu.transport.udp import SocketAddress

MAX_TARGETS = 32
"""Maximum viewers per fanout, so their packets fit in the L1 cache."""

_TRAILER = 32
"""Space reserved after each packet for the authentication tag."""

_ALIGN = 16
_MAX_STRIDE = 1536
_MAX_PACKETS = MAX_TARGETS * MAX_BURST_PACKETS
_UDP_SEGMENT = 103

_ffi: Any = cffi.FFI()
_ffi.cdef(
    """
    struct iovec { void *iov_base; size_t iov_len; };
    struct msghdr {
        void *msg_name; unsigned int msg_namelen; struct iovec *msg_iov; size_t msg_iovlen;
        void *msg_control; size_t msg_controllen; int msg_flags;
    };
    struct mmsghdr { struct msghdr msg_hdr; unsigned int msg_len; };
    struct segment_cmsg { size_t len; int level; int type; uint16_t size; };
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
        self.name: Any = _ffi.new("char[28]")
        self.size = 0

    def set(self, address: SocketAddress) -> None:
        """Send to this address from now on. All addresses of a socket have the same length."""
        packed = pack_sockaddr(address)
        _ffi.buffer(self.name)[0 : len(packed)] = packed
        self.size = len(packed)


class FanoutTarget(NamedTuple):
    """One viewer of a fanout."""

    srtp: SrtpSession
    template: bytes
    destination: SockaddrBuffer


def _supports_segmentation(descriptor: int) -> bool:
    """Ask the kernel, because an old one would ignore the option and send one huge datagram."""
    try:
        with socket.fromfd(descriptor, socket.AF_INET, socket.SOCK_DGRAM) as sock:
            sock.getsockopt(socket.IPPROTO_UDP, _UDP_SEGMENT)
    except OSError:
        return False
    return HAS_SENDMMSG


class BurstBuffer:
    """Memory for several packets per viewer, `_MAX_STRIDE` bytes apart."""

    def __init__(self) -> None:
        self._arena: Any = ffi.new("char[]", _MAX_PACKETS * _MAX_STRIDE)
        self._lengths: Any = ffi.new("int[]", _MAX_PACKETS)
        self.bytes: Any = ffi.buffer(self._arena)
        self.pointers = [self._arena + index * _MAX_STRIDE for index in range(_MAX_PACKETS)]
        self.lengths = memoryview(ffi.buffer(self._lengths)).cast("i")
        self.length_pointers = [self._lengths + index for index in range(_MAX_PACKETS)]
        self.parts: Any = _ffi.new("struct iovec[]", [(pointer, 0) for pointer in self.pointers])
        self.part_lengths = memoryview(_ffi.buffer(self.parts)).cast("L")[1::2]
        length = _ffi.offsetof("struct segment_cmsg", "size") + 2
        self.segment: Any = _ffi.new(
            "struct segment_cmsg *", (length, socket.IPPROTO_UDP, _UDP_SEGMENT)
        )


class BatchSender:
    """The socket and buffers shared by all of a media server's fanouts."""

    def __init__(self, descriptor: int) -> None:
        self.descriptor = descriptor
        self.burst = BurstBuffer() if _supports_segmentation(descriptor) else None
        self.sent = 0
        self.dropped = 0
        """Packets that the kernel rejected because its buffer was full."""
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

    def build_fanouts(self, targets: Sequence[FanoutTarget]) -> list["Fanout"]:
        """Return as many fanouts as the targets need."""
        return [
            Fanout(self, targets[start : start + MAX_TARGETS])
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

    def __init__(self, sender: BatchSender, targets: Sequence[FanoutTarget]) -> None:
        self._sender = sender
        self._targets = tuple(targets)
        self._count = len(targets)
        self._templates = [target.template for target in targets]
        self._template_bytes = len(targets[0].template)
        self._tag_bytes = targets[0].srtp.tag_bytes
        self._contexts = [target.srtp.context for target in targets]
        self._messages = self._build_messages(sender.parts, 1)
        self._burst = sender.burst
        self._burst_plans: dict[int, tuple[list[Any], Any]] = {}
        """Packets per viewer → the SRTP context of each packet, and the messages."""

    def _build_messages(self, parts: Any, packets: int, segment: Any = None) -> Any:
        messages = _ffi.new("struct mmsghdr[]", self._count)
        for number, target in enumerate(self._targets):
            header = messages[number].msg_hdr
            header.msg_name = target.destination.name
            header.msg_namelen = target.destination.size
            header.msg_iov = parts + number * packets
            header.msg_iovlen = packets
            if segment is not None:
                header.msg_control, header.msg_controllen = segment, _ffi.sizeof(segment[0])
        return messages

    def send_burst(self, packets: Sequence[tuple[bytes, bytes]]) -> None:
        """Send up to `MAX_BURST_PACKETS` heads and tails of one size. The last may be shorter."""
        rest = self
        if len(packets) > 1 and self._burst is not None:
            done = self._send_segments(self._burst, packets)
            if done == self._count:
                return
            # The route has a small MTU or no checksum offload, or libsrtp has rejected a packet.
            self._burst = None
            rest = Fanout(self._sender, self._targets[done:])
        for head, tail in packets:
            rest.send(head, tail)

    def _send_segments(self, burst: BurstBuffer, packets: Sequence[tuple[bytes, bytes]]) -> int:
        """Send each viewer one message that the kernel splits. Return how many viewers are done."""
        sender, count, each = self._sender, self._count, len(packets)
        if each not in self._burst_plans:
            self._burst_plans[each] = (
                [context for context in self._contexts for _ in range(each)],
                self._build_messages(burst.parts, each, burst.segment),
            )
        contexts, messages = self._burst_plans[each]
        start = 8 + self._template_bytes
        lengths = [start + len(tail) for _, tail in packets]
        if lengths[0] + _TRAILER > _MAX_STRIDE:
            return 0
        # Here a viewer's template is the separator, and everything between is shared.
        pieces = [b""]
        for head, tail in packets:
            pieces[-1] += head
            pieces.append(tail.ljust(_MAX_STRIDE - start, b"\0"))
        size = each * _MAX_STRIDE
        for number, template in enumerate(self._templates):
            burst.bytes[number * size : (number + 1) * size] = template.join(pieces)
        burst.lengths[: count * each] = array("i", lengths) * count
        if any(map(srtp_protect, contexts, burst.pointers, burst.length_pointers)):
            return 0
        burst.part_lengths[: count * each] = array("L", burst.lengths[:each]) * count
        burst.segment.size = burst.lengths[0]
        done = 0
        while done < count:
            accepted = _sendmmsg(sender.descriptor, messages + done, count - done, _DONTWAIT)
            if accepted <= 0:
                if _ffi.errno not in (errno.EAGAIN, errno.ENOBUFS):
                    return done
                sender.dropped += (count - done) * each
                break
            sender.sent += accepted * each
            done += accepted
        return count

    def send(self, head: bytes, tail: bytes) -> int:
        """Send head + template + tail to every target; return how many packets were sent.

        `head` is 8 bytes long.
        """
        sender = self._sender
        count = self._count
        length = 8 + self._template_bytes + len(tail)
        stride = (length + _TRAILER + _ALIGN - 1) & -_ALIGN
        if stride > _MAX_STRIDE:
            sender.dropped += count
            return 0
        # The bytes between two templates are always the same: they are the separator of a join.
        between = tail + bytes(stride - length) + head
        middle, arena = between.join(self._templates), sender.bytes
        end = 8 + len(middle)
        arena[0:8], arena[8:end], arena[end : end + len(tail)] = head, middle, tail
        sender.set_lengths(length)
        if any(map(srtp_protect, self._contexts, sender.pointers(stride), sender.length_pointers)):
            return self._send_individually(head, tail)
        sender.set_parts(stride, length + self._tag_bytes)
        accepted = _sendmmsg(sender.descriptor, self._messages, count, _DONTWAIT)
        if accepted < count:
            return self._send_remaining(max(accepted, 0))
        sender.sent += count
        return count

    def _send_remaining(self, accepted: int) -> int:
        """Continue after the kernel rejected a datagram. Do not wait if the socket is full."""
        sender = self._sender
        sender.dropped += 1
        sent, index = accepted, accepted + 1
        while index < self._count:
            batch = _sendmmsg(
                sender.descriptor, self._messages + index, self._count - index, _DONTWAIT
            )
            if batch <= 0:
                if _ffi.errno in (11, 105):
                    sender.dropped += self._count - index
                    break
                sender.dropped += 1
                index += 1
                continue
            sent += batch
            index += batch
        sender.sent += sent
        return sent

    def _send_individually(self, head: bytes, tail: bytes) -> int:
        """Send to each target alone, because libsrtp rejected one of them.

        Packets that are encrypted already are encrypted again, which libsrtp allows.
        """
        sender = self._sender
        sent = 0
        for number, target in enumerate(self._targets):
            sealed = protect_packet(sender, target.srtp, head + target.template + tail)
            if sealed is None:
                continue
            sender.set_parts(_MAX_STRIDE, len(sealed))
            sender.bytes[number * _MAX_STRIDE : number * _MAX_STRIDE + len(sealed)] = sealed
            sent += max(0, _sendmmsg(sender.descriptor, self._messages + number, 1, _DONTWAIT))
        sender.sent += sent
        return sent


def protect_packet(
    sender: BatchSender,
    srtp: SrtpSession,
    packet: bytes,
    protect: Callable[[Any, Any, Any], int] = srtp_protect,
) -> bytes | None:
    """Encrypt one packet; return None if libsrtp fails. `protect` selects RTP or RTCP."""
    length = len(packet)
    if length + _TRAILER > _MAX_STRIDE:
        return None
    sender.bytes[0:length] = packet
    sender.lengths[0] = length
    if protect(srtp.context, sender.pointers(_MAX_STRIDE)[0], sender.length_pointers[0]):
        return None
    return bytes(sender.bytes[0 : sender.lengths[0]])
