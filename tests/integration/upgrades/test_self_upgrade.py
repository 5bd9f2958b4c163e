"""`hearth upgrade` with real minisign signatures, and the daily update check."""

import asyncio
import os
import shutil
import subprocess
from collections.abc import AsyncIterator, Iterator
from pathlib import Path

import pytest
from aiohttp import web
from aiohttp.test_utils import TestServer

from hearth import __version__
from hearth.commands.doctor.upgrades import check_versions
from hearth.config import load
from hearth.core.operator.versions import find_latest_release, version_key
from hearth.server.upgrades.restart import RESTART_SIGNAL
from hearth.store.upgrades.signature import SignatureError, verify_signature
from tests.support import earlier_versions
from tests.support.cli import hearth
from tests.support.earlier_versions import FILES, TEXTS, history
from tests.support.harness import Server, SocketActivatedServer, wait_until
from tests.support.integration.maintenance import change_settings, run_task, wait_for_state
from tests.support.integration.rollback import expect_error, good, kill_at
from tests.support.integration.self_upgrade import MIGRATION, Machine, Signer
from tests.support.variants import every_third, variants


@pytest.fixture
def machine(tmp_path: Path) -> Iterator[Machine]:
    created = Machine(tmp_path)
    yield created
    for server in created.servers:
        if server.process is not None:
            server.stop()


def saying(version: str) -> str:
    return f'#!/bin/sh\necho "hearth, version {version}"\n'


# Signatures


@pytest.mark.parametrize("options", [(), ("-l",)], ids=["hashed", "legacy"])
def test_only_the_signed_bytes_pass(tmp_path: Path, options: tuple[str, ...]) -> None:
    signer, file = Signer(tmp_path / "keys"), tmp_path / "file"
    file.write_bytes(b"program" * 1000)
    signature = signer.sign(file, *options).read_bytes()
    verify_signature(file, signature, signer.key)
    verify_signature(file, signature.replace(b"\n", b"\r\n"), signer.file.read_text())
    lines = signature.splitlines(keepends=True)
    for bad in (
        b"",
        b"\xff" * 300,
        b"".join(lines[:2]),
        signature.replace(b"timestamp:", b"timestamp:1"),
        b"".join([lines[0], lines[3], lines[2], lines[1]]),
        b"".join([*lines[:3], lines[1]]),
    ):
        with pytest.raises(SignatureError):
            verify_signature(file, bad, signer.key)
    for key in ("", "RW", "ü", Signer(tmp_path / "other").key):
        with pytest.raises(SignatureError, match="key"):
            verify_signature(file, signature, key)
    file.write_bytes(b"program" * 999 + b"Program")
    with pytest.raises(SignatureError, match="does not match"):
        verify_signature(file, signature, signer.key)


def test_a_file_without_the_right_signature_never_runs(machine: Machine) -> None:
    ran = machine.folder / "ran"
    file = machine.script(saying("9.0.0"))
    file.write_text(f"#!/bin/sh\ntouch {ran}\n")
    assert "does not match its signature" in expect_error(machine.run("upgrade", file))
    signature = Signer(machine.folder / "stranger").sign(file)
    assert "was signed with the key" in expect_error(machine.run("upgrade", file))
    signature.unlink()
    assert "minisig is missing" in expect_error(machine.run("upgrade", file))
    assert "is not a file" in expect_error(machine.run("upgrade", machine.folder))
    del machine.env["HEARTH_UPDATES_PUBLIC_KEY"]
    assert "built without a key" in expect_error(machine.run("upgrade", file))
    assert machine.is_untouched()
    assert not ran.exists()


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("a list of hashes", "is not a Hearth executable that runs on this machine"),
        (saying("0.0.1"), "older than this one"),
        (
            f'{saying("9.0.0")}[ "$1" = --version ] || {{ echo "Error: No." >&2; exit 1; }}',
            "cannot start, so it was not installed. No.",
        ),
    ],
    ids=["text", "older", "failing"],
)
def test_a_signed_file_that_does_not_fit_is_rejected(
    machine: Machine, text: str, reason: str
) -> None:
    assert reason in expect_error(machine.run("upgrade", machine.script(text)))
    assert machine.is_untouched()


def test_a_clone_verifies_and_says_how_it_is_upgraded(machine: Machine) -> None:
    del machine.env["HEARTH_EXECUTABLE"]
    error = expect_error(machine.run("upgrade", machine.script(saying("9.0.0"))))
    assert "is valid" in error
    assert "git pull" in error


# The program


def test_without_a_migration_only_the_program_goes_back(
    machine: Machine, monkeypatch: pytest.MonkeyPatch
) -> None:
    file = machine.script(saying("9.0.0"))
    assert "No server is running" in good(machine.run("upgrade", file))
    assert machine.program.read_bytes() == file.read_bytes()
    assert "already installed" in good(machine.run("upgrade", file))
    good(machine.run("admin", "user", "create", "ann", "--link"))
    with monkeypatch.context() as patched:
        patched.setenv("HEARTH_EXECUTABLE", str(machine.program))
        _, way_back = check_versions(load(None, {}, {"server.data": str(machine.data)}))
    assert f"`hearth rollback` can return to version {__version__}" in way_back.text
    assert f"is version {__version__} again" in good(machine.run("rollback"))
    assert machine.is_untouched()
    assert "ann" in good(machine.run("admin", "user", "list"))


def test_a_program_that_somebody_has_exchanged_is_not_put_back(machine: Machine) -> None:
    good(machine.run("admin", "user", "create", "ann", "--link"))
    good(machine.run("upgrade", machine.script(saying("9.0.0"))))
    Path(f"{machine.program}.previous").write_text(saying("6.6.6"))
    assert "nothing to roll back" in expect_error(machine.run("rollback"))


@pytest.mark.parametrize("offset", variants(0, 1, 2))
def test_a_killed_upgrade_leaves_one_whole_program(machine: Machine, offset: int) -> None:
    good(machine.run("admin", "user", "create", "ann", "--link"))
    file = machine.script(saying("9.0.0"))
    for step in every_third(range(3, 100), offset):
        done = machine.run("upgrade", file, **kill_at(step, machine.program.parent))
        assert machine.program.read_bytes() in (machine.first, file.read_bytes())
        good(machine.run("upgrade", file))
        good(machine.run("rollback"))
        assert machine.is_untouched()
        if not done.returncode:
            break
    assert step > 10


@pytest.mark.parametrize(
    ("kind", "workers"), variants((Server, 1), (SocketActivatedServer, 1), (Server, 2))
)
async def test_a_running_server_goes_to_the_new_version_and_back(
    machine: Machine, kind: type[Server], workers: int
) -> None:
    server = machine.serve(kind(machine.data, HEARTH_SERVER_WORKERS=str(workers)))
    lived = await earlier_versions.populate(server)
    file = machine.release("9.0.0", MIGRATION)
    output = good(await asyncio.to_thread(machine.run, "upgrade", file))
    assert "The new version is running." in output
    assert server.admin_call("show_stats")["version"] == "9.0.0"
    assert server.process is not None
    assert server.process.poll() is None
    if workers == 1:
        assert server.process.stdout is not None
        assert server.process.stdout.readline() == f"ready {server.url}\n"
    assert await history(server, lived) == [*TEXTS, *FILES]
    server.create_user("bob")
    assert server.stop() == 0
    if isinstance(server, SocketActivatedServer):
        server.socket.close()
    output = good(machine.run("rollback"))
    assert "- accounts: 1 new" in output
    assert f"is version {__version__} again" in output
    assert machine.is_untouched()
    assert "bob" not in good(machine.run("admin", "user", "list"))


def test_a_version_that_fails_in_its_migration_can_be_taken_back(machine: Machine) -> None:
    server = machine.serve(Server(machine.data))
    server.create_user("ann")
    file = machine.release("9.0.0", "CREATE TABLE users (id ID);\n")
    full = {"HEARTH_STORAGE_RESERVE_BYTES": str(1 << 45)}
    assert "needs a snapshot" in expect_error(machine.run("upgrade", file, **full))
    assert machine.is_untouched()
    assert "did not start" in expect_error(machine.run("upgrade", file))
    server.kill()
    assert "it is unchanged" in good(machine.run("rollback"))
    assert machine.is_untouched()
    assert "ann" in good(machine.run("admin", "user", "list"))


async def test_a_server_continues_if_it_cannot_start_the_new_program(machine: Machine) -> None:
    server = machine.serve(Server(machine.data))
    machine.program.write_text("#!/bin/sh\necho 'No room.' >&2\nexit 1\n")
    assert server.process is not None
    server.process.send_signal(RESTART_SIGNAL)
    await wait_until(lambda: "server not restarted reason=No room." in server.log.read_text())
    assert server.admin_call("show_stats")["version"] == __version__


def test_a_release_knows_the_key_that_signed_it(machine: Machine) -> None:
    code = earlier_versions.next_version(machine.folder / "code", "1.0.0")
    (code / "hearth" / "release.pub").unlink(missing_ok=True)
    shutil.copy(machine.signer.file, code / "hearth")
    earlier_versions.write_executable(machine.program, code)
    args = [machine.program, "upgrade", machine.script(saying("9.0.0")), "--data", machine.data]
    done = subprocess.run(args, capture_output=True, text=True)
    assert "Version 9.0.0 is installed" in good(done)


def test_the_last_release_installs_this_version(machine: Machine) -> None:
    """It parses the output of `--version`, and compares the version with its own."""
    file = machine.release(__version__)
    old_code = earlier_versions.cached_source(earlier_versions.LAST_RELEASE)
    earlier_versions.write_executable(machine.program, old_code)
    args = [machine.program, "upgrade", file, "--data", machine.data]
    done = subprocess.run(args, capture_output=True, text=True, env=os.environ | machine.env)
    assert f"Version {__version__} is installed" in good(done)


# Upgrade notes

OLDER_NOTE, NEWER_NOTE = "Certificate orders use", "If you skipped the setup page"
"""The beginnings of notes for the formats 53 and 73."""


def test_an_upgrade_prints_the_notes_above_the_format_of_the_data(machine: Machine) -> None:
    earlier_versions.from_dump(machine.data, "0053_erasure")
    output = good(machine.run("upgrade", machine.release("9.0.0", MIGRATION)))
    assert "The data has format 53, and will be migrated to format 9999." in output
    assert (OLDER_NOTE in output, NEWER_NOTE in output) == (False, True)
    assert "(docs/install/docker.md#ports)" in output


def test_the_log_and_the_console_have_the_notes_of_the_last_migration(tmp_path: Path) -> None:
    server = Server(earlier_versions.from_dump(tmp_path / "data", "0053_erasure"))
    for _ in range(2):
        server.start()
        updates = server.admin_call("show_server")["machine"]["updates"]
        printed = good(hearth("upgrade-notes", "--data", server.data))
        assert server.stop() == 0
    assert "no upgrade notes apply" in printed
    for text in server.log.read_text(), " ".join(updates["notes"]):
        assert (text.count(OLDER_NOTE), text.count(NEWER_NOTE)) == (0, 1)
    details = f"commit {updates['commit'] or 'unknown'}, data format {updates['data_format']}\n"
    assert hearth("--version").stderr == details


# Newer versions


def test_versions_have_an_order() -> None:
    ordered = "0.1.0.dev0 0.1.0a1.dev2 0.1.0a1 0.1.0b1 0.1.0rc1 0.1.0 0.1.1.dev0 0.9 0.10.0 1.0.0"
    assert sorted(set(ordered.split()), key=version_key) == ordered.split()
    assert version_key(__version__)
    page = "hearth-0.9.0-linux-arm64 hearth-0.10.0-linux-amd64 hearth-2.0.0rc1-linux-amd64"
    assert find_latest_release(page) == "0.10.0"
    assert find_latest_release("hearth-<b>-linux-amd64") is None


@pytest.fixture
async def releases() -> AsyncIterator[str]:
    """Return the address of a site whose page /VERSION lists the files of this version."""

    async def page(request: web.BaseRequest) -> web.Response:
        if request.path == "/gone":
            return web.Response(status=404)
        return web.Response(text=f"{'0' * 64}  hearth-{request.path[1:]}-linux-amd64\n")

    runner = web.ServerRunner(web.Server(page))
    await runner.setup()
    await web.TCPSite(runner, "127.0.0.1", 0).start()
    yield f"http://127.0.0.1:{runner.addresses[0][1]}"
    await runner.cleanup()


async def test_operators_hear_of_a_newer_version(tmp_path: Path, releases: str) -> None:
    server = Server(tmp_path / "data")
    for version, line, keys in (
        ("9.0.0", "alert key=update: Hearth 9.0.0 is available.", ["update"]),
        ("gone?token=secret", "updates.url returned status 404", ["update"]),
        ("0.0.1", "alert cleared key=update", []),
    ):
        server.env["HEARTH_UPDATES_URL"] = f"{releases}/{version}"
        await asyncio.to_thread(server.start)
        await wait_until(lambda line=line: line in server.log.read_text())
        # The log line comes first. The list also waits until the alert is stored.
        alerts = server.admin_call("list_alerts")["alerts"]
        assert [alert["key"] for alert in alerts if alert["key"] == "update"] == keys
        assert server.stop() == 0
    assert "secret" not in server.log.read_text()


@pytest.mark.parametrize(
    ("page", "state", "text"),
    [
        ("9.0.0", "warning", "Hearth 9.0.0 is available"),
        ("0.0.1", "ok", "no newer release"),
        ("nothing", "warning", "lists no file"),
    ],
)
async def test_doctor_looks_for_a_newer_version(
    tmp_path: Path, releases: str, page: str, state: str, text: str
) -> None:
    config = load(None, {}, {"server.data": str(tmp_path), "updates.url": f"{releases}/{page}"})
    (found,) = await asyncio.to_thread(check_versions, config)
    assert (found.state, text in found.text, bool(found.todo)) == (state, True, state != "ok")


@pytest.mark.parametrize("workers", variants(1, 2))
async def test_the_console_installs_only_a_signed_release(machine: Machine, workers: int) -> None:
    file = machine.release("9.0.0", MIGRATION)
    (machine.folder / "SHA256SUMS").write_text(file.name)
    app = web.Application()
    app.router.add_static("/", machine.folder)
    async with TestServer(app) as site:
        env = {"HEARTH_OUTSIDE_ALLOWED_HOSTS": f"127.0.0.1:{site.port}"}
        env |= {"HEARTH_SERVER_WORKERS": str(workers), **machine.env}
        server = machine.serve(Server(machine.data, **env))
        server.create_user("ann")
        change_settings(server, {"updates.url": f"http://127.0.0.1:{server.port}/SHA256SUMS"})
        assert "not a public URL" in (await run_task(server, "look"))[0]["text"]
        change_settings(server, {"updates.url": str(site.make_url("/SHA256SUMS"))})
        await wait_for_state(server, lambda state: state["machine"]["updates"]["newer"] == "9.0.0")
        Signer(machine.folder / "stranger").sign(file)
        assert "was signed with the key" in (await run_task(server, "upgrade"))[0]["text"]
        assert machine.is_untouched()
        machine.signer.sign(file)
        server.admin_call("start_task", {"name": "upgrade"})
        state = await wait_for_state(server, lambda state: state["version"] == "9.0.0")
    updates = state["machine"]["updates"]
    assert (updates["rollback_version"], bool(updates["rollback_until"])) == (__version__, True)
    await wait_until(lambda: not (machine.data / "release.part").exists())
