"""No damage to a small file of the data directory raises an error that Hearth can't explain."""

import time
from collections.abc import Callable, Iterator
from pathlib import Path

import msgspec
import pytest

from hearth.config import StorageConfig
from hearth.core.ports.errors import StorageOpenError
from hearth.net.tls.certificate import CertificateError
from hearth.net.tls.local_ca import LocalCa
from hearth.net.tls.renewal import read_failure
from hearth.store.backups import swap
from hearth.store.backups.choices import descends_from
from hearth.store.files.bucket_claim import get_inactive_claim, read_bucket_claim
from hearth.store.files.scrub import Scrubber
from hearth.store.known_addresses import KnownAddresses
from hearth.store.messages.backend import read_keyspace_id
from hearth.store.repair.certificates import find_damaged_sets
from hearth.store.transfer.file_state import get_active_transfer, get_prepared_transfer
from hearth.store.transfer.state import get_storage_layout, require_no_transfer
from hearth.store.upgrades.metadata import StoredMetadata
from hearth.store.upgrades.snapshot import read_data_version, read_last_upgrade
from tests.support.file_damage import KINDS, damage_file

STORAGE = StorageConfig()
CLAIM = {"place": "s3://files", "owner": "ab"}
MOVE = {"source": "disk", "target": "s3://files"}

FILES: dict[str, tuple[object, Callable[[Path], object]]] = {
    "addresses.json": (
        {"metadata": "db"},
        lambda data: KnownAddresses(data, STORAGE).has_changed("metadata"),
    ),
    "blobs/compared.json": (
        {"damaged": ["ab" * 32]},
        lambda data: [*map(bytes.fromhex, Scrubber(data / "blobs", time.time).damaged())],
    ),
    "bucket/left.json": (CLAIM, lambda data: get_inactive_claim(data, "s3://files")),
    "bucket/moving.json": (MOVE, get_active_transfer),
    "bucket/place.json": (CLAIM, read_bucket_claim),
    "bucket/prepared.json": (MOVE, get_prepared_transfer),
    "messages.cassandra": (1234, read_keyspace_id),
    "metadata.postgresql": (1234, lambda data: StoredMetadata(data, None).id()),
    "moved.json": (
        {"at": "today"},
        lambda data: require_no_transfer(data, get_storage_layout(STORAGE)),
    ),
    "restore.part/order.json": ({"backup": "2026-01-01.1"}, swap.finish),
    "restored": ([[1.5, 2.5]], lambda data: descends_from(data, 2)),
    "tls/failure.json": ({"text": "refused"}, read_failure),
    "upgrades/snapshot/upgrade.json": ({"version": "1.0"}, read_last_upgrade),
    "version": (1.0, read_data_version),
}
"""Each file's content, or a part of it, and what reads it."""

ESSENTIAL = {
    "bucket/moving.json",
    "messages.cassandra",
    "metadata.postgresql",
    "restore.part/order.json",
}
"""Files without which the server refuses to start."""


def damage_repeatedly(path: Path, content: bytes) -> Iterator[None]:
    path.parent.mkdir(parents=True, exist_ok=True)
    for seed, kind in enumerate([*KINDS, *["flip"] * 100]):
        path.unlink(missing_ok=True)
        path.write_bytes(content)
        damage_file(path, kind, seed)
        yield


@pytest.mark.parametrize("name", FILES)
def test_a_damaged_file_is_ignored_or_named(tmp_path: Path, name: str) -> None:
    content, read = FILES[name]
    refusals: list[str] = []
    for _ in damage_repeatedly(tmp_path / name, msgspec.json.encode(content)):
        try:
            read(tmp_path)
        except StorageOpenError as error:
            refusals.append(str(error))
    assert bool(refusals) == (name in ESSENTIAL)
    assert all(f"{name} is damaged" in text for text in refusals)


@pytest.mark.parametrize("name", ["authority.pem", "authority.key"])
@pytest.mark.filterwarnings("ignore")  # A flipped bit can make the serial number negative.
def test_the_repair_finds_an_authority_that_stops_the_start(tmp_path: Path, name: str) -> None:
    file, path = tmp_path / "tls/authority.pem", tmp_path / "tls" / name
    LocalCa.create(file, "home.lan")
    refusals = 0
    for _ in damage_repeatedly(path, path.read_bytes()):
        try:
            LocalCa.read(file)
        except CertificateError:
            refusals += 1
            assert find_damaged_sets(tmp_path)
    assert refusals > 50
