"""Marked words go through every feature of a DM. If it is encrypted, the server sees none."""

import asyncio
import json
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from zipfile import ZipFile

import pytest
import pytest_asyncio
from playwright.async_api import Browser

from tests.support.age_command import decrypt_with_keyring
from tests.support.cli import hearth
from tests.support.e2e.browser import WITHOUT_PUSH, store_token_js
from tests.support.e2e.dm_walk import MARKS, TEXTS, ChromiumTab, DmWalk
from tests.support.e2e.e2ee import Member, give_keys, open_conversation
from tests.support.e2e.firefox import FIREFOX, Firefox
from tests.support.e2e.wiretap import Wiretap, contains
from tests.support.fakes.push_service import PushService, SubscriptionKeys, serve_app
from tests.support.fork_server import override_constants
from tests.support.harness import PASSWORD, Server, poll_until, wait_until
from tests.support.services.smtp import Mailbox, link_in, mailbox, text_of

pytestmark = pytest.mark.whole_browser

NOTICE_REPLY = "quokkanoticeword"
PROMPT_DIGESTS = {
    "hearth.actions.notifications.email_digests.POLL_INTERVAL_S": 0.5,
    "hearth.actions.notifications.email_digests.DIGEST_DELAY_MS": 0,
    "hearth.core.notifications.email.digests.DIGEST_DELAY_MS": 0,
    "hearth.core.notifications.email.digests.DIGEST_INTERVAL_MS": 0,
    "hearth.core.notifications.email.digests.DEBOUNCE_MS": 0,
}
HAS_NOTICE = "async () => (await (await navigator.serviceWorker.ready).getNotifications()).length"
# No program can click on a notification.
REPLY = """async (reply) => {
  const [notification] = await registration.getNotifications();
  const options = { notification, action: "reply", reply };
  const event = new NotificationEvent("notificationclick", options);
  await new Promise((done) => dispatchEvent(Object.assign(event, { waitUntil: done })));
}"""


@dataclass
class Scene:
    """ann writes through a wiretap. bob is away, so he gets pushes and emails."""

    server: Server
    tap: Wiretap
    pushes: PushService
    push_keys: SubscriptionKeys
    box: Mailbox
    ann: Member
    bob: Member
    dm: str
    group: str

    async def encrypt(self) -> None:
        await self.ann.encrypt(self.dm)
        await self.ann.encrypt(self.group)

    async def find_marks(self) -> dict[str, set[str]]:
        """Return the names of the marks in each place that the server can read."""
        await wait_until(lambda: self.box.letters and not self.pushes.posted.empty())
        done = await asyncio.to_thread(hearth, "backups", "run", "--data", self.server.data)
        assert done.returncode == 0, done.stderr
        posted = [self.pushes.posted.get_nowait() for _ in range(self.pushes.posted.qsize())]
        files = {path: path.read_bytes() for path in self.server.data.rglob("*") if path.is_file()}
        backup = self.server.data / "backups"
        places = {
            "requests": [self.tap.requests(), self.tap.frames()],
            "files": [data for path, data in files.items() if backup not in path.parents],
            "log": [self.server.log.read_bytes()],
            "backup": [data for path, data in files.items() if backup in path.parents],
            "pushes": [json.dumps(self.push_keys.read(body)).encode() for _, _, body in posted],
            "emails": [text_of(letter).encode() for letter in self.box.letters],
        }
        assert b'"op":2' in self.tap.frames()
        marks = MARKS | {"notice": NOTICE_REPLY, "key": self.ann.keys.dm_key}
        marks["identity"] = self.ann.keys.secret
        return {
            place: {name for name, mark in marks.items() if contains(b"".join(parts), mark)}
            for place, parts in places.items()
        }

    async def expect_no_leak(self) -> None:
        """Check that bob got every text, and the server none."""
        received = ""
        for channel in (self.dm, self.group):
            messages = (await self.bob.client.get(f"/channels/{channel}/messages")).body
            received += json.dumps([self.bob.read(one) for one in messages if "ciphertext" in one])
        assert [name for name in (*TEXTS, "photo", "file") if MARKS[name] not in received] == []
        assert {place: found for place, found in (await self.find_marks()).items() if found} == {}


@pytest_asyncio.fixture(loop_scope="session")
async def scene(tmp_path: Path) -> AsyncIterator[Scene]:
    async with AsyncExitStack() as stack:
        pushes, push_keys = PushService(), SubscriptionKeys()
        pushes.url = await stack.enter_async_context(serve_app(pushes.app, 0))
        box = await stack.enter_async_context(mailbox())
        server = Server(tmp_path / "data")
        server.env |= override_constants(PROMPT_DIGESTS) | {
            "HEARTH_OUTSIDE_ALLOWED_HOSTS": pushes.url.removeprefix("http://"),
            "HEARTH_MAIL_SERVER": "127.0.0.1",
            "HEARTH_MAIL_PORT": str(box.port),
            "HEARTH_MAIL_SENDER": "hearth@mail.test",
            "HEARTH_MAIL_TLS": "none",
        }
        stack.callback(server.start().stop)
        clients = {name: server.create_user(name, PASSWORD) for name in ("ann", "bob", "cat")}
        for client in clients.values():
            stack.push_async_callback(client.close)
        ann, bob, cat = await give_keys(clients.__getitem__, *clients)

        await bob.client.patch("/users/@me", {"email": "bob@mail.test", "password": PASSWORD})
        token = link_in(await box.next("Confirm")).partition("#verify=")[2]
        assert (await bob.client.post("/auth/verify", {"token": token})).status == 200
        dm, group = await open_conversation(ann, bob), await open_conversation(ann, bob, cat)
        device = {"provider": "web_push", "keys": push_keys.keys, "token": pushes.subscribe()}
        assert (await bob.client.post("/users/@me/devices", device)).status == 204
        box.letters.clear()
        tap = await stack.enter_async_context(Wiretap(server.port))
        yield Scene(server, tap, pushes, push_keys, box, ann, bob, dm, group)


async def _walk_in_chromium(scene: Scene, browser: Browser, folder: Path, is_plain: bool) -> None:
    options: dict[str, Any] = {"permissions": ["notifications"], "service_workers": "allow"}
    script = f"localStorage['hearth.alerts.on'] = 'true'; {WITHOUT_PUSH}"
    ann = await scene.ann.open(
        browser, scene.server, scene.dm, script, url=scene.tap.url, **options
    )
    tab = ChromiumTab(ann.page)
    await DmWalk(tab, scene.tap, folder).run(scene.bob.keys.user, scene.group)

    path = f"/channels/{scene.dm}/messages"
    if is_plain:
        await scene.bob.client.post(path, {"content": "Are you there?"})
    else:
        await scene.bob.send(scene.dm, "Are you there?")
    await tab.until(HAS_NOTICE)
    await ann.page.context.service_workers[-1].evaluate(REPLY, NOTICE_REPLY)

    async def has_reply() -> bool:
        newest = (await scene.bob.client.get(path)).body[0]
        return (newest if is_plain else scene.bob.read(newest))["content"] == NOTICE_REPLY

    await poll_until(has_reply)


async def test_the_server_sees_every_mark_of_a_plain_dm(
    scene: Scene, browser: Browser, tmp_path: Path
) -> None:
    await _walk_in_chromium(scene, browser, tmp_path, is_plain=True)
    found = await scene.find_marks()
    assert found["requests"] == {*MARKS, "notice"}
    for place in ("files", "backup"):
        assert found[place] >= {"send", "content", "voice", "notice"}, place
    # A push shows only the newest of the messages that arrive together.
    for place in ("pushes", "emails"):
        assert found[place] & {*TEXTS}, place


async def test_no_mark_leaves_chromium_and_age_opens_the_export(
    scene: Scene, browser: Browser, tmp_path: Path
) -> None:
    await scene.encrypt()
    await _walk_in_chromium(scene, browser, tmp_path, is_plain=False)
    await scene.expect_no_leak()

    export = tmp_path / "export"
    args = "admin", "--data", scene.server.data, "user", "export", "ann", tmp_path / "ann.zip"
    assert (await asyncio.to_thread(hearth, *args)).returncode == 0
    with ZipFile(tmp_path / "ann.zip") as archive:
        archive.extractall(export)
    texts = "".join(
        decrypt_with_keyring(message, export / "keyring.age", scene.ann.keys.dm_key)
        for message in export.glob("encrypted/*.age")
    )
    assert [name for name in TEXTS if MARKS[name] not in texts] == []


@pytest.mark.skipif(FIREFOX is None, reason="firefox-esr is not installed")
async def test_no_mark_leaves_firefox(scene: Scene, tmp_path: Path) -> None:
    """Firefox's notifications have no reply field."""
    await scene.encrypt()
    async with Firefox.start(tmp_path / "profile", ui__prefersReducedMotion=1) as firefox:
        script = f"{store_token_js(scene.ann.client.token)}; {scene.ann.script}"
        tab = await firefox.tab(f"() => {{ {script} }}")
        await tab.go(f"{scene.tap.url}/channels/@me/{scene.dm}")
        await DmWalk(tab, scene.tap, tmp_path).run(scene.bob.keys.user, scene.group)
    await scene.expect_no_leak()
