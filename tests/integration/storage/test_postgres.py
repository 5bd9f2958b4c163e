"""A real server with its metadata in PostgreSQL: failures of the database, backups and
rejections.
"""

import asyncio
import json
import shutil
import subprocess
import sys
from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from typing import Any

import pytest

from hearth.actions.operator.stamps import confirm_data, watch_stamps
from hearth.config import Config, ServerConfig
from hearth.config.sections import StorageConfig
from hearth.core.operations import OPERATOR
from hearth.core.ports.errors import StorageOpenError
from hearth.core.users.models import User
from hearth.runtime.dispatch import dispatch
from hearth.server.bootstrap import open_runtime
from hearth.server.storage.checks import check_stores
from hearth.store.database_owner import START_COUNT_FILE
from hearth.store.repair.storage_ids import repair_storage_ids
from hearth.store.sql import postgres_claim, postgres_connection
from tests.support.cli import hearth
from tests.support.file_damage import damage_file
from tests.support.harness import Client, Server, poll_until, reserve_port, wait_until
from tests.support.services import postgres

AWAY = 503
WITHIN_S = 30.0
"""Maximum time until changes work again."""


@pytest.fixture(scope="module")
def database() -> Iterator[postgres.PostgresServer]:
    """Start a PostgreSQL that tests may stop."""
    running = postgres.PostgresServer()
    yield running
    running.delete()


@pytest.fixture
def server(database: postgres.PostgresServer, tmp_path: Path) -> Iterator[Server]:
    running = Server(tmp_path / "data", HEARTH_STORAGE_METADATA=database.create()).start()
    yield running
    if running.process is not None:
        running.kill()


@pytest.fixture
async def ann(server: Server) -> AsyncIterator[Client]:
    client = server.create_user("ann")
    yield client
    await client.close()


def on_postgres(*words: str | Path, url: str = "") -> str:
    """Run a command of the operator that must succeed."""
    done = hearth("admin", *words, **({"HEARTH_STORAGE_METADATA": url} if url else {}))
    assert done.returncode == 0, done
    return done.stdout


async def test_messages_go_on_without_the_database(
    database: postgres.PostgresServer, server: Server, ann: Client
) -> None:
    """Messages are stored meanwhile, and changes are rejected whole until the database is back."""
    guild, channel = server.guild("Den", "ann")
    bob = server.create_user("bob")
    server.join(guild, "bob")
    messages, place = f"/channels/{channel}/messages", f"/channels/{channel}"
    for who in (ann, bob):
        assert (await who.post(messages, {"content": "before"})).status == 200
    unused = (await ann.post(f"/guilds/{guild}/channels", {"name": "unused"})).body["id"]
    await asyncio.to_thread(database.stop, "immediate")
    assert (await ann.post(messages, {"content": f"<@{bob.id}>"})).status == 200
    assert (await ann.post(f"/channels/{unused}/messages", {"content": "hello"})).status == 200
    refused = await ann.patch(place, {"name": "refused"})
    assert (refused.status, refused.code) == (AWAY, 130000)
    assert int(refused.headers["Retry-After"]) == refused.body["retry_after"] > 0
    assert (await ann.get(f"/guilds/{guild}/bans")).status == AWAY
    assert len((await bob.get(messages)).body) == 3

    await asyncio.to_thread(database.start)

    async def renamed() -> bool:
        response = await ann.patch(place, {"topic": "back"})
        assert response.status in (200, AWAY)
        assert response.status == AWAY or response.body["name"] == "general"
        return response.status == 200

    async with asyncio.timeout(WITHIN_S):
        await poll_until(renamed)

    async def mentioned() -> bool:
        return bool((await bob.get("/users/@me/mentions")).body)

    await poll_until(mentioned)  # The consumers have continued too.
    await bob.close()


async def test_a_start_waits_for_the_database(
    database: postgres.PostgresServer, server: Server, ann: Client
) -> None:
    server.stop()
    await asyncio.to_thread(database.stop, "immediate")
    starting = asyncio.create_task(asyncio.to_thread(server.start))
    await wait_until(lambda: "waiting for a storage server" in server.log.read_text())
    await asyncio.to_thread(database.start)
    await starting
    assert (await ann.get("/users/@me")).status == 200


async def test_a_standby_takes_over(tmp_path: Path) -> None:
    """With both hosts in the address, changes go on at the new primary without a restart."""
    first = postgres.PostgresServer()
    url = first.create()
    second = postgres.PostgresServer(follows=first)
    hosts = f"127.0.0.1:{first.port},127.0.0.1:{second.port}"
    url = url.replace(f"127.0.0.1:{first.port}", hosts)
    server = Server(tmp_path / "data", HEARTH_STORAGE_METADATA=url).start()
    ann = server.create_user("ann")
    _, channel = server.guild("Den", "ann")
    try:
        assert (await ann.patch(f"/channels/{channel}", {"name": "one"})).status == 200
        await asyncio.to_thread(first.stop, "fast")  # Sends everything to the standby first.
        assert (await ann.patch(f"/channels/{channel}", {"name": "two"})).status == AWAY
        await asyncio.to_thread(second.promote)

        async def renamed() -> bool:
            response = await ann.patch(f"/channels/{channel}", {"topic": "back"})
            return response.status == 200 and response.body["name"] == "one"

        async with asyncio.timeout(WITHIN_S):
            await poll_until(renamed)
    finally:
        await ann.close()
        server.kill()
        for item in (first, second):
            await asyncio.to_thread(item.delete)


async def test_a_backup_moves_metadata_between_the_engines(
    database: postgres.PostgresServer, server: Server, ann: Client, tmp_path: Path
) -> None:
    _, channel = server.guild("Den\N{SEEDLING}", "ann")
    await ann.post(f"/channels/{channel}/messages", {"content": "hello"})
    first, second = tmp_path / "first", tmp_path / "second"
    on_postgres("--data", server.data, "backup", first)
    server.stop()

    # From PostgreSQL to SQLite: the environment has no address.
    on_postgres("--data", tmp_path / "file", "restore", first)
    in_file = Server(tmp_path / "file").start()
    reader = Client(in_file, ann.id, ann.token, name="ann")
    assert (await reader.get(f"/channels/{channel}/messages")).body[0]["content"] == "hello"
    assert (await reader.patch(f"/channels/{channel}", {"name": "moved"})).status == 200
    on_postgres("--data", in_file.data, "backup", second)
    in_file.stop()
    await reader.close()

    # And back into another database. The same directory then refuses to start without it.
    url = database.create()
    on_postgres("--data", tmp_path / "back", "restore", second, url=url)
    assert not (tmp_path / "back" / "metadata.db").exists()
    back = Server(tmp_path / "back", HEARTH_STORAGE_METADATA=url).start()
    reader = Client(back, ann.id, ann.token, name="ann")
    assert (await reader.get(f"/channels/{channel}")).body["name"] == "moved"
    assert on_postgres("--data", back.data, "check") == "All is well.\n"
    back.stop()
    await reader.close()
    assert "is in a PostgreSQL database" in refusal(back.data, None)
    again = hearth(
        "admin", "--data", tmp_path / "no", "restore", second, HEARTH_STORAGE_METADATA=url
    )
    assert "Another data directory belongs to" in again.stderr
    assert not (tmp_path / "no").exists()


def refusal(data: Path, url: str | None) -> str:
    """Return why a server does not start."""
    env = {} if url is None else {"HEARTH_STORAGE_METADATA": url}
    done = hearth("serve", "--data", data, "--listen", "127.0.0.1:0", **env)
    assert (done.returncode, done.stdout) == (1, ""), done
    assert "secret" not in done.stderr
    assert "Traceback" not in done.stderr
    return done.stderr


async def test_a_duplicate_of_the_database_is_unconfirmed(
    database: postgres.PostgresServer, tmp_path: Path
) -> None:
    """The directory stays the same, because that of a cluster's node shows nothing."""

    async def is_confirmed(url: str, is_serving: bool = True) -> bool:
        storage = StorageConfig(metadata=url)
        config = Config(server=ServerConfig(data=tmp_path / "data"), storage=storage)
        async with open_runtime(config, is_serving=is_serving) as runtime:
            return (await runtime.stamps.read_status()).may_destroy

    url = database.create()
    assert await is_confirmed(url)
    name = url.rpartition("/")[2]
    database.run(f"CREATE DATABASE {name}_copy TEMPLATE {name}")
    assert not await is_confirmed(f"{url}_copy", is_serving=False)
    found = [await is_confirmed(url + suffix) for suffix in ("_copy", "_copy", "")]
    assert found == [False, False, True]


async def test_only_the_confirmed_directory_opens_a_shared_database(
    database: postgres.PostgresServer, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    storage = StorageConfig(metadata=database.create())

    def configure(data: Path) -> Config:
        return Config(server=ServerConfig(data=data), storage=storage)

    async def serve(data: Path) -> None:
        async with open_runtime(configure(data), is_serving=True) as runtime:
            await watch_stamps(runtime)
            await runtime.write([User(id=(id := runtime.make_id()), username=str(id))])

    async def confirm(data: Path) -> None:
        async with open_runtime(configure(data), is_confirming=True) as runtime:
            await dispatch(runtime, confirm_data, OPERATOR, {})

    async def assert_refused(data: Path) -> None:
        with pytest.raises(StorageOpenError, match="confirm-data"):
            await asyncio.to_thread(check_stores, configure(data))
        for is_serving in True, False:
            with pytest.raises(StorageOpenError, match="confirm-data"):
                async with open_runtime(configure(data), is_serving=is_serving):
                    pass

    await serve(original := tmp_path / "data")
    await assert_refused(copy := shutil.copytree(original, tmp_path / "copy"))
    await serve(original)
    for kept, other in (copy, original), (original, copy):
        await confirm(kept)
        await assert_refused(other)
        await serve(kept)
        await assert_refused(other)
    (original / START_COUNT_FILE).unlink()  # As after an upgrade, in a new container.
    monkeypatch.setattr("hearth.store.location.MACHINE_ID_FILE", original / "metadata.postgresql")
    await serve(original)


def test_an_old_version_is_a_fault(
    database: postgres.PostgresServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(postgres_claim, "MIN_VERSION", 99)
    parameters = postgres_connection.parse_postgres_url(database.create(), "test")
    with postgres_connection.connect(parameters) as wire:
        [(text, todo)] = postgres_claim.find_database_problems(wire, parameters)
    assert text.endswith("but Hearth needs 99 or later.")
    assert "change storage.metadata" in todo


def test_a_database_that_cannot_be_used_stops_the_start(
    database: postgres.PostgresServer, server: Server, tmp_path: Path
) -> None:
    own = server.env["HEARTH_STORAGE_METADATA"]
    new = tmp_path / "new"
    assert "Another Hearth on 127.0.0.1 is using" in refusal(new, own)
    server.stop()
    assert "Another data directory belongs to" in refusal(new, own)
    latin = database.create("ENCODING 'LATIN1' LOCALE 'C' TEMPLATE template0")
    assert "is LATIN1, but Hearth needs UTF8" in refusal(new, latin)
    assert 'database "none" does not exist' in refusal(new, database.url("none"))
    assert "such as %40 for @" in refusal(new, own.replace("secret", "secret%00"))
    name = (foreign := database.create()).rpartition("/")[2]
    database.run("CREATE TABLE users (id INT)", name)
    assert "Another program has tables" in refusal(new, foreign)
    database.run("CREATE ROLE guest LOGIN")
    weak = database.create().replace("hearth:secret", "guest:secret")
    assert "GRANT CREATE, USAGE ON SCHEMA public TO" in refusal(new, weak)
    assert not (new / "metadata.postgresql").exists()
    with pytest.raises(StorageOpenError, match="another server's"):
        repair_storage_ids(new, own, None, dry_run=False)
    damage_file(server.data / "metadata.postgresql", "noise")
    assert "hearth admin repair" in refusal(server.data, own)
    assert repair_storage_ids(server.data, own, None, dry_run=False).lines
    database.run(
        "UPDATE _sqlite_migrations SET name = '9999_later' WHERE id = 1", own.rpartition("/")[2]
    )
    assert "was changed by a newer version of Hearth (9999_later)" in refusal(server.data, own)


def test_the_doctor_explains_the_database(
    server: Server, database: postgres.PostgresServer
) -> None:
    def look(url: str) -> tuple[int, dict[str, Any]]:
        done = hearth(
            "doctor", "database", "--data", server.data, "--json", HEARTH_STORAGE_METADATA=url
        )
        found = json.loads(done.stdout)["findings"]
        return done.returncode, {item["subject"]: item["state"] for item in found}

    code, found = look(server.env["HEARTH_STORAGE_METADATA"])
    assert (code, set(found.values())) == (0, {"ok"})
    assert found.keys() == {"connection", "database", "clock", "connections"}
    assert look(database.url("none")) == (1, {"connection": "trouble"})
    latin = database.create("ENCODING 'LATIN1' LOCALE 'C' TEMPLATE template0")
    assert look(latin)[1]["database"] == "trouble"


def test_a_node_without_the_driver_says_how_to_install_it(tmp_path: Path) -> None:
    local, file = f"127.0.0.1:{reserve_port()}", tmp_path / "config.toml"
    file.write_text(f"""
        cluster = {{address = "{local}", key = "the-secret-of-this-cluster"}}
        [storage]
        metadata = "postgresql://{local}/hearth"
        messages = "cassandra://{local}/hearth"
        files = "s3://hearth"
        s3_endpoint = "http://{local}"
        s3_key_id = "hearth"
        s3_secret = "a-long-password"
    """)
    file.chmod(0o600)
    code = "import sys; sys.modules['psycopg'] = None; import hearth.cli; hearth.cli.main()"
    args = "serve", "--config", file, "--data", tmp_path / "data", "--listen", "127.0.0.1:0"
    done = subprocess.run([sys.executable, "-c", code, *args], capture_output=True, text=True)
    assert done.stderr.startswith("Error: storage.metadata needs the psycopg package")
