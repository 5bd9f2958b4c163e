"""A newcomer's journey from the setup link to a call, without the other tests' shortcuts.

Only the certificate authority, DNS and the audio devices are stand-ins.
"""

import asyncio
import re
import sqlite3
from collections.abc import AsyncGenerator, Iterator
from contextlib import asynccontextmanager, closing
from pathlib import Path
from typing import Any

import pytest
from argon2 import PasswordHasher
from playwright.async_api import Browser, FilePayload, Response, expect

from hearth.core.operations import DEFAULT_RATE
from tests.support.e2e.browser import CHROMIUM_ARGS, SKIP_CONSENT_ARGS, WebUser, visitor
from tests.support.e2e.calls import KEEP_TONES, WAIT_S
from tests.support.e2e.messages import button
from tests.support.e2e.offline import READY
from tests.support.e2e.phone import PHONE, open_tab
from tests.support.e2e.setup_page import DOMAIN, browser_with_ca, choose_domain, create_community
from tests.support.e2e.sound import audio_args, expect_sound
from tests.support.harness import PASSWORD
from tests.support.samples.photos import noisy_photo
from tests.support.services.pebble import Pebble, run_pebble
from tests.support.setup_server import SetupServer

COMMUNITY = "Clay & Fire"
OWNER_HZ = 400
FRIEND_HZ = 720


@pytest.fixture
def pebble(tmp_path: Path) -> Iterator[Pebble]:
    with run_pebble(tmp_path / "pebble") as running:
        yield running


@pytest.fixture
def server(tmp_path: Path, pebble: Pebble) -> Iterator[SetupServer]:
    """A server at its first start, with the default rate limits and password hashing."""
    created = SetupServer(tmp_path / "data", pebble)
    del created.env["HEARTH_LIMITS_SCALE"]
    # A prefix makes it a new process. A fork would inherit the tests' fast hashing.
    created.prefix = ("env",)
    yield created.start()
    assert created.stop() == 0
    assert "Traceback" not in created.log.read_text()


@asynccontextmanager
async def device(
    browser: Browser, pebble: Pebble, home: Path, hertz: int, **options: Any
) -> AsyncGenerator[WebUser]:
    """Yield a user with their own browser and voice, who must meet no error and no rate limit."""
    args = [arg for arg in CHROMIUM_ARGS if arg not in SKIP_CONSENT_ARGS]
    args += audio_args(home.with_suffix(".wav"), hertz)
    options["reduced_motion"] = "no-preference"
    async with browser_with_ca(browser, pebble.root, home, args, without=["--mute-audio"]) as own:
        user = await visitor(own, service_workers="allow", permissions=["microphone"], **options)
        await user.page.add_init_script(KEEP_TONES)

        def note_failure(response: Response) -> None:
            if response.status >= 400:
                user.faults.append(f"{response.status} from {response.url}")

        # Unlike the page, the context also reports the service worker's requests.
        user.page.context.on("response", note_failure)
        yield user
        assert user.faults == []


@pytest.mark.timeout(600)
async def test_a_new_server_carries_a_friends_photo_and_a_call(
    server: SetupServer, browser: Browser, pebble: Pebble, tmp_path: Path
) -> None:
    async with (
        device(browser, pebble, tmp_path / "laptop", OWNER_HZ) as owner,
        device(browser, pebble, tmp_path / "phone", FRIEND_HZ, **PHONE) as friend,
    ):
        await owner.page.goto(server.link)
        await choose_domain(owner)
        await owner.log_in("olga")
        invite = await create_community(owner, COMMUNITY)
        await sign_up(friend, invite)
        check_password_hashes(server)
        await check_rate_limit(friend, invite)

        await chat(owner, friend)
        await share_a_photo(owner, friend)
        for user in (owner, friend):
            await return_through_the_service_worker(user)
        await call(owner, friend)


async def sign_up(friend: WebUser, invite: str) -> None:
    page = friend.page
    await page.goto(invite)
    await expect(page.get_by_role("heading", name=f"Join {COMMUNITY}")).to_be_visible()
    await page.get_by_label("Username", exact=True).fill("gus")
    await page.get_by_label("Password", exact=True).fill(PASSWORD)
    await button(page, "Create account and join").tap()
    await friend.connected()


def check_password_hashes(server: SetupServer) -> None:
    with closing(sqlite3.connect(server.data / "metadata.db")) as database:
        rows = database.execute("SELECT password_hash FROM credentials").fetchall()
    assert [PasswordHasher().check_needs_rehash(stored) for (stored,) in rows] == [False, False]


async def check_rate_limit(user: WebUser, invite: str) -> None:
    """The client's own requests opt out of the rate limit headers, so this makes another one."""
    path = f"/api/v10/invites/{invite.rpartition('/')[2]}"
    script = "async (path) => (await fetch(path)).headers.get('X-RateLimit-Limit')"
    assert await user.page.evaluate(script, path) == str(DEFAULT_RATE.limit)


async def chat(owner: WebUser, friend: WebUser) -> None:
    """The friend loses reception right after signing up, while the client is still downloading."""
    await owner.say("Welcome!")
    await friend.expect_messages(["Welcome!"])

    page = friend.page
    await page.context.set_offline(True)
    await page.locator("[data-composer]").fill("Hello from the train")
    await button(page, "Send").tap()
    await expect(page.locator("[data-pending]")).to_have_count(1)
    await page.context.set_offline(False)
    for user in (owner, friend):
        await user.expect_messages(["Welcome!", "Hello from the train"])


async def share_a_photo(owner: WebUser, friend: WebUser) -> None:
    page = friend.page
    photo = FilePayload(name="kiln.jpg", mimeType="image/jpeg", buffer=noisy_photo())
    async with page.expect_file_chooser() as chooser:
        await button(page, "Add a photo").tap()
        await page.get_by_role("menuitem", name="Photo library").tap()
    await (await chooser.value).set_files(photo)
    await button(page, "Edit kiln.jpg").tap()
    await page.get_by_role("textbox", name="Description of kiln.jpg").fill("My kiln")
    await button(page, "Send").tap()
    for user in (owner, friend):
        image = user.page.get_by_role("article").get_by_role("img", name="My kiln")
        await expect(image).not_to_have_js_property("naturalWidth", 0)


async def return_through_the_service_worker(user: WebUser) -> None:
    """Chromium installs a service worker only if it accepts the site's certificate."""
    page = user.page
    assert page.url.startswith(f"https://{DOMAIN}")
    await asyncio.wait_for(page.evaluate(READY), 2 * WAIT_S)
    response = await page.reload()
    assert response is not None
    assert response.from_service_worker
    await user.connected()
    await expect(page.get_by_role("img", name="My kiln")).to_be_visible()
    assert await page.evaluate("matchMedia('(prefers-reduced-motion: no-preference)').matches")


async def call(owner: WebUser, friend: WebUser) -> None:
    room = re.compile("^Living room, voice")
    await owner.page.get_by_role("link", name=room).click()
    await open_tab(friend.page, "Communities")
    for name in ("photos", "plans"):
        await expect(friend.page.get_by_role("link", name=name)).to_be_visible()
    await friend.page.get_by_role("link", name=room).tap()
    await button(friend.page, "Join voice").tap()
    for user in (owner, friend):
        await expect(user.page.get_by_role("button", name="Disconnect").first).to_be_attached()
    await expect_sound(owner.page, FRIEND_HZ)
    await expect_sound(friend.page, OWNER_HZ)
