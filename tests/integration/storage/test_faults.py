"""Full disks, wrong clocks, and errors at the start: clear errors, and no partial changes."""

import asyncio
import contextlib
import json
import os
from pathlib import Path
from typing import Any

import msgspec
import pytest

from hearth.config import Config, LimitsConfig, ServerConfig
from hearth.core.ids import EPOCH_MS, SnowflakeGenerator, created_ms
from hearth.core.messages.models import MessageCreateForm
from hearth.core.operations import OPERATIONS, OPERATOR, Principal
from hearth.runtime.dispatch import dispatch_operation
from hearth.runtime.maintenance import check_stores
from hearth.server.bootstrap import open_runtime
from tests.support.cli import hearth as command
from tests.support.harness import Server
from tests.support.requirements import probe

pytestmark = pytest.mark.usefixtures("clean_log")


# The disk


class SmallDisk(Server):
    """A server with its data on a separate disk of a few MiB."""

    def start(self) -> "SmallDisk":
        """Mount the disk where only the server sees it."""
        disk = self.data.parent
        self.prefix = ("unshare", "-r", "-m", "sh", "-c", MOUNT, str(disk))
        super().start()
        assert self.process is not None
        self.data = Path(f"/proc/{self.process.pid}/root{self.data}")
        return self

    def fill(self, leave_bytes: int) -> None:
        """Fill the disk except for this many bytes."""
        path = self.data.parent / "filler"
        room = os.statvfs(self.data.parent)
        left = max(0, room.f_bavail * room.f_frsize - leave_bytes)
        # The server can use some of the space meanwhile.
        with path.open("ab", buffering=0) as filler, contextlib.suppress(OSError):
            while left:
                left -= filler.write(bytes(left))

    def free(self) -> None:
        """Free the space again."""
        (self.data.parent / "filler").unlink()


MOUNT = 'mount -t tmpfs -o size=24m tmpfs "$0" && exec "$@"'


@pytest.fixture
def may_mount(tmp_path: Path) -> None:
    """Skip the test if the process cannot mount a disk."""
    args = ["unshare", "-r", "-m", "sh", "-c", MOUNT, str(tmp_path), "true"]
    probe("mounts in a user namespace", *args)


class MessageWriter:
    """A user who sends messages, with all confirmed ones."""

    def __init__(self, server: Server) -> None:
        self.ann = server.create_user("ann")
        self.guild, self.channel = server.guild("Den", "ann")
        self.path = f"/channels/{self.channel}/messages"
        self.acked: dict[int, str] = {}
        self.nonce = 0
        self.reason = ""
        """Error code of the last rejected message."""

    async def say(self, content: str = "x" * 2000) -> int:
        """Send a message with a new nonce, and return the status."""
        self.nonce += 1
        body = {"content": content, "nonce": self.nonce, "enforce_nonce": True}
        response = await self.ann.post(self.path, body)
        if response.status == 200:
            self.acked[int(response.body["id"])] = content
        else:
            assert (response.status, response.code) == (503, 130000), response.body
            self.reason = response.body["reason"]
        return response.status

    async def say_until_refused(self, content: str = "x" * 2000, most: int = 20_000) -> None:
        """Send messages until the disk is full."""
        for _ in range(most):
            if await self.say(content) == 503:
                return
        raise AssertionError(f"{most} messages fit")

    async def shown(self) -> dict[int, str]:
        """Return the whole history."""
        found: dict[int, str] = {}
        after = 0
        while page := (await self.ann.get(f"{self.path}?limit=100&after={after}")).body:
            found.update((int(one["id"]), one["content"]) for one in page)
            after = max(found)
        return found

    async def delete_first(self) -> int:
        """Delete the oldest message, and return the status."""
        first = min(self.acked)
        response = await self.ann.delete(f"{self.path}/{first}")
        if response.status == 204:
            del self.acked[first]
        return response.status


@pytest.mark.usefixtures("may_mount")
async def test_full_disk(tmp_path: Path) -> None:
    """Without any free space the server answers 503, still reads, and writes nothing partially. It
    recovers with free space.
    """
    (tmp_path / "disk").mkdir()
    server = SmallDisk(tmp_path / "disk" / "data", HEARTH_STORAGE_RESERVE_BYTES="0")
    server.log = tmp_path / "log"
    server.start()
    writer = MessageWriter(server)
    try:
        gateway = await writer.ann.connect()
        for _ in range(5):
            assert await writer.say() == 200
        server.fill(0)
        await writer.say_until_refused()
        assert writer.reason == "disk full"
        assert await writer.shown() == writer.acked
        names = {"general"}
        for number in range(50):
            response = await writer.ann.patch(f"/channels/{writer.channel}", {"name": f"n{number}"})
            if response.status == 503:
                assert response.code == 130000
                break
            names = {response.body["name"]}
        else:
            raise AssertionError("metadata was written on a full disk")
        assert {(await writer.ann.get(f"/channels/{writer.channel}")).body["name"]} == names
        assert (await writer.ann.get("/users/@me")).status == 200
        assert server.admin_call("check_storage")["faults"] == []
        server.free()
        assert await writer.say() == 200
        assert await writer.delete_first() == 204
        assert (await writer.ann.patch(f"/channels/{writer.channel}", {"name": "n"})).status == 200
        assert await writer.shown() == writer.acked
        # Rejected messages sent no events.
        while (await gateway.event("CHANNEL_UPDATE"))["name"] != "n":
            pass
        received = {int(d["id"]) for _, t, d in gateway.dispatches if t == "MESSAGE_CREATE"}
        assert received >= writer.acked.keys()
        assert len(received - writer.acked.keys()) == 1  # the deleted message
        assert server.admin_call("check_storage")["faults"] == []
        server.fill(0)
        await writer.say_until_refused()
    finally:
        await writer.ann.close()
        assert server.stop() == 0
    log = server.log.read_text()
    assert "sessions were not saved" in log
    assert "Traceback" not in log


@pytest.mark.usefixtures("may_mount")
async def test_nearly_full_disk(tmp_path: Path) -> None:
    """Deleting messages frees space, and then the server accepts messages again."""
    (tmp_path / "disk").mkdir()
    server = SmallDisk(tmp_path / "disk" / "data", HEARTH_STORAGE_RESERVE_BYTES=str(12 << 20))
    server.log = tmp_path / "log"
    server.start()
    writer = MessageWriter(server)
    try:
        for _ in range(5):
            assert await writer.say() == 200
        server.fill(10 << 20)
        # Use little space, because the server checks only now and then, and all messages must fit.
        await writer.say_until_refused("x")
        assert await writer.shown() == writer.acked
        last = max(writer.acked)
        edit = await writer.ann.patch(f"{writer.path}/{last}", {"content": "edited"})
        assert (edit.status, edit.code) == (503, 130000)
        assert await writer.delete_first() == 204
        server.free()
        for _ in range(100):
            if await writer.say() == 200:
                break
            await asyncio.sleep(0.1)  # wait as a client does after status 503
        else:
            raise AssertionError("the server did not see that there is room again")
        assert await writer.shown() == writer.acked
        assert server.admin_call("check_storage")["faults"] == []
    finally:
        await writer.ann.close()
        assert server.stop() == 0
    log = server.log.read_text()
    assert "warning hearth.store.messages.writer: disk reserve reached" in log
    assert "warning hearth.store.messages.writer: disk reserve free again" in log
    assert "Traceback" not in log


async def test_a_full_message_log_rejects_messages(tmp_path: Path) -> None:
    """The size limit of the log also gives status 503. Deleting frees space, and the log is intact
    after a restart.
    """
    server = Server(tmp_path / "data", HEARTH_STORAGE_MAP_SIZE_BYTES=str(1 << 20)).start()
    writer = MessageWriter(server)
    try:
        await writer.say_until_refused()
        assert await writer.shown() == writer.acked
        assert writer.reason == "map_size_bytes reached"
        for _ in range(20):
            assert await writer.delete_first() == 204
        assert await writer.say("room again") == 200
        assert await writer.shown() == writer.acked
        await asyncio.to_thread(server.kill)
        await asyncio.to_thread(server.start)
        assert await writer.shown() == writer.acked
        assert server.admin_call("check_storage")["faults"] == []
    finally:
        await writer.ann.close()
        assert server.stop() == 0
    assert "Traceback" not in server.log.read_text()


# The clock


def test_message_ids_always_increase() -> None:
    now = 1_800_000_000_000
    ids = SnowflakeGenerator(0)
    walls = [now, now, now - 3_600_000, now - 1, now, now + 1, now - 86_400_000, EPOCH_MS - 5]
    created = [ids.generate(wall) for wall in walls for _ in range(5000)]
    assert created == sorted(set(created))
    assert SnowflakeGenerator(0, created[-1]).generate(now - 3_600_000) > created[-1]
    assert created_ms(created[0]) == now


class _Clock:
    """A test clock whose Unix time jumps back while `now` continues."""

    seconds = 0.0
    step = 0.0

    def now(self) -> float:
        """Return monotonic seconds."""
        return self.seconds

    def wall(self) -> float:
        """Return Unix time in seconds."""
        return 1_800_000_000.0 + self.seconds + self.step


async def test_messages_stay_in_order_if_the_clock_jumps_back(tmp_path: Path) -> None:
    """This holds for a running server and across a restart."""
    clock = _Clock()
    config = Config(server=ServerConfig(data=tmp_path / "data"), limits=LimitsConfig(scale=1000.0))
    reported: list[int] = []
    channel = 0
    who = Principal(kind="user", user_id=0)

    async def run(runtime: Any, name: str, as_who: Principal, body: Any, **params: int) -> Any:
        operation = OPERATIONS[name]
        form = body and msgspec.convert(body, operation.body)
        query = operation.query and operation.query()
        return (await dispatch_operation(runtime, operation, as_who, params, form, query)).value

    for step in (0.0, -3600.0, -86_400.0):
        async with open_runtime(config, clock=clock) as runtime:
            if not channel:
                created = await run(
                    runtime, "create_user", OPERATOR, {"username": "ann", "password": "x" * 8}
                )
                who = Principal(kind="user", user_id=int(created.id))
                guild = await run(
                    runtime, "create_guild", OPERATOR, {"name": "Den", "owner": "ann"}
                )
                channel = next(int(channel.id) for channel in guild.channels if channel.type == 0)
            for back in (0.0, -10.0, 5.0):
                clock.step = step + back
                clock.seconds += 1
                body = MessageCreateForm(
                    content="hello", nonce=str(clock.seconds), enforce_nonce=True
                )
                params = {"channel_id": channel}
                twice = [
                    await dispatch_operation(
                        runtime, OPERATIONS["create_message"], who, params, body
                    )
                    for _ in range(2)
                ]
                assert twice[0].value.id == twice[1].value.id
                reported.append(int(twice[0].value.id))
            page = msgspec.json.encode(
                await run(runtime, "list_messages", who, None, channel_id=channel)
            )
            assert [int(one["id"]) for one in json.loads(page)] == reported[::-1]
            assert await check_stores(runtime) == []
    assert reported == sorted(set(reported))


# Errors at the start


def _refused(*args: str | Path, **env: str) -> str:
    """Return the error message of `hearth serve`."""
    done = command("serve", *args, **env)
    assert done.returncode == 1, done
    assert done.stdout == ""
    lines = done.stderr.splitlines()
    assert len(lines) == 1, done.stderr
    assert lines[0].startswith("Error: ")
    assert lines[0].endswith((".", "?"))
    return lines[0]


def test_a_port_in_use_is_reported(server: Server, tmp_path: Path) -> None:
    address = f"127.0.0.1:{server.port}"
    error = _refused("--data", tmp_path / "other", "--listen", address)
    assert error == f"Error: {address}: Address already in use."


def test_a_foreign_address_is_reported(tmp_path: Path) -> None:
    error = _refused("--data", tmp_path / "data", "--listen", "192.0.2.1:0")
    assert error == "Error: 192.0.2.1:0: Cannot assign requested address."


def test_a_second_server_on_the_same_data_is_rejected(server: Server) -> None:
    error = _refused("--data", server.data, "--listen", "127.0.0.1:0")
    assert error == f"Error: Another Hearth is running on {server.data}."


def test_a_data_path_that_is_a_file_is_rejected(tmp_path: Path) -> None:
    (tmp_path / "file").write_text("")
    for path in (tmp_path / "file", tmp_path / "file" / "below"):
        error = _refused("--data", path, "--listen", "127.0.0.1:0")
        assert str(tmp_path / "file") in error


@pytest.mark.parametrize(
    ("text", "named"),
    [
        ("[server]\nlisten = 7\n", "listen"),
        ("[server]\nlissen = '127.0.0.1:0'\n", "lissen"),
        ("[sever]\n", "[sever]"),
        ("[limits]\nscale = 0\n", "scale"),
        ("[server\n", "TOML"),
        ("[storage]\nmap_size_bytes = 'big'\n", "map_size_bytes"),
    ],
)
def test_invalid_settings_are_rejected(tmp_path: Path, text: str, named: str) -> None:
    file = tmp_path / "hearth.toml"
    file.write_text(text)
    assert named in _refused("--config", file, "--data", tmp_path / "data")
    assert not (tmp_path / "data").exists()


def test_a_missing_settings_file_is_reported(tmp_path: Path) -> None:
    assert "there is no such file" in _refused("--config", tmp_path / "none.toml")
    assert "HEARTH_LIMITS_SCALE" in _refused(
        "--data", tmp_path / "data", HEARTH_LIMITS_SCALE="much"
    )
