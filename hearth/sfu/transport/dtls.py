"""A sans-I/O DTLS 1.2 server: datagrams in, datagrams and keys out (RFC 5764)."""

from typing import NamedTuple

from OpenSSL import SSL

from hearth.sfu.transport.aiortc_internals import (
    PROFILES,
    DtlsIdentity,
    SrtpProfile,
    fingerprints_match,
)

MTU = 1200
"""Maximum bytes of a handshake datagram."""

HANDSHAKE_TIMEOUT_S = 10.0
"""Timeout from the first datagram. Signaling and ICE can take seconds before that."""

_RECORD_HEADER = 13
_EXPORTER = b"EXTRACTOR-dtls_srtp"


class SrtpKeys(NamedTuple):
    """The negotiated SRTP profile and keys."""

    profile: SrtpProfile
    receive: bytes
    send: bytes


class DtlsSession:
    """One handshake. `keys` is set when it succeeds, and `failed` says why it did not."""

    def __init__(self, identity: DtlsIdentity, fingerprints: list[tuple[str, str]]) -> None:
        self._fingerprints = fingerprints
        self._connection = SSL.Connection(identity.context, None)
        self._connection.set_accept_state()
        self._connection.set_ciphertext_mtu(MTU)
        self._started_at: float | None = None
        self._retransmit_at: float | None = None
        self.keys: SrtpKeys | None = None
        self.failed = ""
        self.ended = False
        """Whether the browser closed the connection."""

    def receive(self, data: bytes, now: float) -> list[bytes]:
        """Handle a datagram from the browser, and return the datagrams to send."""
        if self.failed or self.ended:
            return []
        if self._started_at is None:
            self._started_at = now
        self._connection.bio_write(data)
        return self._advance(now)

    def tick(self, now: float) -> list[bytes]:
        """Return due retransmissions. Poll every few tens of ms until `keys` is set."""
        if self.keys is not None or self.failed or self._started_at is None:
            return []
        if now - self._started_at > HANDSHAKE_TIMEOUT_S:
            self.failed = "handshake took too long"
            return []
        if self._retransmit_at is None or now < self._retransmit_at:
            return []
        try:
            self._connection.DTLSv1_handle_timeout()
        except SSL.Error:
            self.failed = "handshake failed"
            return []
        self._schedule_retransmit(now)
        return self._flush()

    def shutdown(self) -> list[bytes]:
        """Return the datagrams that close the connection."""
        if self.keys is None or self.failed or self.ended:
            return []
        try:
            self._connection.shutdown()
        except SSL.Error:
            return []
        return self._flush()

    def _advance(self, now: float) -> list[bytes]:
        try:
            if self.keys is None:
                self._connection.do_handshake()
                self._export_keys()
            else:
                # Only alerts and repeated messages are expected here.
                self._connection.recv(2048)
        except SSL.WantReadError:
            pass
        except SSL.ZeroReturnError:
            self.ended = True
        except SSL.Error:
            if self.keys is None:
                self.failed = "handshake failed"
        if not self.failed:
            self._schedule_retransmit(now)
        return self._flush()

    def _export_keys(self) -> None:
        if not fingerprints_match(self._connection, self._fingerprints):
            self.failed = "fingerprint does not match"
            return
        name = self._connection.get_selected_srtp_profile()
        profile = next((profile for profile in PROFILES if profile.name == name), None)
        if profile is None:
            self.failed = "no SRTP profile in common"
            return
        key, salt = profile.key_bytes, profile.salt_bytes
        material = self._connection.export_keying_material(_EXPORTER, 2 * (key + salt))
        keys, salts = material[: 2 * key], material[2 * key :]
        self.keys = SrtpKeys(
            profile,
            receive=keys[:key] + salts[:salt],
            send=keys[key:] + salts[salt:],
        )

    def _schedule_retransmit(self, now: float) -> None:
        timeout = self._connection.DTLSv1_get_timeout()
        self._retransmit_at = None if timeout is None else now + timeout

    def _flush(self) -> list[bytes]:
        """Return what OpenSSL wrote, as datagrams.

        OpenSSL does not keep their boundaries, but DTLS records do.
        """
        written = bytearray()
        while True:
            try:
                written += self._connection.bio_read(65536)
            except SSL.WantReadError:
                break
        out: list[bytes] = []
        start = offset = 0
        while offset + _RECORD_HEADER <= len(written):
            end = (
                offset + _RECORD_HEADER + int.from_bytes(written[offset + 11 : offset + 13], "big")
            )
            if end - start > MTU and offset > start:
                out.append(bytes(written[start:offset]))
                start = offset
            offset = end
        if offset > start:
            out.append(bytes(written[start:offset]))
        return out
