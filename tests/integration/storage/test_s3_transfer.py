"""Files move between the disk and a bucket while the server runs and users upload."""

import asyncio
import os
import random
import shutil
import signal
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from pathlib import Path

import aiohttp

from hearth.store.backups import age
from hearth.store.transfer.file_state import is_backend_in_use, is_transferring, lock_backend
from tests.support import fork_server
from tests.support.cli import hearth
from tests.support.harness import Server, wait_until
from tests.support.integration.s3 import fetched, send, sent
from tests.support.services.s3 import S3Server, settings
from tests.support.sizes import size

SEED = int(os.environ.get("HEARTH_SEED", "1"))


class TransferEnv:
    """A server with a config file, and all files that it has accepted."""

    def __init__(self, s3: S3Server, folder: Path, workers: int = 1) -> None:
        self.s3, self.place = s3, s3.place()
        self.keys = {
            name: text for name, text in settings(self.place).items() if "FILES" not in name
        }
        self.config = folder / "config.toml"
        self.set("disk")
        self.server = Server(folder / "data", HEARTH_SERVER_WORKERS=str(workers), **self.keys)
        self.server.words = ("--config", str(self.config))
        self.ann = self.server.start().create_user("ann")
        _, self.channel = self.server.guild("Den", "ann")
        self.files: dict[str, bytes] = {}

    def set(self, place: str) -> None:
        """Name a place in the settings."""
        self.config.write_text(f'[storage]\nfiles = "{place}"\n')

    def words(self, to: str) -> list[str]:
        """Return the command that copies the files."""
        return ["files", "copy", "--to", to, "--data", str(self.server.data), *self.server.words]

    async def copy(self, to: str) -> str:
        """Copy the files, and return what the command says."""
        done = await asyncio.to_thread(hearth, *self.words(to), **self.keys)
        return done.stdout + done.stderr

    async def add(self) -> None:
        """Send a new file."""
        data = os.urandom(2000)
        self.files[(await sent(self.ann, self.channel, data))["url"]] = data

    async def restart(self, place: str) -> None:
        """Kill the server, and start it with a place."""
        await asyncio.to_thread(self.server.kill)
        self.set(place)
        await asyncio.to_thread(self.server.start)

    async def moved(self) -> None:
        """Wait for the end of the move."""
        await wait_until(lambda: not is_transferring(self.server.data))

    def destroy(self, place: str) -> None:
        """Delete a place, and the local copies of files."""
        old = self.server.data / "blobs" if place == "disk" else self.s3.path(self.place)
        for folder in (*old.glob("??"), *self.server.data.glob("recent/??")):
            shutil.rmtree(folder)

    async def has_all(self) -> None:
        """Compare every file that the server has accepted."""
        async with aiohttp.ClientSession() as http:
            for url, data in list(self.files.items()):
                assert await fetched(http, url) == data

    @asynccontextmanager
    async def uploading(self) -> AsyncIterator[None]:
        """Upload during the block. Only accepted files count: an owner that is replaced rejects."""
        going = True

        async def upload() -> None:
            while going:
                data = os.urandom(2000)
                with suppress(aiohttp.ClientError):
                    response = await send(self.ann, self.channel, data)
                    if response.status == 200:
                        self.files[response.body["attachments"][0]["url"]] = data
                await asyncio.sleep(0.2)

        task = asyncio.create_task(upload())
        try:
            yield
        finally:
            going = False
            await task

    async def close(self) -> None:
        """Stop the server, which must have logged no error of its own."""
        await self.ann.close()
        assert self.server.stop() == 0
        assert "Traceback" not in self.server.log.read_text()


async def test_a_move_survives_kills_in_both_directions(s3: S3Server, tmp_path: Path) -> None:
    guild_env = TransferEnv(s3, tmp_path)
    for old, new in (("disk", guild_env.place.name), (guild_env.place.name, "disk")):
        await guild_env.add()
        assert "restart the server" in await guild_env.copy(new)
        await guild_env.add()  # Only the old place has this file.
        # A process that still uses the old place keeps the move from ending.
        user = lock_backend(guild_env.server.data, old)
        await guild_env.restart(new)
        await guild_env.add()
        await guild_env.has_all()
        assert "Files are being moved" in await guild_env.copy(new)
        await guild_env.restart(new)
        await guild_env.has_all()
        assert is_transferring(guild_env.server.data)
        os.close(user)
        await guild_env.moved()
        assert "There is nothing left to do" in await guild_env.copy(new)
        guild_env.destroy(old)
        await guild_env.add()
        await guild_env.has_all()
    await guild_env.restart("disk")
    assert guild_env.server.admin_call("check_storage")["faults"] == []
    await guild_env.close()


async def test_a_move_waits_for_a_bucket_and_can_be_taken_back(
    s3: S3Server, tmp_path: Path
) -> None:
    guild_env = TransferEnv(s3, tmp_path)
    await guild_env.copy(guild_env.place.name)
    await guild_env.add()
    s3.kill()
    try:
        await guild_env.restart(guild_env.place.name)
        await guild_env.has_all()
        await wait_until(lambda: "Cannot finish moving" in guild_env.server.log.read_text())
        await asyncio.to_thread(guild_env.server.kill)
        refused = hearth("admin", "--data", guild_env.server.data, "user", "list")
        assert "Pass the server's config file with --config." in refused.stderr
        guild_env.set("disk")
        await asyncio.to_thread(guild_env.server.start)
        await guild_env.add()
    finally:
        s3.start()
    await guild_env.moved()
    guild_env.destroy(guild_env.place.name)
    await guild_env.has_all()
    await guild_env.close()


async def test_no_backup_lacks_files_that_have_not_moved_yet(s3: S3Server, tmp_path: Path) -> None:
    guild_env, repository = TransferEnv(s3, tmp_path), tmp_path / "vault"
    await guild_env.copy(guild_env.place.name)
    await guild_env.restart(guild_env.place.name)
    await guild_env.add()
    await guild_env.moved()
    await guild_env.copy("disk")
    await guild_env.add()  # Only the bucket has this file.
    guild_env.server.env |= {
        "HEARTH_BACKUPS_PLACE": str(repository),
        "HEARTH_BACKUPS_PUBLIC_KEYS": age.derive_public_key(age.generate_private_key()),
        "HEARTH_BACKUPS_AT": "",
        "HEARTH_BACKUPS_TEST_DAYS": "0",
    }
    args = (
        "admin",
        "--data",
        guild_env.server.data,
        *guild_env.server.words,
        "backup",
        tmp_path / "plain",
    )
    s3.kill()
    try:
        await guild_env.restart("disk")
        report = await asyncio.to_thread(guild_env.server.admin_call, "send_backup", {})
        plain = await asyncio.to_thread(hearth, *args, **guild_env.keys)
    finally:
        s3.start()
    assert report["backup"] is None
    assert "Files are moving" in report["backup_trouble"]["text"]
    assert (plain.returncode, "Files are moving" in plain.stderr) == (1, True)
    assert not (tmp_path / "plain").exists()
    assert list(repository.glob("backups/2*")) == []
    await guild_env.moved()
    created = (await asyncio.to_thread(guild_env.server.admin_call, "send_backup", {}))["backup"]
    assert (created["files"], created["damaged"]) == (2, 0)
    await guild_env.close()


async def test_files_move_between_two_buckets(s3: S3Server, tmp_path: Path) -> None:
    guild_env = TransferEnv(s3, tmp_path)
    first, second = guild_env.place, s3.place()
    for old, new in ((None, first), (first, second), (second, first)):
        assert "restart the server" in await guild_env.copy(new.name)
        await guild_env.add()
        await guild_env.restart(new.name)
        await guild_env.moved()
        guild_env.place = old or first
        guild_env.destroy("disk" if old is None else old.name)
        await guild_env.has_all()
    await guild_env.close()


def test_a_worker_reports_which_backend_it_uses(tmp_path: Path) -> None:
    server = Server(tmp_path / "data", HEARTH_SERVER_WORKERS="2").start()
    assert (
        is_backend_in_use(server.data, "disk"),
        is_backend_in_use(server.data, "s3://other"),
    ) == (True, False)
    assert server.stop() == 0
    assert not is_backend_in_use(server.data, "disk")


async def test_workers_move_there_and_back_without_a_stop(s3: S3Server, tmp_path: Path) -> None:
    guild_env = TransferEnv(s3, tmp_path, workers=size(2, 3))
    old, new = "disk", guild_env.place.name
    assert guild_env.server.process is not None
    for done in range(size(2, 3)):
        await guild_env.add()
        async with guild_env.uploading():
            assert "SIGHUP" in await guild_env.copy(new)
            await guild_env.add()
            guild_env.set(new)
            guild_env.server.process.send_signal(signal.SIGHUP)
            await wait_until(
                lambda n=done: guild_env.server.log.read_text().count("files moved") > n
            )
        guild_env.destroy(old)
        await guild_env.has_all()
        old, new = new, old
    await guild_env.close()


async def test_kills_at_random_moments_lose_no_file(s3: S3Server, tmp_path: Path) -> None:
    """Repeat a failure with HEARTH_SEED."""
    guild_env, chance = TransferEnv(s3, tmp_path), random.Random(SEED)
    old, new = "disk", guild_env.place.name
    for _ in range(size(2, 6)):
        async with guild_env.uploading():
            with (tmp_path / "copy.log").open("ab") as log:
                command = fork_server.start(
                    guild_env.words(new), {**os.environ, **guild_env.keys}, log, stdout=log
                )
            await asyncio.sleep(chance.uniform(0, 1.5))
            command.kill()
            command.wait(60)
            assert "restart the server" in await guild_env.copy(new)
            for _ in range(3):
                await asyncio.sleep(chance.uniform(0, 0.5))
                await guild_env.restart(new)
            await guild_env.moved()
        guild_env.destroy(old)
        await guild_env.has_all()
        old, new = new, old
    await guild_env.close()
