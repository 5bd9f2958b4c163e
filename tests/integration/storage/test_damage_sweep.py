"""After damage to any file: no crash loop, no altered message, and a repair that loses little.

With `-s`, each case of the sweep prints its outcome. `HEARTH_SEEDS=0-299` runs 300 of them.
"""

import asyncio
import json
import random
import re
import shutil
import sqlite3
from contextlib import AsyncExitStack, closing, suppress
from dataclasses import replace
from pathlib import Path

import aiohttp
import pytest

from hearth.core.messages.files.attachments import UNCONFIRMED_READER
from hearth.store.backups import age
from hearth.store.repair.messages import salvage_messages
from hearth.store.suspicion import is_suspected
from tests.support.cli import hearth
from tests.support.file_damage import blank_pages, damage_file
from tests.support.harness import AdminError, Server, poll_until
from tests.support.integration.damaged_server import (
    UsedData,
    View,
    create_used_data,
    find_intruders,
    read_all,
    wait_for_search,
)
from tests.support.sizes import seeds
from tests.support.variants import variants

KINDS = "blank", "noise", "flip", "truncate", "delete"
LOG, METADATA = "messages/data.mdb", "metadata.db"


@pytest.fixture(scope="module")
def used(tmp_path_factory) -> UsedData:
    return create_used_data(tmp_path_factory.mktemp("used"))


@pytest.fixture
def server(used, tmp_path):
    server = Server(shutil.copytree(used.data, tmp_path / "data"))
    yield server
    if server.process is not None:
        server.kill()
    server.log.unlink(missing_ok=True)  # Tracebacks are expected until the damage is contained.


def choose_file(data: Path, rng: random.Random) -> str:
    """Choose the log, the metadata or any other file, with equal chances."""
    files = (path for path in data.rglob("*") if path.is_file() and path.stat().st_size)
    others = sorted({str(path.relative_to(data)) for path in files} - {LOG, METADATA})
    return rng.choice([LOG, METADATA, rng.choice(others)])


def repair(server: Server, *options) -> dict:
    done = hearth("admin", "--data", server.data, "repair", "--json", *options)
    assert done.returncode in (0, 3), done.stderr
    result = json.loads(done.stdout)
    assert result["whole"] == (done.returncode == 0)
    return result


async def post(server: Server, used: UsedData, text: str) -> int:
    async with AsyncExitStack() as stack:
        ann = used.client(server, "ann", stack)
        return (await ann.post(f"/channels/{used.public}/messages", {"content": text})).status


def assert_unaltered(view: View, used: UsedData) -> None:
    newest = max(map(int, used.view.messages))
    old = {id: text for id, text in view.messages.items() if int(id) <= newest}
    assert old.items() <= used.view.messages.items(), "an altered or deleted message is served"


def log_in_again(server: Server, used: UsedData) -> UsedData:
    """Lift the locks on accounts, sessions and ownership, as the repair advises."""
    tokens = dict(used.tokens)
    for name in tokens:
        hearth("admin", "--data", server.data, "user", "enable", name)
        with suppress(AdminError):  # The account is lost.
            tokens[name] = server.admin_call("create_token", {"user": name})["token"]
    for step in ("join", "transfer"):
        hearth("admin", "--data", server.data, "guild", step, used.guild, "ann")
    return replace(used, tokens=tokens)


async def use_damaged(server: Server, used: UsedData) -> tuple[str, bool]:
    """Start, read, write and check. Return what became of the damage, and if the post worked."""
    for _ in range(2):  # LMDB may abort once.
        try:
            server.start()
        except RuntimeError:
            code = server.process.wait(30)
            server.kill()
            if code < 0:
                continue
            assert "hearth admin repair" in server.log.read_text().splitlines()[-1]
            return "refused", False
        try:
            view = await read_all(server, used)
            assert_unaltered(view, used)
            assert await find_intruders(server, used) == []
            has_posted = await post(server, used, "meanwhile") == 200
            faults = server.admin_call("check_storage")["faults"]
        except (aiohttp.ClientError, OSError):
            assert server.process.wait(30) < 0
            server.kill()
            continue
        server.stop()
        if faults or (server.data / "damaged").exists():
            return "detected", has_posted
        return ("harmless" if view == used.view else "undetected"), has_posted
    raise AssertionError(f"crash loop: {server.log.read_text()[-2000:]}")


@pytest.mark.parametrize("seed", seeds(3, 300))
async def test_damage_loses_nothing_that_a_backup_has(used, server, seed):
    rng = random.Random(seed)
    name, kind, has_backup = choose_file(server.data, rng), KINDS[seed % 5], seed % 2 == 0
    damage_file(server.data / name, kind, seed)
    outcome, has_posted = await use_damaged(server, used)
    options = ["--backup", used.backup] if has_backup else []
    if name == METADATA and kind in ("truncate", "delete"):  # One bad block needs no decision.
        options.append("--keep-uncertain")
    result = repair(server, *options)
    server.start()
    assert await find_intruders(server, used) == []
    assert server.admin_call("check_storage")["faults"] == []
    if name == METADATA and not result["whole"]:
        used = log_in_again(server, used)
        assert await find_intruders(server, used) == []
    view = await read_all(server, used)
    lost = view.lacks(used.view)
    case = name.partition("/")[0], kind, outcome, has_backup, len(lost), len(lost & used.backed_up)
    print("\ncase", seed, *case)  # noqa: T201
    assert_unaltered(view, used)
    assert view.files.items() <= used.view.files.items()
    assert not (lost and result["whole"]), "a loss is not listed"
    if has_backup:
        assert not lost & used.backed_up, result
    if not view.errors:
        assert any(text.endswith("meanwhile") for text in view.messages.values()) or not has_posted
        assert await post(server, used, "afterward") == 200
        async with AsyncExitStack() as stack:
            await wait_for_search(used.client(server, "ann", stack), used, "afterward")


async def wait_for_alert(server: Server, text: str) -> dict:
    def find() -> dict | None:
        alerts = server.admin_call("list_alerts")["alerts"]
        return next((each for each in alerts if text in each["text"]), None)

    async with asyncio.timeout(60):
        await poll_until(lambda: asyncio.to_thread(find))
    return find()


@pytest.mark.parametrize("workers", variants("1", "2"))
async def test_an_operator_gets_from_a_crash_to_a_whole_server(used, server, workers):
    blank_pages(server.data / LOG, b"needle080")
    server.env["HEARTH_SERVER_WORKERS"] = workers
    server.start()
    with suppress(aiohttp.ClientError):
        await read_all(server, used)
    if workers == "1":
        assert server.process.wait(30) < 0
        server.kill()
        server.start()
    alert = await wait_for_alert(server, "Messages that are missing")
    assert "hearth admin repair" in alert["remedy"]
    lost = (await read_all(server, used)).lacks(used.view)
    assert 0 < len(lost) < 30
    assert f"pages: {len(lost)}." in alert["text"]
    assert await post(server, used, "meanwhile") == 200
    assert "Stop it" in hearth("admin", "--data", server.data, "repair").stderr
    assert server.stop() == 0

    before = (server.data / LOG).read_bytes()
    assert "in #general" in repair(server, "--dry-run")["report"][-1]
    assert (server.data / LOG).read_bytes() == before
    done = hearth("admin", "--data", server.data, "repair", "--backup", used.backup)
    assert done.returncode == 0
    assert re.search(f"{server.data / 'damaged'}\\. .*alert clear damage", done.stdout)
    assert repair(server)["report"] == []
    server.start()
    view = await read_all(server, used)
    assert_unaltered(view, used)
    assert len(view.messages) == len(used.view.messages) + 1
    await wait_for_alert(server, "has repaired")
    async with AsyncExitStack() as stack:
        await wait_for_search(used.client(server, "ann", stack), used, "needle080")


def test_the_command_leads_to_the_backup_that_has_the_lost_messages(server, tmp_path):
    key = tmp_path / "private"
    key.write_text(age.generate_private_key())
    env = {
        "HEARTH_SERVER_DATA": str(server.data),
        "HEARTH_BACKUPS_PLACE": str(tmp_path / "place"),
        "HEARTH_BACKUPS_PUBLIC_KEYS": age.derive_public_key(key.read_text()),
        "HEARTH_BACKUPS_TEST_DAYS": "0",
    }
    (tmp_path / "place").mkdir()

    def run(code: int, *words) -> str:
        done = hearth(*words, **env)
        assert done.returncode == code, done
        return done.stdout + done.stderr

    run(0, "backups", "run")
    blank_pages(server.data / LOG, b"needle080")
    assert "--key FILE" in run(1, "admin", "repair")
    assert "again with --key FILE" in run(3, "admin", "repair", "--without-backup")
    run(0, "backups", "run")
    name = re.search(r"--backup (\S+)", run(3, "admin", "repair", "--key", key))[1]
    assert "Nothing is lost" in run(0, "admin", "repair", "--key", key, "--backup", name)


async def test_a_salvage_that_was_not_announced_raises_the_alert_and_bans_reach_its_gap(
    used, server
):
    blank_pages(server.data / LOG, b"needle080")
    salvage_messages(server.data, None, 1 << 30)
    # This is all that a kill or a stop leaves in the worst case: no alert, and no suspicion.
    assert not is_suspected(server.data)
    server.start()
    await wait_for_alert(server, "Messages that are missing")
    (bob_id,) = {text.split()[0] for text in used.view.messages.values() if "needle" in text}
    async with AsyncExitStack() as stack:
        ann = used.client(server, "ann", stack)
        await ann.put(f"/guilds/{used.guild}/bans/{bob_id}", {"delete_message_days": 1})

    async def is_swept() -> bool:
        return "needle" not in str((await read_all(server, used)).messages)

    await poll_until(is_swept)
    assert server.stop() == 0
    assert repair(server, "--backup", used.backup)["whole"]
    server.start()
    assert await is_swept()
    assert server.admin_call("check_storage")["faults"] == []


async def test_an_unconfirmed_file_is_not_served(used, server):
    with closing(sqlite3.connect(server.data / METADATA, isolation_level=None)) as sql:
        sql.execute(
            f"UPDATE attachments SET reader_id = {UNCONFIRMED_READER} WHERE filename = '0.png'"
        )
    assert (await read_all(server.start(), used)).files.keys() == {"160.png"}
