"""Encrypts Opus packets between the server and bots."""

from typing import Literal

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from nacl.bindings import (
    crypto_aead_xchacha20poly1305_ietf_decrypt as xchacha_open,
)
from nacl.bindings import (
    crypto_aead_xchacha20poly1305_ietf_encrypt as xchacha_seal,
)
from nacl.bindings import crypto_secretbox_easy, crypto_secretbox_open_easy
from nacl.exceptions import CryptoError

EncryptionMode = Literal[
    "aead_aes256_gcm_rtpsize", "aead_xchacha20_poly1305_rtpsize", "xsalsa20_poly1305"
]

OPUS_PAYLOAD_TYPE = 120
HEADER_BYTES, TAG_BYTES, NONCE_BYTES = 12, 16, 4
REPLAY_WINDOW = 1024
"""How far behind the newest nonce a packet may be. Each nonce is accepted once."""

FIRST_NONCE = 0xC0C0C000
"""The server's first nonce.

A client with little-endian nonces would reach it after twelve million packets, any other client
after three billion.
"""

LAST_NONCE = 0xFFFFFFFF

MIN_FRAME_SAMPLES = 120
"""RTP timestamp units of the shortest Opus frame."""


class ReplayWindow:
    """A replay window that rejects repeated and very old nonces."""

    __slots__ = ("newest", "seen")

    def __init__(self) -> None:
        self.newest = -1
        self.seen = 0
        """Bit i stands for `newest - i`."""

    def is_fresh(self, number: int) -> bool:
        """Return whether a nonce is new and recent enough."""
        behind = self.newest - number
        return behind < 0 or (behind < REPLAY_WINDOW and not self.seen >> behind & 1)

    def mark(self, number: int) -> None:
        """Mark the nonce of a decrypted packet as used."""
        ahead = number - self.newest
        if ahead > 0:
            self.seen = (self.seen << min(ahead, REPLAY_WINDOW) | 1) & ((1 << REPLAY_WINDOW) - 1)
            self.newest = number
        else:
            self.seen |= 1 << -ahead


class AeadCipher:
    """Decrypts what a bot sends and encrypts what it receives, with one key.

    A datagram is a readable header, the encrypted data with its tag, and the last four bytes of the
    nonce. The other bytes of the nonce are zero.

    One key serves both directions. Clients count nonces from 0, and the server from `FIRST_NONCE`.
    A client that uses a nonce of the server must reconnect with a new key.
    """

    def __init__(self, mode: EncryptionMode, key: bytes) -> None:
        self.mode = mode
        self._key = key
        self._gcm = AESGCM(key) if mode == "aead_aes256_gcm_rtpsize" else None
        self._pad = bytes(8 if self._gcm else 20)
        self._next = FIRST_NONCE
        self._window = ReplayWindow()
        self._first = b""
        self.order: Literal["big", "little"] | None = None
        """The byte order of the client's nonces. The second packet shows it."""

    @property
    def is_exhausted(self) -> bool:
        """Whether all nonces are used, so that a new key is necessary."""
        return self._next > LAST_NONCE

    def is_well_formed(self, data: bytes) -> bool:
        """Return whether a datagram looks like an Opus packet."""
        min_bytes = TAG_BYTES + NONCE_BYTES
        return (
            len(data) >= min_bytes
            and _is_opus(data)
            and len(data) >= _header_size(data) + min_bytes
        )

    def reuses_server_nonce(self, data: bytes) -> bool:
        """Return whether the server used the nonce of a datagram. The key is unsafe then."""
        return FIRST_NONCE <= int.from_bytes(data[-NONCE_BYTES:]) < self._next

    def seal(self, header: bytes, payload: bytes) -> bytes:
        """Return an encrypted datagram with this header."""
        nonce = self._next.to_bytes(NONCE_BYTES)
        self._next += 1
        if self._gcm is not None:
            sealed = self._gcm.encrypt(nonce + self._pad, payload, header)
        else:
            sealed = xchacha_seal(payload, header, nonce + self._pad, self._key)
        return header + sealed + nonce

    def open(self, data: bytes) -> bytes | None:
        """Return the Opus data of a datagram, or None if the datagram is invalid or old."""
        size = _header_size(data)
        header, sealed, nonce = data[:size], data[size:-NONCE_BYTES], data[-NONCE_BYTES:]
        number = int.from_bytes(nonce, self.order or "big")
        if not self._window.is_fresh(number):
            return None
        try:
            if self._gcm is not None:
                plaintext = self._gcm.decrypt(nonce + self._pad, sealed, header)
            else:
                plaintext = xchacha_open(sealed, header, nonce + self._pad, self._key)
        except (InvalidTag, CryptoError):
            return None
        if self.order is None:
            number = self._detect_byte_order(nonce, number)
        self._window.mark(number)
        return _payload(header, plaintext)

    def _detect_byte_order(self, nonce: bytes, number: int) -> int:
        """Learn the client's byte order from its second packet, and return the packet's number."""
        if not self._first:
            self._first = nonce
            return number
        big, little = (
            abs(int.from_bytes(nonce, order) - int.from_bytes(self._first, order))
            for order in ("big", "little")
        )
        self.order = "big" if big <= little else "little"
        if self.order == "little":
            self._window = ReplayWindow()
            self._window.mark(int.from_bytes(self._first, "little"))
            number = int.from_bytes(nonce, "little")
        return number


class XSalsa20Cipher:
    """The equivalent of `AeadCipher` for the legacy mode `xsalsa20_poly1305`.

    A datagram is a 12-byte plaintext header, the tag and the ciphertext. The header is the nonce.
    It includes the sender's SSRC, so the two directions never share a nonce.
    """

    is_exhausted = False

    def __init__(self, key: bytes) -> None:
        self._key = key
        self._window = ReplayWindow()
        self._newest: int | None = None
        """The bot's highest timestamp, extended across 32-bit wraparound."""

    def is_well_formed(self, data: bytes) -> bool:
        """Return whether a datagram looks like an Opus packet."""
        return len(data) >= HEADER_BYTES + TAG_BYTES and _is_opus(data)

    def reuses_server_nonce(self, data: bytes) -> bool:
        """Return False: the server never sends a packet with the bot's own SSRC."""
        return False

    def seal(self, header: bytes, payload: bytes) -> bytes:
        """Return an encrypted datagram with this header."""
        return header + crypto_secretbox_easy(payload, header + bytes(12), self._key)

    def open(self, data: bytes) -> bytes | None:
        """Return the Opus data of a datagram, or None if the datagram is invalid or old."""
        stamp = int.from_bytes(data[4:8])
        if self._newest is None:
            stamp += 1 << 32
        else:
            stamp = self._newest + (stamp - self._newest + (1 << 31)) % (1 << 32) - (1 << 31)
        if not self._window.is_fresh(stamp // MIN_FRAME_SAMPLES):
            return None
        try:
            plaintext = crypto_secretbox_open_easy(
                data[HEADER_BYTES:], data[:HEADER_BYTES] + bytes(12), self._key
            )
        except CryptoError:
            return None
        self._window.mark(stamp // MIN_FRAME_SAMPLES)
        self._newest = max(stamp, self._newest or 0)
        extra = _header_size(data) - HEADER_BYTES
        return _payload(data[:HEADER_BYTES] + plaintext[:extra], plaintext[extra:])


def cipher_for(mode: EncryptionMode, key: bytes) -> AeadCipher | XSalsa20Cipher:
    """Return the cipher of a mode."""
    return XSalsa20Cipher(key) if mode == "xsalsa20_poly1305" else AeadCipher(mode, key)


def _is_opus(data: bytes) -> bool:
    return data[0] >> 6 == 2 and data[1] & 0x7F == OPUS_PAYLOAD_TYPE


def _header_size(data: bytes) -> int:
    """Return the length of an RTP header up to the contents of its extensions.

    It has twelve bytes, four for each contributing source, and four if there are extensions.
    """
    return HEADER_BYTES + 4 * (data[0] & 0x0F) + 4 * (data[0] >> 4 & 1)


def _payload(header: bytes, plaintext: bytes) -> bytes:
    """Return the Opus data without padding and extensions, or nothing if it is malformed."""
    if header[0] & 0x20:
        if not plaintext or plaintext[-1] > len(plaintext):
            return b""
        plaintext = plaintext[: len(plaintext) - plaintext[-1]]
    return plaintext[4 * int.from_bytes(header[-2:]) :] if header[0] & 0x10 else plaintext
