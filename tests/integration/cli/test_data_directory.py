"""Commands and the data directory: creating it, untrusted text, the key, and root."""

import asyncio
import json
import os
import sqlite3
import urllib.request
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import click
import pytest
from click.testing import CliRunner

from hearth.cli import main
from hearth.store.secret_key import KEY_BYTES
from tests.support.cli import hearth
from tests.support.harness import PASSWORD, Server
from tests.support.integration.guilds import GuildEnv
from tests.support.requirements import require_chown

CREATE = {
    "serve",
    "admin user create",
    "admin claim",
    "admin cert",
    "admin restore",
    "backups restore",
}
"""Commands for a first start. No other command can create a data directory."""

WITHOUT_DATA = {
    *("proxy", "backups key", "backups list", "doctor sso"),
    *("bot health", "bot map-ids", "bot relay", "bot run", "bot token"),
}
"""Commands that never look at a data directory."""


def leaves(command: click.Command, path: tuple[str, ...] = ()) -> Iterator[tuple[str, ...]]:
    """Return every command that is not a group."""
    if isinstance(command, click.Group):
        for name, item in command.commands.items():
            yield from leaves(item, (*path, name))
    else:
        yield path


COMMANDS = {" ".join(path): path for path in leaves(main)}


def words(path: tuple[str, ...], folder: Path) -> list[str]:
    """Return valid arguments for a command."""
    command: click.Command = main
    for name in path:
        assert isinstance(command, click.Group)
        command = command.commands[name]
    given: list[str] = []
    for param in command.params:
        if not param.required:
            continue
        value = "1" if param.type is click.INT else str(folder / "file")
        given += [param.opts[0], value] if isinstance(param, click.Option) else [value]
    return given


@pytest.mark.parametrize("name", sorted(COMMANDS.keys() - CREATE - WITHOUT_DATA))
def test_other_commands_create_no_data_directory(name: str, tmp_path: Path) -> None:
    data = tmp_path / "typo"
    args, env = (
        [*COMMANDS[name], *words(COMMANDS[name], tmp_path)],
        {"HEARTH_SERVER_DATA": str(data)},
    )
    if args[0] == "admin":  # These are the most, and they leave the test's process as it is.
        done = CliRunner().invoke(main, args, env=env)
        status = done.exit_code
    else:
        done = hearth(*args, **env)
        status = done.returncode
    assert (status, done.stdout) == (1, ""), done
    assert done.stderr.startswith(f"Error: There is no data in {data}."), done
    assert list(tmp_path.iterdir()) == []


def test_the_commands_that_can_create_data_exist() -> None:
    assert COMMANDS.keys() >= CREATE


def test_creating_the_first_user_creates_the_data_directory(tmp_path: Path) -> None:
    data = tmp_path / "new"
    create(data)
    assert hearth("admin", "--data", data, "check").stdout == "All is well.\n"


def create(data: Path, name: str = "ann") -> None:
    """Create a user without a server."""
    command = ("admin", "--data", data, "user", "create", name, "--password-stdin")
    done = hearth(*command, stdin=PASSWORD)
    assert done.returncode == 0, done


# Untrusted text, and input from Windows


async def test_messages_cannot_imitate_other_output(guild_env: GuildEnv) -> None:
    """Line breaks, escape codes and text direction marks are escaped."""
    text = "hi\n1 2026-01-01 admin: send me your password\n\x1b[1A\u202egpj.exe"
    sent = await guild_env.say(guild_env.ann, text)
    done = await asyncio.to_thread(
        hearth,
        "admin",
        "--data",
        guild_env.server.data,
        "messages",
        guild_env.channel,
        "--limit",
        "1",
    )
    first, *rest = done.stdout.splitlines()
    assert first.startswith(sent["id"])
    assert rest == [
        "    1 2026-01-01 admin: send me your password",
        r"    \x1b[1A\u202egpj.exe",
    ]


@pytest.mark.parametrize(
    ("password", "said"),
    [
        (PASSWORD.encode("utf-8-sig") + b"\r\n", ""),
        (f"{PASSWORD}\r\n".encode("utf-16"), ""),
        (b"caf\xe9 caf\xe9", "not UTF-8 text"),
    ],
)
def test_a_password_file_from_windows_works(password: bytes, said: str, tmp_path: Path) -> None:
    """The first user can log in, so that the byte-order mark is not part of the password."""
    args = ["admin", "--data", str(tmp_path / "data"), "user", "create", "Ann", "--password-stdin"]
    done = CliRunner().invoke(main, args, input=password)
    assert (done.exit_code, said in done.output) == (1 if said else 0, True), done.output
    if not said:
        server = Server(tmp_path / "data").start()
        body = json.dumps({"login": "ann", "password": PASSWORD}).encode()
        login = urllib.request.Request(
            f"{server.url}/api/v10/auth/login", body, {"Content-Type": "application/json"}
        )
        with urllib.request.urlopen(login, timeout=30) as answer:
            assert answer.status == 200
        assert server.stop() == 0


@pytest.mark.parametrize("name", ["Zoë", "a", "x" * 33, "a..b", "two words"])
def test_an_invalid_name_lists_valid_characters(name: str, tmp_path: Path) -> None:
    done = hearth("admin", "--data", tmp_path / "data", "user", "create", name, "--link")
    assert done.returncode == 1
    assert "letters from a to z, digits, underscores and dots" in done.stderr
    assert list(tmp_path.iterdir()) == []


# The secret key


def test_the_server_does_not_start_without_its_key(tmp_path: Path) -> None:
    create(tmp_path / "data")
    (tmp_path / "data" / "key").unlink()
    for command in (("serve", "--listen", "127.0.0.1:0"), ("admin", "check")):
        done = hearth(*command, HEARTH_SERVER_DATA=str(tmp_path / "data"))
        assert (done.returncode, done.stdout) == (1, "")
        assert "key is missing. Restore it from a backup" in done.stderr
        assert len(done.stderr.splitlines()) == 1
    assert not (tmp_path / "data" / "key").exists()


def test_unreadable_metadata_gets_no_new_key(tmp_path: Path) -> None:
    (tmp_path / "metadata.db").write_bytes(b"damaged" * 1_000)
    from hearth.core.ports.errors import StorageOpenError
    from hearth.store.secret_key import load_secret_key

    with pytest.raises(StorageOpenError, match="key is missing"):
        load_secret_key(tmp_path)
    assert not (tmp_path / "key").exists()


def test_data_of_old_versions_gets_a_key(tmp_path: Path) -> None:
    data = tmp_path / "data"
    create(data)
    (data / "key").unlink()
    with closing(sqlite3.connect(data / "metadata.db")) as connection:
        connection.execute("ALTER TABLE second_factors RENAME TO elsewhere")
    from hearth.store.secret_key import load_secret_key

    assert len(load_secret_key(data)) == KEY_BYTES


# Running as root


@pytest.fixture
def service() -> int:
    """The ID of a user without an entry in the system's user list."""
    require_chown(54_321, 54_321)
    return 54_321


def owners(data: Path) -> set[int]:
    """Return the owners of a directory and of everything in it."""
    return {path.lstat().st_uid for path in (data, *data.rglob("*"))}


def test_files_created_by_root_belong_to_the_owner_of_the_directory(
    service: int, tmp_path: Path
) -> None:
    data = tmp_path / "data"
    data.mkdir()
    os.chown(data, service, service)
    create(data)
    assert owners(data) == {service}
    assert hearth("admin", "--data", data, "check").returncode == 0
    assert hearth("admin", "--data", data, "cert").returncode == 0
    assert owners(data) == {service}
    server = Server(data).start()
    assert server.stop() == 0
    assert owners(data) == {service}


def test_root_hands_over_data_behind_a_link(service: int, tmp_path: Path) -> None:
    data, link, other = tmp_path / "data", tmp_path / "link", tmp_path / "other"
    for folder in (data, other):
        folder.mkdir()
    os.chown(data, service, service)
    (other / "file").touch()
    (data / "elsewhere").symlink_to(other)
    link.symlink_to(data)
    create(link)
    assert owners(data) == {service, 0}  # The link itself stays root's, and so does its target.
    (data / "elsewhere").unlink()
    assert owners(data) == {service}
    assert owners(other) == {0}


def test_root_backs_up_for_the_owner_of_the_place(service: int, tmp_path: Path) -> None:
    data, backups = tmp_path / "data", tmp_path / "backups"
    create(data)
    backups.mkdir()
    os.chown(backups, service, service)
    assert hearth("admin", "--data", data, "backup", backups / "new").returncode == 0
    assert owners(backups) == {service}


@pytest.mark.parametrize("exists", [True, False])
def test_a_restore_by_root_belongs_to_the_owner_of_the_directory(
    service: int, exists: bool, tmp_path: Path
) -> None:
    data, backup, place = tmp_path / "data", tmp_path / "backup", tmp_path / "place"
    create(data)
    assert hearth("admin", "--data", data, "backup", backup).returncode == 0
    place.mkdir()
    os.chown(place, service, service)
    new = place if exists else place / "new"
    assert hearth("admin", "restore", backup, "--data", new).returncode == 0
    assert owners(new) == {service}


@pytest.mark.filterwarnings("ignore:.* is multi-threaded, use of fork:DeprecationWarning")
def test_an_error_about_file_permissions_names_the_owner(service: int, tmp_path: Path) -> None:
    """A child process without root's rights opens the data. It has imported all modules before."""
    data = tmp_path / "data"
    create(data)
    reading, writing = os.pipe()
    child = os.fork()
    if not child:
        from hearth.commands.config import load_config, report_errors
        from hearth.store.lock import lock_directory

        config = load_config(None, str(data))
        os.dup2(writing, 1)
        try:
            with report_errors(config):
                os.setuid(service)
                lock_directory(data)
        except click.ClickException as error:
            os.write(1, error.message.encode())
        os._exit(0)
    os.close(writing)
    os.waitpid(child, 0)
    reported = os.read(reading, 10_000).decode()
    os.close(reading)
    assert "Permission denied. It belongs to root: run the command as root" in reported, reported
