"""Parses and signs the public MLS messages of DAVE version 1 (RFC 9420, cipher suite 2).

The server is not a member of the group. It has no secret except the key that signs its proposals.
"""

from hashlib import sha256
from typing import NamedTuple

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

MAX_KEY_PACKAGE_BYTES = 1024
"""Libraries send about 400 bytes."""

_ECDSA = ec.ECDSA(hashes.SHA256())
_VERSION = _PUBLIC_MESSAGE = _BASIC_CREDENTIAL = _ADD = b"\0\1"
_CIPHER_SUITE, _REMOVE = b"\0\2", b"\0\3"
_MEMBER, _FIRST_EXTERNAL_SENDER = b"\1", b"\2" + bytes(4)
_PROPOSAL, _COMMIT, _BY_REFERENCE = b"\2", b"\3", b"\2"
_FROM_KEY_PACKAGE, _FROM_COMMIT = b"\1", b"\3"
_UNLIMITED_LIFETIME = bytes(8) + b"\xff" * 8
_EMPTY = b"\0"


class MlsError(ValueError):
    """A message is malformed or breaks a rule of DAVE. The text contains none of its data."""


class LeafNode(NamedTuple):
    """A member's identity and public keys."""

    user_id: int
    encryption_key: bytes
    signature_key: bytes


class KeyPackage(NamedTuple):
    """A verified request to join a group. A welcome names it by its `reference`."""

    leaf: LeafNode
    init_key: bytes
    reference: bytes
    data: bytes


class Proposal(NamedTuple):
    """A signed proposal. A commit names it by its `reference`."""

    reference: bytes
    data: bytes


class CommitWelcome(NamedTuple):
    """A commit, and the welcome for the key packages in `welcomed`."""

    group_id: bytes
    epoch: int
    sender_index: int
    references: list[bytes]
    new_leaf: LeafNode | None
    """The sender's leaf, if the commit has a path with fresh keys."""
    commit: bytes
    welcomed: list[bytes]
    welcome: bytes


def require(condition: object, problem: str) -> None:
    """Raise `MlsError` unless a condition holds."""
    if not condition:
        raise MlsError(problem)


def vector(data: bytes) -> bytes:
    """Prefix data with its length (section 2.1.2)."""
    return _encode_length(len(data)) + data


def _encode_length(size: int) -> bytes:
    if size < 1 << 6:
        return size.to_bytes(1)
    return (size | 1 << 14).to_bytes(2) if size < 1 << 14 else (size | 1 << 31).to_bytes(4)


def _labeled(label: bytes, data: bytes) -> bytes:
    return vector(b"MLS 1.0 " + label) + vector(data)


class _Reader:
    def __init__(self, data: bytes) -> None:
        self._data = data
        self.offset = 0

    @property
    def has_more(self) -> bool:
        return self.offset < len(self._data)

    def since(self, start: int) -> bytes:
        return self._data[start : self.offset]

    def take(self, size: int) -> bytes:
        self.offset += size
        require(self.offset <= len(self._data), "truncated message")
        return self.since(self.offset - size)

    def expect(self, value: bytes, field: str) -> None:
        require(self.take(len(value)) == value, f"unsupported {field}")

    def vector(self) -> bytes:
        start, (first,) = self.offset, self.take(1)
        require(first >> 6 < 3, "invalid length")
        size = int.from_bytes(bytes((first & 63,)) + self.take((1 << (first >> 6)) - 1))
        require(self.since(start) == _encode_length(size), "padded length")
        return self.take(size)

    def sized_vector(self, size: int, field: str) -> bytes:
        value = self.vector()
        require(len(value) == size, f"wrong size of {field}")
        return value

    def public_key(self) -> bytes:
        return self.sized_vector(65, "public key")

    def digest(self) -> bytes:
        return self.sized_vector(32, "hash")

    def code_points(self) -> set[bytes]:
        values = self.vector()
        require(len(values) % 2 == 0 and len(values) <= 128, "invalid capabilities")
        return {values[start : start + 2] for start in range(0, len(values), 2)}


def _load_key(point: bytes) -> ec.EllipticCurvePublicKey:
    require(point[0] == 4, "invalid public key")
    try:
        return ec.EllipticCurvePublicKey.from_encoded_point(ec.SECP256R1(), point)
    except ValueError:
        raise MlsError("invalid public key") from None


def _verify_signature(reader: _Reader, start: int, key: bytes, label: bytes) -> None:
    """Read a signature over everything from `start` up to itself."""
    signed = _labeled(label, reader.since(start))
    try:
        _load_key(key).verify(reader.vector(), signed, _ECDSA)
    except InvalidSignature:
        raise MlsError("invalid signature") from None


def _read_leaf(reader: _Reader, source: bytes) -> LeafNode:
    """Read a leaf node up to its signature (section 7.2)."""
    encryption_key, signature_key = reader.public_key(), reader.public_key()
    reader.expect(_BASIC_CREDENTIAL, "credential")
    user_id = int.from_bytes(reader.sized_vector(8, "user ID"))
    versions, suites, _, _, credentials = (reader.code_points() for _ in range(5))
    require(
        _VERSION in versions and _CIPHER_SUITE in suites and _BASIC_CREDENTIAL in credentials,
        "missing capabilities",
    )
    reader.expect(source, "leaf source")
    if source == _FROM_KEY_PACKAGE:
        reader.expect(_UNLIMITED_LIFETIME, "lifetime")
    else:
        reader.vector()  # The parent hash.
    reader.expect(_EMPTY, "leaf extensions")
    return LeafNode(user_id, encryption_key, signature_key)


def parse_key_package(data: bytes) -> KeyPackage:
    """Verify a key package (section 10.1), so that no member fails on the proposal to add it.

    Libraries send it bare, although the whitepaper shows it inside an MLS message.
    """
    require(len(data) <= MAX_KEY_PACKAGE_BYTES, "oversized key package")
    reader = _Reader(data)
    reader.expect(_VERSION + _CIPHER_SUITE, "version or cipher suite")
    init_key = reader.public_key()
    leaf_start, leaf = reader.offset, _read_leaf(reader, _FROM_KEY_PACKAGE)
    _verify_signature(reader, leaf_start, leaf.signature_key, b"LeafNodeTBS")
    reader.expect(_EMPTY, "key package extensions")
    _verify_signature(reader, 0, leaf.signature_key, b"KeyPackageTBS")
    require(not reader.has_more, "trailing data")
    require(_load_key(init_key) != _load_key(leaf.encryption_key), "reused key")
    reference = sha256(_labeled(b"KeyPackage Reference", data)).digest()
    return KeyPackage(leaf, init_key, reference, data)


def parse_commit_welcome(data: bytes) -> CommitWelcome:
    """Parse opcode 28 (sections 6 and 12.4). Only members can verify its signature and secrets."""
    reader = _Reader(data)
    reader.expect(_VERSION + _PUBLIC_MESSAGE, "version or wire format")
    group_id, epoch = reader.vector(), int.from_bytes(reader.take(8))
    reader.expect(_MEMBER, "sender")
    sender_index = int.from_bytes(reader.take(4))
    reader.vector()  # Authenticated data.
    reader.expect(_COMMIT, "content type")
    proposals = _Reader(reader.vector())
    references: list[bytes] = []
    while proposals.has_more:
        proposals.expect(_BY_REFERENCE, "inline proposal")
        references.append(proposals.digest())
    (has_path,) = reader.take(1)
    require(has_path <= 1, "invalid path flag")
    leaf = None
    if has_path:
        leaf = _read_leaf(reader, _FROM_COMMIT)
        reader.vector()  # The leaf's signature.
        reader.vector()  # Encrypted path secrets.
    reader.vector()  # The signature.
    reader.digest()  # The confirmation tag.
    reader.digest()  # The membership tag.
    commit, welcome = data[: reader.offset], data[reader.offset :]
    welcomed = _parse_welcome(welcome) if welcome else []
    return CommitWelcome(group_id, epoch, sender_index, references, leaf, commit, welcomed, welcome)


def _parse_welcome(data: bytes) -> list[bytes]:
    """Return the references of the key packages that a welcome is encrypted for."""
    reader = _Reader(data)
    reader.expect(_CIPHER_SUITE, "cipher suite")
    secrets = _Reader(reader.vector())
    references: list[bytes] = []
    while secrets.has_more:
        references.append(secrets.digest())
        secrets.public_key()
        secrets.vector()
    reader.vector()  # The encrypted group info.
    require(not reader.has_more, "trailing data")
    return references


class ExternalSender:
    """Signs the proposals of one group (section 12.1.8)."""

    def __init__(self, group_id: bytes) -> None:
        self.group_id = group_id
        self._key = ec.generate_private_key(ec.SECP256R1())
        point = self._key.public_key().public_bytes(Encoding.X962, PublicFormat.UncompressedPoint)
        self.identity = vector(point) + _BASIC_CREDENTIAL + vector(b"\0")
        """The public key and credential, for opcode 25."""

    def propose_add(self, epoch: int, package: KeyPackage) -> Proposal:
        """Return a proposal to add a member."""
        return self._sign(epoch, _ADD + package.data)

    def propose_remove(self, epoch: int, leaf_index: int) -> Proposal:
        """Return a proposal to remove a member."""
        return self._sign(epoch, _REMOVE + leaf_index.to_bytes(4))

    def _sign(self, epoch: int, proposal: bytes) -> Proposal:
        header = vector(self.group_id) + epoch.to_bytes(8) + _FIRST_EXTERNAL_SENDER + _EMPTY
        content = _PUBLIC_MESSAGE + header + _PROPOSAL + proposal
        content += vector(self._key.sign(_labeled(b"FramedContentTBS", _VERSION + content), _ECDSA))
        reference = sha256(_labeled(b"Proposal Reference", content)).digest()
        return Proposal(reference, _VERSION + content)
