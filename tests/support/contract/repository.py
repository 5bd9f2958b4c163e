"""A backup repository."""

import asyncio
import random
import shutil
from collections.abc import AsyncIterator
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

from msgspec.structs import replace

from hearth.config import StorageConfig
from hearth.config.sections import BackupsConfig
from hearth.core.backups.schedule import BackupReport
from hearth.core.messages.files.assets import Asset
from hearth.core.users.models import User
from hearth.runtime.runtime import Runtime
from hearth.server.backups.backup_process import run_backup
from hearth.server.backups.destinations import open_repository
from hearth.server.backups.request import BACKUP_WORK_DIR, SNAPSHOT, BackupRequest
from hearth.server.backups.verify import verify_backup
from hearth.store.backups import age
from hearth.store.backups.sources import EncryptedBackup

START = datetime(2026, 1, 1, 3, tzinfo=UTC)
NONE_KEPT = {"keep_days": 0, "keep_weeks": 0, "keep_months": 0}


class BackupEnv:
    """A server's data, and the destination of its backups, whose objects are in `folder`."""

    def __init__(self, runtime: Runtime, root: Path) -> None:
        self.runtime, self.root, self.data = runtime, root, root / "data"
        self.folder, self.key = root / "place", age.generate_private_key()
        self.settings = BackupsConfig(
            place=str(self.folder), public_keys=(age.derive_public_key(self.key),)
        )
        self.storage = StorageConfig(reserve_bytes=0)
        self.marks = ("ours",)
        self._assets: dict[str, Asset] = {}

    def change(self, **settings: Any) -> None:
        self.settings = replace(self.settings, **settings)

    async def add(self, size: int = 1000) -> str:
        """Store a new file that something refers to. Return its hash."""
        number = len(self._assets) + 1

        async def chunks() -> AsyncIterator[bytes]:
            yield random.Random(number).randbytes(size)

        blob = await self.runtime.blobs.put(chunks(), size)
        asset = Asset(
            path=f"avatars/{number}", hash="h", blob=blob.hash, type="png", user_id=number
        )
        await self.runtime.metadata.commit([User(id=number, username=f"u{number}"), asset], [])
        self._assets[blob.hash.hex()] = asset
        return blob.hash.hex()

    async def forget(self, hash: str) -> None:
        await self.runtime.metadata.commit([], [self._assets[hash]])

    def object(self, hash: str) -> Path:
        name = age.FileKeyring((self.data / "key").read_bytes(), self.settings.public_keys).name(
            hash
        )
        return self.folder / "files" / name[:2] / f"{name}.age"

    def objects(self, pattern: str = "*") -> set[Path]:
        return {path for path in self.folder.rglob(pattern) if path.is_file()}

    async def night(self, day: int, meanwhile: Any = lambda: None, **more: Any) -> BackupReport:
        """Do a run on this day. `meanwhile` is called after the snapshot."""
        loop, backups = asyncio.get_running_loop(), self.runtime.backups.creator
        assert backups is not None

        def snapshot() -> None:
            making = backups.create(str(self.data / BACKUP_WORK_DIR / SNAPSHOT), None)
            asyncio.run_coroutine_threadsafe(making, loop).result()
            meanwhile()

        wishes = {"used": False, "take_over": False, "test": False, "due_at": None, **more}
        wishes |= {"stamp_history": {1: 1}, "stamp_value": 1}
        order = BackupRequest(
            settings=self.settings, storage=self.storage, data=self.data, marks=self.marks, **wishes
        )
        try:
            return await run_backup(order, START + timedelta(days=day), snapshot)
        finally:
            shutil.rmtree(self.data / BACKUP_WORK_DIR, ignore_errors=True)

    async def good_night(self, day: int, **more: Any) -> BackupReport:
        report = await self.night(day, **more)
        assert (report.backup_trouble, report.test_trouble, report.place_trouble) == (None,) * 3
        return report

    async def failed_night(self, day: int, *words: Any, **more: Any) -> str:
        """Return the reason of a run that must make no backup and lose none."""
        before = self.objects("2026-*")
        report = await self.night(day, *words, **more)
        assert report.backup_trouble is not None
        assert self.objects("2026-*") >= {item for item in before if item.suffix == ".json"}
        assert not self.objects(f"{(START + timedelta(days=day)).date()}.*.json")
        return f"{report.backup_trouble.text} {report.backup_trouble.remedy}"

    async def faults(self, name: str) -> list[str]:
        """Restore a backup with the private key, and return its faults."""
        async with open_repository(self.settings, self.root) as repository:
            scratch, keys = self.root / "scratch", [self.key]
            return (
                await verify_backup(
                    EncryptedBackup(repository, name, keys, lambda _: keys), scratch, self.storage
                )
            ).faults


def flip(path: Path) -> None:
    content = bytearray(path.read_bytes())
    content[-20] ^= 1
    path.write_bytes(content)
