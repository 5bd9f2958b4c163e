"""Encrypts and authenticates traffic between nodes with the cluster key."""

import hashlib
import os
import ssl
from datetime import datetime

from cryptography import x509
from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat
from cryptography.x509.oid import NameOID

from hearth.core.caches import BoundedDict
from hearth.core.encryption import NONCE_BYTES, keyed_hash, seal, unseal

SENDER_BYTES, TIMESTAMP_BYTES = 16, 8

HEADER_BYTES = SENDER_BYTES + TIMESTAMP_BYTES
"""Length of a datagram's plaintext header: a random sender ID and a timestamp."""

MAX_CLOCK_SKEW_S = 30.0
"""Maximum clock skew between nodes. Older datagrams could be replays."""

REPLAY_WINDOW_S = 4.0
"""Datagrams reordered by more than this are dropped."""

MAX_SENDERS = 1000
"""Maximum senders whose last datagrams are remembered."""


class ClusterKey:
    """Datagram and TLS keys, derived from the cluster's `secret`.

    Derivation is deliberately slow to resist brute force, so run it in a thread.
    """

    def __init__(self, secret: str) -> None:
        self._key = hashlib.scrypt(secret.encode(), salt=b"hearth cluster", n=1 << 14, r=8, p=1)
        private = Ed25519PrivateKey.from_private_bytes(keyed_hash(self._key, "links", b"")[:32])
        name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "node")])
        # All nodes derive the same certificate, and trust no other.
        self._certificate = (
            x509.CertificateBuilder()
            .subject_name(name)
            .issuer_name(name)
            .public_key(private.public_key())
            .serial_number(1)
            .not_valid_before(datetime(2000, 1, 1))
            .not_valid_after(datetime(9999, 12, 31))
            .sign(private, None)
            .public_bytes(Encoding.PEM)
        )
        self._private = private.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())

    def cipher(self, sender: bytes) -> ChaCha20Poly1305:
        """Return the cipher for the datagrams of one sender."""
        return ChaCha20Poly1305(keyed_hash(self._key, "datagrams", sender))

    def seal(self, plaintext: bytes) -> bytes:
        """Encrypt `plaintext` for shared storage."""
        return seal(self._key, "shared", plaintext, os.urandom(NONCE_BYTES))

    def unseal(self, sealed: bytes) -> bytes | None:
        """Return what a node sealed, or None if that node has another key."""
        return unseal(self._key, "shared", sealed)

    def tls_context(self, side: int) -> ssl.SSLContext:
        """Return a mutual TLS context. `side` is `PROTOCOL_TLS_SERVER` or `PROTOCOL_TLS_CLIENT`."""
        context = ssl.SSLContext(side)
        context.minimum_version = ssl.TLSVersion.TLSv1_3
        context.check_hostname = False
        context.verify_mode = ssl.CERT_REQUIRED
        context.load_verify_locations(cadata=self._certificate.decode())
        # `ssl` only loads files. Pipes keep the private key off the disk.
        certificate, private = _to_pipe(self._certificate), _to_pipe(self._private)
        try:
            context.load_cert_chain(f"/dev/fd/{certificate}", f"/dev/fd/{private}")
        finally:
            os.close(certificate)
            os.close(private)
        return context


def _to_pipe(data: bytes) -> int:
    """Return a descriptor from which `data` can be read once."""
    read, write = os.pipe()
    os.write(write, data)
    os.close(write)
    return read


class DatagramEncryptor:
    """Encrypts one sender's datagrams. `sender` is 16 random bytes."""

    def __init__(self, key: ClusterKey, sender: bytes) -> None:
        self._key = key
        self._sender, self._cipher = sender, key.cipher(sender)
        self._stamp = 0

    def seal(self, wall: float, plaintext: bytes) -> bytes:
        """Return a datagram. `wall` is the Unix time."""
        if wall < self._stamp / 1e6 - REPLAY_WINDOW_S:
            # The clock was set back. A new sender ID avoids waiting for it to catch up.
            self._sender, self._stamp = os.urandom(SENDER_BYTES), 0
            self._cipher = self._key.cipher(self._sender)
        # It is the nonce, so it must not repeat.
        self._stamp = max(self._stamp + 1, int(wall * 1e6))
        stamp = self._stamp.to_bytes(TIMESTAMP_BYTES)
        header = self._sender + stamp
        return header + self._cipher.encrypt(bytes(4) + stamp, plaintext, header)


class _SenderState:
    """One sender's cipher and replay window."""

    __slots__ = ("cipher", "newest", "stamps")

    def __init__(self, cipher: ChaCha20Poly1305) -> None:
        self.cipher = cipher
        self.newest = 0
        self.stamps: dict[int, None] = {}

    def record(self, stamp: int) -> None:
        """Remember a timestamp, and forget old ones."""
        self.newest = max(self.newest, stamp)
        self.stamps[stamp] = None
        while self.is_late(oldest := next(iter(self.stamps))):
            del self.stamps[oldest]

    def is_late(self, stamp: int) -> bool:
        """Return whether a timestamp is older than the replay window."""
        return stamp < self.newest - REPLAY_WINDOW_S * 1e6


class DatagramDecryptor:
    """Decrypts datagrams, and drops forged, replayed and expired ones."""

    def __init__(self, key: ClusterKey) -> None:
        self._key = key
        self._senders = BoundedDict[bytes, _SenderState](MAX_SENDERS)

    def open(self, wall: float, datagram: bytes) -> bytes | None:
        """Return the content of a datagram, or None. `wall` is the Unix time.

        Raises `ClockSkewError` if the clock of the sender differs too much.
        """
        if len(datagram) < HEADER_BYTES:
            return None
        header = datagram[:HEADER_BYTES]
        sender, stamp = header[:SENDER_BYTES], int.from_bytes(header[SENDER_BYTES:])
        state = self._senders.get(sender) or _SenderState(self._key.cipher(sender))
        if stamp in state.stamps or state.is_late(stamp):
            return None
        try:
            plaintext = state.cipher.decrypt(
                bytes(4) + header[SENDER_BYTES:], datagram[HEADER_BYTES:], header
            )
        except InvalidTag:
            return None
        if abs(ahead_s := stamp / 1e6 - wall) > MAX_CLOCK_SKEW_S:
            raise ClockSkewError(ahead_s)
        self._senders[sender] = state
        state.record(stamp)
        return plaintext


class ClockSkewError(Exception):
    """A datagram of another node is genuine, but its clock is ahead of ours by `ahead_s`."""

    def __init__(self, ahead_s: float) -> None:
        super().__init__(ahead_s)
        self.ahead_s = ahead_s
