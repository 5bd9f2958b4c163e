"""`hearth move` between embedded storage and real storage servers."""

import asyncio
import json
import os
import random
import shutil
import subprocess
import tempfile
from pathlib import Path

import aiohttp
import pytest

from hearth.actions.operator.stamps import watch_stamps
from hearth.commands.config import load_config
from hearth.config import load
from hearth.core.ports.errors import StorageOpenError
from hearth.server.bootstrap import open_runtime
from hearth.store.files.bucket import S3Bucket
from hearth.store.files.bucket_claim import claim_bucket
from hearth.store.lock import lock_directory
from hearth.store.transfer.state import get_storage_layout, require_no_transfer
from tests.support import fork_server
from tests.support.cli import hearth
from tests.support.harness import Server, reserve_port
from tests.support.integration.transfer import run_move, shown, sides, written
from tests.support.services import cassandra, postgres
from tests.support.services.s3 import S3Server

__all__ = ["sides"]


def killed(words: list[str], within_s: float) -> bool:
    """Run a command, and kill it if it still runs after this time. Return whether it was killed."""
    with tempfile.TemporaryFile() as output:
        running = fork_server.start(words, dict(os.environ), output, stdout=output)
        try:
            running.wait(within_s)
        except subprocess.TimeoutExpired:
            running.kill()
            running.wait()
            return True
    return False


def read(output: str) -> dict[str, list[str]]:
    """Return the count and the hash of each thing. Both sides must have the same hash."""
    found: dict[str, list[str]] = {}
    for line in output.splitlines()[1:-2]:
        name, count, before, after = line.rsplit(maxsplit=3)
        assert before == after
        found[name] = [count, before]
    return found


def refusal(server: Server, settings: Path) -> str:
    """Return why the server does not start with these settings."""
    args = ("--config", settings, "--data", server.data, "--listen", "127.0.0.1:0")
    done = hearth("serve", *args)
    assert done.returncode == 1, done
    assert "Traceback" not in done.stderr
    return done.stderr


async def test_a_server_moves_into_a_cluster_and_back(
    tmp_path: Path, sides: tuple[Path, Path]
) -> None:
    now, later = sides
    server = Server(tmp_path / "data").start()
    ann, bob = server.create_user("ann"), server.create_user("bob")
    guild, channel = server.guild("Den", "ann")
    server.join(guild, "bob")
    place = f"/channels/{channel}/messages"
    first = (await ann.post(place, {"content": "first"})).body["id"]
    form = aiohttp.FormData()
    form.add_field("files[0]", b"a text" * 100, filename="a.txt")
    assert (await ann.post(place, data=form)).status == 200
    assert (await bob.put(f"{place}/{first}/reactions/\N{SEEDLING}/@me")).status == 204
    assert (await ann.put(f"{place}/pins/{first}")).status == 204
    role = (await ann.post(f"/guilds/{guild}/roles", {"name": "gardener"})).body["id"]
    assert (await ann.put(f"/guilds/{guild}/members/{bob.id}/roles/{role}")).status == 204
    gone = (await bob.post(place, {"content": "deleted later"})).body["id"]

    # A mistyped keyspace is corrected after the database and the bucket were claimed.
    mistyped = tmp_path / "mistyped.toml"
    mistyped.write_text(later.read_text().replace(cassandra.address(), f"{cassandra.address()}x"))
    args = "move", "--config", now, "--to", mistyped, "--data", server.data
    assert "There is no keyspace" in (await asyncio.to_thread(hearth, *args)).stderr
    assert "Now stop the server" in await asyncio.to_thread(run_move, server, now, later)
    assert (await bob.delete(f"{place}/{gone}")).status == 204
    assert (await bob.post(place, {"content": "later"})).status == 200
    before = await shown(ann, guild, channel)
    await ann.close()  # Its connection ends with the server.
    server.stop()
    there = read(run_move(server, now, later))
    assert [there[name][0] for name in ("users", "files", "messages in 1 channel")] == list("214")
    assert f"hearth move --config {later} --to {now}" in refusal(server, now)

    server.words = ("--config", str(later))
    server.start()
    assert await shown(ann, guild, channel) == before
    assert (await ann.post(place, {"content": "from the cluster"})).status == 200
    before = await shown(ann, guild, channel)
    await ann.close()  # Its connection ends with the server.
    server.stop()
    back = read(run_move(server, later, now))
    assert back["users"] == there["users"]
    assert back["messages in 1 channel"][0] == "5"
    server.words = ("--config", str(now))
    server.start()
    assert await shown(ann, guild, channel) == before
    server.stop()
    done = hearth("admin", "--config", now, "--data", server.data, "check")
    assert done.stdout == "All is well.\n", done
    for who in (ann, bob):
        await who.close()


def has_switched(server: Server, now: Path) -> bool:
    """Return whether the server rejects its earlier settings."""
    try:
        require_no_transfer(server.data, get_storage_layout(load(now).storage))
    except StorageOpenError:
        return True
    return False


SEEDS = [0, *(pytest.param(seed, marks=pytest.mark.soak) for seed in range(1, 30))]


@pytest.mark.parametrize("seed", SEEDS)
async def test_a_killed_move_continues(tmp_path: Path, sides: tuple[Path, Path], seed: int) -> None:
    """The server runs between the attempts. Each move goes the other way than the one before."""
    chance = random.Random(seed)
    server = Server(tmp_path / "data").start()
    ann = server.create_user("ann")
    _, channel = server.guild("Den", "ann")
    place = f"/channels/{channel}/messages"
    texts: list[str] = []
    now, later = sides

    async def write() -> None:
        for _ in range(chance.randrange(5, 30)):
            texts.append(f"{len(texts)} {chance.random()}")
            response = await ann.post(place, {"content": texts[-1]})
            assert response.status == 200
            if chance.random() < 0.2:
                assert (await ann.delete(f"{place}/{response.body['id']}")).status == 204
                texts.pop()

    for _ in range(4 if seed else 1):
        args = ["move", "--config", str(now), "--to", str(later), "--data", str(server.data)]
        for _ in range(2):
            await write()
            await asyncio.to_thread(killed, args, chance.uniform(0.2, 3))
            await write()
            await ann.close()  # Its connection ends with the server.
            server.stop()
            killed(args, chance.uniform(0.2, 4))
            if has_switched(server, now):
                break
            server.start()
        else:
            server.stop()
        done = hearth(*args)
        assert done.returncode == 0 or "This server was moved" in done.stderr, done
        now, later = later, now
        server.words = ("--config", str(now))
        server.start()
        page = (await ann.get(f"{place}?limit=100")).body
        assert [item["content"] for item in reversed(page)][-len(texts) :] == texts[-100:]
    await ann.close()
    server.stop()
    done = hearth("admin", "--config", now, "--data", server.data, "check")
    assert done.stdout == "All is well.\n", done


async def test_wrong_settings_are_rejected(tmp_path: Path, s3: S3Server) -> None:
    data, now, later = tmp_path / "data", written(tmp_path / "now.toml"), tmp_path / "later.toml"
    assert not hearth("admin", "user", "create", "ann", "--link", "--data", data).returncode

    def refused(**storage: str | int) -> str:
        written(later, **storage)
        done = hearth("move", "--config", now, "--to", later, "--data", data)
        assert (done.returncode, done.stdout) == (1, ""), done
        assert done.stderr.startswith("Error: ")
        assert done.stderr.count("\n") == 1
        assert "secret" not in done.stderr
        return done.stderr

    assert "nothing to move" in refused()
    away = f"postgresql://hearth:secret@127.0.0.1:{reserve_port()}/hearth"
    assert "Hearth cannot use the PostgreSQL database hearth on 127.0.0.1" in refused(metadata=away)
    keyspace = cassandra.reset_keyspace()
    assert "too little space" in refused(messages=keyspace, reserve_bytes=1 << 46)

    # These places belong to other servers.
    database = postgres.server().create()
    await (await postgres.open_store(database)).close()
    assert "Another data directory belongs to" in refused(metadata=database)
    cassandra.shared_connection().all("INSERT INTO {}.server (name, value) VALUES ('id', 'other')")
    assert "The messages of another server are in" in refused(messages=keyspace)
    location = s3.place()
    assert await claim_bucket(S3Bucket(location), "other")
    keys = {
        "s3_key_id": location.key_id,
        "s3_secret": location.secret,
        "s3_endpoint": location.endpoint,
    }
    assert "The files of another server are in" in refused(files=location.name, **keys)

    now.write_text(f"[server]\ndata = {json.dumps(str(data))}\n")
    done = hearth("move", "--config", now, "--to", written(later))
    assert "Use the same server.data in both files" in done.stderr
    assert hearth("admin", "--data", data, "check").stdout == "All is well.\n"


@pytest.mark.parametrize("password", ["secret#1", "secret?1", "[secret"])
def test_places_have_no_passwords(tmp_path: Path, password: str) -> None:
    file = written(tmp_path / "now.toml", metadata=f"postgresql://hearth:{password}@b,a:1/hearth")
    assert get_storage_layout(load(file).storage).metadata == "postgres://a,b:1/hearth"


@pytest.mark.low_thresholds(heavy=True)
async def test_a_copy_overwrites_no_database_that_the_original_has_used(tmp_path: Path) -> None:
    disk = written(tmp_path / "disk.toml")
    database = written(tmp_path / "database.toml", metadata=postgres.server().create())

    async def serve(data: Path, config: Path) -> None:
        async with open_runtime(load_config(config, str(data))) as runtime:
            await watch_stamps(runtime)

    def try_move(data: Path, source: Path, target: Path) -> str:
        return hearth("move", "--config", source, "--to", target, "--data", data).stderr

    data = tmp_path / "data"
    await serve(data, disk)
    with os.fdopen(lock_directory(data)):  # The first step of a move, while the server runs.
        assert try_move(data, disk, database) == ""
    snapshot = shutil.copytree(data, tmp_path / "snapshot")
    assert try_move(data, disk, database) == ""
    assert "Another copy of this server" in try_move(snapshot, disk, database)

    copy = shutil.copytree(data, tmp_path / "copy")
    assert try_move(copy, database, disk) == ""
    await serve(data, database)
    assert "Another copy of this server" in try_move(copy, disk, database)
    assert try_move(data, database, disk) == try_move(data, disk, database) == ""
