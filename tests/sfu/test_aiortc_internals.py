"""Checks the internals of aiortc, aioice and pylibsrtp that the media server uses."""

import os
import struct
import subprocess
import sys
from importlib.metadata import version
from typing import Any

import pytest
from aioice import stun

from hearth.sfu.transport.aiortc_internals import (
    PROFILES,
    REPLAY_WINDOW,
    DtlsIdentity,
    SrtpProfile,
    SrtpSession,
    build_check_response,
    ffi,
    is_authentic,
    parse_check,
    srtp_protect,
    srtp_unprotect,
)
from tests.support.paths import ROOT


def test_the_installed_versions_are_the_reviewed_ones():
    assert version("aiortc") == "1.16.0"
    assert version("pylibsrtp") == "1.0.0"
    assert version("aioice") == "0.13.0"


def test_the_fastest_encryption_profile_comes_first():
    assert [profile.name for profile in PROFILES] == [
        b"SRTP_AEAD_AES_128_GCM",
        b"SRTP_AEAD_AES_256_GCM",
        b"SRTP_AES128_CM_SHA1_80",
    ]


def run(function: Any, srtp: SrtpSession, data: bytes) -> bytes | None:
    memory: Any = ffi.new("char[]", len(data) + 64)
    ffi.buffer(memory)[0 : len(data)] = data
    length: Any = ffi.new("int *", len(data))
    if function(srtp.context, memory, length):
        return None
    return bytes(ffi.buffer(memory)[0 : length[0]])


def packet(sequence: int, ssrc: int = 7) -> bytes:
    return struct.pack(">BBHII", 0x80, 111, sequence, 960, ssrc) + b"opus"


@pytest.mark.parametrize("profile", PROFILES, ids=lambda profile: profile.name.decode())
def test_packets_are_encrypted_in_place(profile: SrtpProfile):
    key = os.urandom(profile.key_bytes + profile.salt_bytes)
    out, into = SrtpSession(profile, key, inbound=False), SrtpSession(profile, key, inbound=True)
    sealed = run(srtp_protect, out, packet(1))
    assert sealed is not None
    assert len(sealed) == len(packet(1)) + profile.tag_bytes
    assert run(srtp_unprotect, into, sealed) == packet(1)
    # Repeated and modified packets are rejected.
    assert run(srtp_unprotect, into, sealed) is None
    other = run(srtp_protect, out, packet(2))
    assert other is not None
    assert run(srtp_unprotect, into, other[:-1] + bytes([other[-1] ^ 1])) is None
    assert run(srtp_unprotect, into, other) == packet(2)


def test_late_packets_are_accepted_within_the_window():
    profile = PROFILES[0]
    key = bytes(profile.key_bytes + profile.salt_bytes)
    out, into = SrtpSession(profile, key, inbound=False), SrtpSession(profile, key, inbound=True)
    sealed = [run(srtp_protect, out, packet(number)) for number in range(REPLAY_WINDOW + 2)]
    newest, early, late = sealed[REPLAY_WINDOW + 1], sealed[0], sealed[2]
    assert newest is not None
    assert early is not None
    assert late is not None
    assert run(srtp_unprotect, into, newest)
    assert run(srtp_unprotect, into, early) is None
    assert run(srtp_unprotect, into, late) == packet(2)


def test_a_packet_can_be_encrypted_twice():
    profile = PROFILES[0]
    out = SrtpSession(profile, bytes(profile.key_bytes + profile.salt_bytes), inbound=False)
    assert run(srtp_protect, out, packet(1)) == run(srtp_protect, out, packet(1))


def test_removing_an_ssrc_frees_its_memory():
    profile = PROFILES[0]
    key = bytes(profile.key_bytes + profile.salt_bytes)
    out, into = SrtpSession(profile, key, inbound=False), SrtpSession(profile, key, inbound=True)
    sealed = run(srtp_protect, out, packet(1))
    assert sealed is not None
    assert run(srtp_unprotect, into, sealed)
    into.remove_stream(7)
    into.remove_stream(8)
    # Its replay window is gone too.
    assert run(srtp_unprotect, into, sealed)


def request(username: str = "local:remote", password: str = "secret") -> bytes:
    message = stun.Message(stun.Method.BINDING, stun.Class.REQUEST)
    message.attributes["USERNAME"] = username
    message.attributes["USE-CANDIDATE"] = None
    message.add_message_integrity(password.encode())
    return bytes(message)


def test_connectivity_checks_are_parsed_verified_and_answered():
    check = parse_check(request())
    assert check is not None
    assert check[:3] == ("local", "remote", True)
    assert is_authentic(check, "secret")
    assert not is_authentic(check, "other")
    answer = stun.parse_message(build_check_response(check, "secret", "203.0.113.9", 5000))
    assert answer.check_message_integrity(b"secret")
    assert answer.attributes["XOR-MAPPED-ADDRESS"] == ("203.0.113.9", 5000)
    assert answer.transaction_id == check.message.transaction_id


def test_an_unsigned_check_is_not_accepted():
    message = stun.Message(stun.Method.BINDING, stun.Class.REQUEST)
    message.attributes["USERNAME"] = "local:remote"
    check = parse_check(bytes(message))
    assert check is not None
    assert not is_authentic(check, "secret")


@pytest.mark.parametrize(
    "data",
    [
        b"",
        b"\x00",
        bytes(20),
        request()[:-1],
        request()[:30],
        # A PRIORITY of two bytes makes aioice raise struct.error.
        bytes.fromhex("000100082112a442") + bytes(12) + bytes.fromhex("0024000200000000"),
        # This method does not exist.
        bytes.fromhex("00ff00002112a442") + bytes(12),
        # The USERNAME is not UTF-8.
        bytes.fromhex("000100082112a442") + bytes(12) + bytes.fromhex("00060004fffefdfc"),
    ],
    # Use indexes as test IDs: some bytes are random, and pytest-xdist needs equal IDs everywhere.
    ids=range(8),
)
def test_invalid_checks_are_ignored(data: bytes):
    assert parse_check(data) is None


def test_the_dtls_certificate_is_created_by_hearth():
    one, two = DtlsIdentity(), DtlsIdentity()
    assert one.fingerprint != two.fingerprint
    assert len(one.fingerprint) == 95


def test_large_libraries_are_imported_only_when_needed():
    heavy = ("aiortc", "av", "OpenSSL", "aioice", "pylibsrtp")
    code = (
        "import sys, hearth.server.run, hearth.sfu.sfu\n"
        f"print([name for name in {heavy!r} if name in sys.modules])"
    )
    reported = subprocess.run(
        [sys.executable, "-c", code], cwd=ROOT, capture_output=True, text=True, check=True
    )
    assert reported.stdout.strip() == "[]"
