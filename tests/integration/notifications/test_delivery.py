"""Notifications of a real server: from a message to the push service, also over a crash."""

import os
import signal
from pathlib import Path

from tests.support.fakes.push_service import PushService, SubscriptionKeys, serve_app
from tests.support.harness import Server, is_running, poll_until, wait_until


async def test_a_crash_loses_no_notification(tmp_path: Path) -> None:
    service, browser = PushService(), SubscriptionKeys()
    async with serve_app(service.app, 0) as service.url:
        host = service.url.removeprefix("http://")
        server = Server(tmp_path / "data", HEARTH_OUTSIDE_ALLOWED_HOSTS=host).start()
        ann, bob = server.create_user("ann"), server.create_user("bob")
        guild, _ = server.guild("Den", "ann")
        server.join(guild, "bob")
        device = {"provider": "web_push", "keys": browser.keys, "token": service.subscribe()}
        assert (await bob.post("/users/@me/devices", device)).status == 204
        opened = await ann.post("/users/@me/channels", {"recipient_id": bob.id})
        messages = f"/channels/{opened.body['id']}/messages"

        async def pushed() -> str:
            _, _, body = await service.posted.get()
            return browser.read(body)["notification"]["body"]

        assert (await ann.post(messages, {"content": "one"})).status == 200
        assert await pushed() == "one"
        assert (await ann.post(messages, {"content": "two"})).status == 200
        (sending,) = push_process(server)
        server.kill()
        await wait_until(lambda: not is_running(sending))
        server.start()
        # The last notification before the crash may come again.
        while not (text := await pushed()).startswith("two"):
            assert text == "one"

        async def explained() -> bool:
            """The server hears a moment after the push service that a notification was sent."""
            result = (await bob.get("/users/@me/notification-decisions")).body
            return {item["rule"] for item in result} == {"dm"}

        await poll_until(explained)
        for client in (ann, bob):
            await client.close()
        assert server.stop() == 0
        assert " error " not in server.log.read_text()


def push_process(server: Server) -> list[int]:
    """Return the process that sends notifications, or nothing."""
    assert server.process is not None
    own = server.process.pid
    found = [int(item) for item in Path(f"/proc/{own}/task/{own}/children").read_text().split()]
    return [
        item for item in found if b"sender_process" in Path(f"/proc/{item}/cmdline").read_bytes()
    ]


async def test_notifications_survive_the_end_of_their_process(tmp_path: Path) -> None:
    service, browser = PushService(), SubscriptionKeys()
    async with serve_app(service.app, 0) as service.url:
        host = service.url.removeprefix("http://")
        server = Server(tmp_path / "data", HEARTH_OUTSIDE_ALLOWED_HOSTS=host).start()
        ann, bob = server.create_user("ann"), server.create_user("bob")
        guild, _ = server.guild("Den", "ann")
        server.join(guild, "bob")
        address = service.subscribe()
        device = {"provider": "web_push", "keys": browser.keys, "token": address}
        assert (await bob.post("/users/@me/devices", device)).status == 204
        opened = await ann.post("/users/@me/channels", {"recipient_id": bob.id})
        messages = f"/channels/{opened.body['id']}/messages"
        assert push_process(server) == []
        service.silent.add(address.rpartition("/")[2])
        assert (await ann.post(messages, {"content": "one"})).status == 200
        await service.held.wait()
        (pid,) = push_process(server)
        assert os.getpriority(os.PRIO_PROCESS, pid) > os.getpriority(os.PRIO_PROCESS, 0)
        service.silent.clear()
        os.kill(pid, signal.SIGKILL)
        _, _, body = await service.posted.get()
        assert browser.read(body)["notification"]["body"] == "one"
        (again,) = push_process(server)
        for client in (ann, bob):
            await client.close()
        assert server.stop() == 0
        await wait_until(lambda: not is_running(again))
