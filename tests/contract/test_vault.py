"""Encrypted backups at every kind of place: new files only, tests, thinning, and failures."""

import asyncio
import hashlib
import io
import random
import resource
import shutil
import tarfile
from collections.abc import AsyncIterator
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
import zstandard
from msgspec.structs import replace

from hearth.commands.checkup_backups import check_backups
from hearth.config import Config, Server, Storage
from hearth.config.backups import Backups
from hearth.core.models.assets import Asset
from hearth.core.models.users import User
from hearth.core.ports.backup_schedule import Report
from hearth.server.backup_places import open_vault
from hearth.server.backup_process import back_up
from hearth.server.backup_schedule import SNAPSHOT, WORK, Order
from hearth.server.backup_trial import try_restore
from hearth.server.stores import opened
from hearth.store import retrying
from hearth.store.bucket import key_of
from hearth.store.copying import Copier
from hearth.store.vault import age
from hearth.store.vault.archive import unpack
from hearth.store.vault.failures import Damaged, VaultFailed
from hearth.world.world import World
from tests.s3_server import S3Server
from tests.sftp_server import SftpServer

START = datetime(2026, 1, 1, 3, tzinfo=UTC)
NONE_KEPT = {"keep_days": 0, "keep_weeks": 0, "keep_months": 0}


class Site:
    """A server's data, and the place of its backups, whose objects are in `folder`."""

    def __init__(self, world: World, root: Path) -> None:
        self.world, self.root, self.data = world, root, root / "data"
        self.folder, self.key = root / "place", age.new_private_key()
        self.settings = Backups(place=str(self.folder), public_keys=(age.public_key_of(self.key),))
        self.storage = Storage(reserve_bytes=0)
        self.marks = ("ours",)
        self._assets: dict[str, Asset] = {}

    def change(self, **settings: Any) -> None:
        self.settings = replace(self.settings, **settings)

    async def add(self, size: int = 1000) -> str:
        """Store a new file that something refers to. Return its hash."""
        number = len(self._assets) + 1

        async def chunks() -> AsyncIterator[bytes]:
            yield random.Random(number).randbytes(size)

        blob = await self.world.blobs.put(chunks(), size)
        asset = Asset(
            path=f"avatars/{number}", hash="h", blob=blob.hash, type="png", user_id=number
        )
        await self.world.directory.commit([User(id=number, username=f"u{number}"), asset], [])
        self._assets[blob.hash.hex()] = asset
        return blob.hash.hex()

    async def forget(self, hash: str) -> None:
        await self.world.directory.commit([], [self._assets[hash]])

    def object(self, hash: str) -> Path:
        name = age.FileKeys((self.data / "key").read_bytes(), self.settings.public_keys).name(hash)
        return self.folder / "files" / name[:2] / f"{name}.age"

    def objects(self, pattern: str = "*") -> set[Path]:
        return {each for each in self.folder.rglob(pattern) if each.is_file()}

    async def night(self, day: int, meanwhile: Any = lambda: None, **more: Any) -> Report:
        """Do a run on this day. `meanwhile` is called after the snapshot."""
        loop, backups = asyncio.get_running_loop(), self.world.backups
        assert backups is not None

        def snapshot() -> None:
            making = backups.make(str(self.data / WORK / SNAPSHOT), None)
            asyncio.run_coroutine_threadsafe(making, loop).result()
            meanwhile()

        wishes = {"used": False, "take_over": False, "test": False, "due_at": None, **more}
        order = Order(
            settings=self.settings, storage=self.storage, data=self.data, marks=self.marks, **wishes
        )
        try:
            return await back_up(order, START + timedelta(days=day), snapshot)
        finally:
            shutil.rmtree(self.data / WORK, ignore_errors=True)

    async def good_night(self, day: int, **more: Any) -> Report:
        report = await self.night(day, **more)
        assert (report.backup_trouble, report.test_trouble, report.place_trouble) == (None,) * 3
        return report

    async def failed_night(self, day: int, *words: Any, **more: Any) -> str:
        """Return the reason of a run that must make no backup and lose none."""
        before = self.objects("2026-*")
        report = await self.night(day, *words, **more)
        assert report.backup_trouble is not None
        assert self.objects("2026-*") >= {each for each in before if each.suffix == ".json"}
        assert not self.objects(f"{(START + timedelta(days=day)).date()}.*.json")
        return f"{report.backup_trouble.text} {report.backup_trouble.remedy}"

    async def faults(self, name: str) -> list[str]:
        """Restore a backup with the private key, and return its faults."""
        async with open_vault(self.settings, self.root) as vault:
            scratch, keys = self.root / "scratch", [self.key]
            return (
                await try_restore(vault, name, scratch, self.storage, keys, lambda _: keys)
            ).faults


@pytest.fixture
async def site(tmp_path: Path) -> AsyncIterator[Site]:
    async with opened(Config(server=Server(data=tmp_path / "data"))) as world:
        yield Site(world, tmp_path)


@pytest.fixture
async def sftp(site: Site, tmp_path: Path) -> AsyncIterator[SftpServer]:
    async with SftpServer(tmp_path / "home") as server:
        site.change(**server.settings())
        site.folder = server.home / "hearth"
        yield server


@pytest.fixture
def bucket(site: Site, s3: S3Server) -> None:
    place = s3.place()
    site.change(
        place=place.name, s3_endpoint=place.endpoint, s3_key_id=place.key_id, s3_secret=place.secret
    )
    site.folder = s3.path(place)


def flip(path: Path) -> None:
    content = bytearray(path.read_bytes())
    content[-20] ^= 1
    path.write_bytes(content)


async def three_nights(site: Site) -> None:
    old, staying = await site.add(), await site.add(1_300_000)
    await site.add(0)
    site.change(keep_days=2, keep_weeks=0, keep_months=0)
    first = await site.good_night(0)
    assert first.backup is not None
    assert (first.sent_files, first.backup.passed) == (3, True)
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
    assert (third.sent_files, third.backup.passed, third.removed) == (0, True, ["2026-01-01.1"])
    assert (site.object(old).exists(), foreign.exists()) == (False, True)
    assert site.object(staying).stat().st_mtime_ns == written
    assert len(site.objects("2026-*")) == 2 * 3
    for each in site.objects():
        assert staying not in str(each)
        assert staying.encode() not in each.read_bytes()


async def test_a_folder_gets_new_files_only_and_is_thinned(site: Site) -> None:
    await three_nights(site)


@pytest.mark.usefixtures("bucket")
async def test_a_bucket_gets_new_files_only_and_is_thinned(site: Site) -> None:
    await three_nights(site)


@pytest.mark.usefixtures("sftp")
async def test_an_sftp_server_gets_new_files_only_and_is_thinned(site: Site) -> None:
    await three_nights(site)


async def test_the_test_finds_damage_at_the_place_and_repairs_files(site: Site) -> None:
    hash = await site.add()
    site.change(**NONE_KEPT)
    await site.good_night(0)
    flip(site.object(hash))
    report = await site.night(7)
    assert report.test_trouble is not None
    assert f"File {hash} is damaged" in report.test_trouble.text
    assert report.removed == []  # The first one is the last that has passed.
    assert await site.faults("2026-01-08.2") == []


async def test_a_damaged_older_archive_is_found_without_a_key(site: Site) -> None:
    await site.good_night(0)
    flip(site.folder / "backups" / "2026-01-01.1.tar.zst.age")
    report = await site.night(7)
    assert report.place_trouble is not None
    assert "The archive of 2026-01-01.1 is damaged" in report.place_trouble.text
    assert await site.faults("2026-01-01.1") == ["The archive of 2026-01-01.1 is damaged."]
    config = Config(server=Server(data=site.data), backups=site.settings)
    *_, damage, disk = await asyncio.to_thread(check_backups, config)
    assert (damage.state, "2026-01-01.1 is damaged" in damage.text) == ("trouble", True)
    assert (disk.state, "on the disk of the data" in disk.text) == ("warning", True)


@pytest.mark.parametrize("ending", [".json", ".needs"])
async def test_no_file_is_deleted_while_the_needs_of_a_backup_are_unknown(
    site: Site, ending: str
) -> None:
    hash = await site.add()
    site.change(test_days=0)
    await site.good_night(0)
    await site.forget(hash)
    (site.folder / "backups" / f"2026-01-01.1{ending}").write_bytes(b"")
    report = await site.night(1)
    assert report.place_trouble is not None
    assert await site.faults("2026-01-01.1") == []


async def test_a_file_that_the_server_has_lost_stays_in_backups(site: Site) -> None:
    saved = await site.add()
    site.change(test_days=0, **NONE_KEPT)
    await site.good_night(0)
    never_saved = await site.add()
    (site.data / "blobs" / key_of(saved)).unlink()
    flip(site.data / "blobs" / key_of(never_saved))
    made = (await site.good_night(2, test=True)).backup
    assert made is not None
    assert (made.files, made.damaged, made.passed) == (1, 1, True)


async def test_a_file_that_the_disk_cannot_read_counts_as_damaged(site: Site) -> None:
    hash = await site.add()
    site.change(test_days=0)
    await site.good_night(0)
    site.object(hash).unlink()
    site.object(hash).symlink_to("/proc/self/mem")  # Reading its start gives EIO.
    assert await site.faults("2026-01-01.1") == [f"File {hash} is damaged or missing at the place."]


async def test_a_new_key_gets_all_files_again(site: Site) -> None:
    await site.add()
    site.change(test_days=0)
    await site.good_night(0)
    site.key = age.new_private_key()
    site.change(public_keys=(age.public_key_of(site.key),))
    assert (await site.good_night(1)).sent_files == 1
    assert await site.faults("2026-01-02.2") == []
    assert await site.faults("2026-01-01.1") != []


async def test_a_place_has_one_writer(site: Site) -> None:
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
    (site.data / "key").write_bytes(bytes(32))
    assert "another server" in await site.failed_night(3, take_over=True)


async def test_wrong_settings_write_nothing(site: Site) -> None:
    site.change(place=str(site.data / "inside"))
    assert "is in the data directory" in await site.failed_night(0)
    site.change(place="s3://bucket", s3_endpoint="http://127.0.0.1:1")
    assert "needs an access key" in await site.failed_night(0)
    site.change(place=str(site.folder), public_keys=("age1" + "q" * 58,))
    assert "typing error" in await site.failed_night(0)
    assert not site.folder.exists()


@pytest.mark.usefixtures("bucket")
async def test_a_wrong_secret_names_the_section_of_backups(site: Site) -> None:
    site.change(s3_secret="not-this")
    said = await site.failed_night(0)
    assert "section [backups]" in said
    assert "not-this" not in said


async def test_a_full_disk_leaves_nothing(site: Site) -> None:
    await site.add(2_000_000)
    limits = resource.getrlimit(resource.RLIMIT_FSIZE)
    try:
        said = await site.failed_night(
            0, lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (2_000_100, limits[1]))
        )
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, limits)
    assert "too little space" in said
    assert {each.name for each in site.objects()} == {"owner.json"}


async def test_an_sftp_server_must_show_a_known_key(site: Site, sftp: SftpServer) -> None:
    (known,) = site.settings.sftp_host_keys
    for keys in ((), ("SHA256:" + "A" * 43,)):
        site.change(sftp_host_keys=keys)
        assert f"shows the host key {known}" in await site.failed_night(0)
    assert sftp.logins == 0
    site.change(sftp_host_keys=(known,), sftp_key=None, sftp_password="wrong")
    assert "does not let the user backup log in" in await site.failed_night(0)


async def test_a_lost_connection_and_a_full_sftp_server_leave_whole_backups(
    site: Site, sftp: SftpServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(retrying, "OUTAGE_S", 0)
    site.change(test_days=0, **NONE_KEPT)
    await site.good_night(0)
    before = site.objects()
    await site.add(1_500_000)
    sftp.file_blocks = "1000"
    assert "Check the free space there" in await site.failed_night(2)
    assert site.objects() == before
    sftp.file_blocks, sftp.cut_after_bytes = "unlimited", 1_000_000
    assert "cannot be used" in await site.failed_night(2)
    assert {each.suffix for each in site.objects() - before} == {".part"}
    sftp.cut_after_bytes = 1 << 60
    await site.good_night(2, test=True)
    assert not site.objects("*.part")


async def test_backups_and_restores_reconnect_to_an_sftp_server(
    site: Site, sftp: SftpServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(retrying, "FIRST_WAIT_S", 0)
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
    with pytest.raises(Damaged, match="no backup has"):
        unpack(archive, folder, Copier(folder))
    assert set(tmp_path.rglob("*")) == {archive, folder}


def test_the_keys_and_names_of_files_never_change() -> None:
    """Otherwise, every file would be sent again, or fail the next test restore."""
    keys, hash = age.FileKeys(bytes(32), ["age1"]), hashlib.sha256(b"").hexdigest()
    assert (keys.name(hash), age.public_key_of(keys.private_key(hash))) == (
        "0195c5dc74007f9e029510fb2b192a24",
        "age1sxrdh3ywj0rkuxp3azss9c2upnlqfxlx9zgp8g22xgzx0s7vaaxq4j7k64",
    )


@pytest.mark.parametrize("text", [b"", b"\xff age1qqq", b"AGE-SECRET-KEY-1QQQ"])
def test_a_file_without_a_key_is_refused(text: bytes) -> None:
    with pytest.raises(VaultFailed, match="private key"):
        age.private_keys_in(io.BytesIO(text), "the file")
