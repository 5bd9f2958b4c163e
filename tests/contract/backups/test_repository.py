"""Encrypted backups at every destination: increments, verification, pruning and failures."""

import asyncio
import hashlib
import io
import resource
import tarfile
from collections.abc import AsyncIterator
from datetime import timedelta
from pathlib import Path

import pytest
import zstandard

from hearth.commands.doctor.backups import check_backups
from hearth.config import Config, ServerConfig
from hearth.server.bootstrap import open_runtime
from hearth.store import retry
from hearth.store.backups import age
from hearth.store.backups.archive import unpack
from hearth.store.backups.errors import CorruptBackupError, RepositoryError
from hearth.store.files.bucket import blob_key
from hearth.store.filesystem import FileCopier
from tests.support.contract.repository import NONE_KEPT, START, BackupEnv, flip
from tests.support.services.s3 import S3Server
from tests.support.services.sftp import SftpServer


@pytest.fixture
async def site(tmp_path: Path) -> AsyncIterator[BackupEnv]:
    async with open_runtime(Config(server=ServerConfig(data=tmp_path / "data"))) as runtime:
        yield BackupEnv(runtime, tmp_path)


@pytest.fixture
async def sftp(site: BackupEnv, tmp_path: Path) -> AsyncIterator[SftpServer]:
    async with SftpServer(tmp_path / "home") as server:
        site.change(**server.settings())
        site.folder = server.home / "hearth"
        yield server


@pytest.fixture
def bucket(site: BackupEnv, s3: S3Server) -> None:
    location = s3.place()
    site.change(
        place=location.name,
        s3_endpoint=location.endpoint,
        s3_key_id=location.key_id,
        s3_secret=location.secret,
    )
    site.folder = s3.path(location)


async def three_nights(site: BackupEnv) -> None:
    old, staying = await site.add(), await site.add(1_300_000)
    await site.add(0)
    site.change(keep_days=2, keep_weeks=0, keep_months=0)
    first = await site.good_night(0)
    assert first.backup is not None
    assert (first.sent_files, first.backup.is_verified) == (3, True)
    written = site.object(staying).stat().st_mtime_ns
    await site.forget(old)
    await site.add()
    second = await site.good_night(1)
    assert second.backup is not None
    assert (second.sent_files, second.backup.tested_at) == (1, None)
    assert site.object(old).exists()
    assert await site.faults("2026-01-01.1") == []
    foreign = site.folder / "files" / "notes.txt"
    foreign.write_text("not Hearth's")
    third = await site.good_night(7)
    assert third.backup is not None
    assert (third.sent_files, third.backup.is_verified, third.removed) == (
        0,
        True,
        ["2026-01-01.1"],
    )
    assert (site.object(old).exists(), foreign.exists()) == (False, True)
    assert site.object(staying).stat().st_mtime_ns == written
    assert len(site.objects("2026-*")) == 2 * 3
    for item in site.objects():
        assert staying not in str(item)
        assert staying.encode() not in item.read_bytes()


async def test_a_folder_gets_new_files_only_and_is_thinned(site: BackupEnv) -> None:
    await three_nights(site)


@pytest.mark.usefixtures("bucket")
async def test_a_bucket_gets_new_files_only_and_is_thinned(site: BackupEnv) -> None:
    await three_nights(site)


@pytest.mark.usefixtures("sftp")
async def test_an_sftp_server_gets_new_files_only_and_is_thinned(site: BackupEnv) -> None:
    await three_nights(site)


async def test_the_test_finds_damage_at_the_destination_and_repairs_files(site: BackupEnv) -> None:
    hash = await site.add()
    site.change(**NONE_KEPT)
    await site.good_night(0)
    flip(site.object(hash))
    report = await site.night(7)
    assert report.test_trouble is not None
    assert f"File {hash} is damaged" in report.test_trouble.text
    assert report.removed == []  # The first one is the last that has passed.
    assert await site.faults("2026-01-08.2") == []


async def test_a_damaged_older_archive_is_found_without_a_key(site: BackupEnv) -> None:
    await site.good_night(0)
    flip(site.folder / "backups" / "2026-01-01.1.tar.zst.age")
    report = await site.night(7)
    assert report.place_trouble is not None
    assert "The archive of 2026-01-01.1 is damaged" in report.place_trouble.text
    assert await site.faults("2026-01-01.1") == ["The archive of 2026-01-01.1 is damaged."]
    config = Config(server=ServerConfig(data=site.data), backups=site.settings)
    *_, damage, disk = await asyncio.to_thread(check_backups, config)
    assert (damage.state, "2026-01-01.1 is damaged" in damage.text) == ("trouble", True)
    assert (disk.state, "on the same disk as the data" in disk.text) == ("warning", True)


@pytest.mark.parametrize("ending", [".json", ".needs"])
async def test_no_file_is_deleted_while_the_needs_of_a_backup_are_unknown(
    site: BackupEnv, ending: str
) -> None:
    hash = await site.add()
    site.change(test_days=0)
    await site.good_night(0)
    await site.forget(hash)
    (site.folder / "backups" / f"2026-01-01.1{ending}").write_bytes(b"")
    report = await site.night(1)
    assert report.place_trouble is not None
    assert await site.faults("2026-01-01.1") == []


async def test_a_file_that_the_server_has_lost_stays_in_backups(site: BackupEnv) -> None:
    saved = await site.add()
    site.change(test_days=0, **NONE_KEPT)
    await site.good_night(0)
    never_saved = await site.add()
    (site.data / "blobs" / blob_key(saved)).unlink()
    flip(site.data / "blobs" / blob_key(never_saved))
    created = (await site.good_night(2, test=True)).backup
    assert created is not None
    assert (created.files, created.damaged, created.is_verified) == (1, 1, True)


async def test_a_file_that_the_disk_cannot_read_counts_as_damaged(site: BackupEnv) -> None:
    hash = await site.add()
    site.change(test_days=0)
    await site.good_night(0)
    site.object(hash).unlink()
    site.object(hash).symlink_to("/proc/self/mem")  # Reading its start gives EIO.
    assert await site.faults("2026-01-01.1") == [
        f"File {hash} is damaged or missing at the destination."
    ]


async def test_a_new_key_gets_all_files_again(site: BackupEnv) -> None:
    await site.add()
    site.change(test_days=0)
    await site.good_night(0)
    site.key = age.generate_private_key()
    site.change(public_keys=(age.derive_public_key(site.key),))
    assert (await site.good_night(1)).sent_files == 1
    assert await site.faults("2026-01-02.2") == []
    assert await site.faults("2026-01-01.1") != []


@pytest.mark.low_thresholds
async def test_a_destination_has_one_writer(site: BackupEnv) -> None:
    site.change(test_days=0)
    assert "disk is mounted" in await site.failed_night(0, used=True)
    assert not site.folder.exists()
    await site.good_night(0)
    site.marks = ("a restored copy",)
    failure = await site.failed_night(1)
    assert "Another copy of this server" in failure
    assert "check how long this copy keeps backups" in failure
    await site.good_night(1, take_over=True)
    site.marks = ("another node", "a restored copy")
    due_at = (START + timedelta(days=1)).timestamp()
    assert (await site.good_night(1, due_at=due_at)).backup is None

    def claim() -> None:
        owner = site.folder / "backups" / "owner.json"
        owner.write_text(owner.read_text().replace('"run":"', '"run":"0'))

    assert "Another process has begun" in await site.failed_night(2, claim)
    for name in ("key", "key.spare"):
        (site.data / name).write_bytes(b"k" * 32)
    assert "another server" in await site.failed_night(3, take_over=True)


async def test_wrong_settings_write_nothing(site: BackupEnv) -> None:
    site.change(place=str(site.data / "inside"))
    assert "is in the data directory" in await site.failed_night(0)
    site.change(place="s3://bucket", s3_endpoint="http://127.0.0.1:1")
    assert "needs an access key" in await site.failed_night(0)
    site.change(place=str(site.folder), public_keys=("age1" + "q" * 58,))
    assert "typo" in await site.failed_night(0)
    assert not site.folder.exists()


@pytest.mark.usefixtures("bucket")
async def test_a_wrong_secret_names_the_section_of_backups(site: BackupEnv) -> None:
    site.change(s3_secret="not-this")
    reported = await site.failed_night(0)
    assert "backups.s3_secret" in reported
    assert "not-this" not in reported


@pytest.mark.low_thresholds
async def test_a_full_disk_leaves_nothing(site: BackupEnv) -> None:
    await site.add(2_000_000)
    limits = resource.getrlimit(resource.RLIMIT_FSIZE)
    try:
        reported = await site.failed_night(
            0, lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (2_000_100, limits[1]))
        )
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, limits)
    assert "too little space" in reported
    assert {item.name for item in site.objects()} == {"owner.json"}


async def test_an_sftp_server_must_show_a_known_key(site: BackupEnv, sftp: SftpServer) -> None:
    (known,) = site.settings.sftp_host_keys
    for keys in ((), ("SHA256:" + "A" * 43,)):
        site.change(sftp_host_keys=keys)
        assert f"presented the host key {known}" in await site.failed_night(0)
    assert sftp.logins == 0
    site.change(sftp_host_keys=(known,), sftp_key=None, sftp_password="wrong")
    assert "rejected the login for user backup" in await site.failed_night(0)


@pytest.mark.low_thresholds(heavy=True)
async def test_a_lost_connection_and_a_full_sftp_server_leave_whole_backups(
    site: BackupEnv, sftp: SftpServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(retry, "RETRY_TIMEOUT_S", 0)
    site.change(test_days=0, **NONE_KEPT)
    await site.good_night(0)
    before = site.objects()
    await site.add(1_500_000)
    sftp.file_blocks = "1000"
    assert "Check the free space there" in await site.failed_night(2)
    assert site.objects() == before
    sftp.file_blocks, sftp.cut_after_bytes = "unlimited", 1_000_000
    assert "cannot be used" in await site.failed_night(2)
    assert {item.suffix for item in site.objects() - before} == {".part"}
    sftp.cut_after_bytes = 1 << 60
    await site.good_night(2, test=True)
    assert not site.objects("*.part")


async def test_backups_and_restores_reconnect_to_an_sftp_server(
    site: BackupEnv, sftp: SftpServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(retry, "MIN_RETRY_DELAY_S", 0)
    site.change(test_days=0)
    for _ in range(8):
        await site.add(700_000)
    sftp.cuts = [3, 1_000_000, 2_000_000]
    await site.good_night(0)
    assert (sftp.cuts, site.objects("*.part")) == ([], set())
    sftp.cuts = [100, 900, 900]
    assert await site.faults("2026-01-01.1") == []
    assert sftp.logins == 8


@pytest.mark.parametrize(
    ("name", "kind"), [("../out", b"0"), ("a/../../out", b"0"), ("link", tarfile.SYMTYPE)]
)
def test_an_archive_stays_in_its_folder(tmp_path: Path, name: str, kind: bytes) -> None:
    member = tarfile.TarInfo(name)
    member.type = kind
    archive, folder = tmp_path / "archive", tmp_path / "folder"
    archive.write_bytes(zstandard.compress(member.tobuf() + bytes(1024)))
    folder.mkdir()
    with pytest.raises(CorruptBackupError, match="unexpected file"):
        unpack(archive, folder, FileCopier(folder))
    assert set(tmp_path.rglob("*")) == {archive, folder}


def test_the_keys_and_names_of_files_never_change() -> None:
    """Otherwise, every file would be sent again, or fail the next test restore."""
    keys, hash = age.FileKeyring(bytes(32), ["age1"]), hashlib.sha256(b"").hexdigest()
    assert (keys.name(hash), age.derive_public_key(keys.private_key(hash))) == (
        "0195c5dc74007f9e029510fb2b192a24",
        "age1sxrdh3ywj0rkuxp3azss9c2upnlqfxlx9zgp8g22xgzx0s7vaaxq4j7k64",
    )


@pytest.mark.parametrize("text", [b"", b"\xff age1qqq", b"AGE-SECRET-KEY-1QQQ"])
def test_a_file_without_a_key_is_rejected(text: bytes) -> None:
    with pytest.raises(RepositoryError, match="private key"):
        age.read_private_keys(io.BytesIO(text), "the file")
