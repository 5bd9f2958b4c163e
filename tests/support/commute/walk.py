"""The steps of the commute walk, and the promises that it checks."""

import asyncio
import random
from collections.abc import Awaitable, Callable, Sequence

from playwright.async_api import FilePayload, expect

from tests.support.commute.phone import TIMEOUT_S
from tests.support.commute.rig import Trip
from tests.support.e2e.browser import navigate
from tests.support.harness import poll_until
from tests.support.link.bad_link import CELLULAR, PERFECT, WEAK_SIGNAL
from tests.support.page_walk.comparison import differences

FILE_BYTES = 300_000
MAX_PAUSE_S = 1.0
MAX_DMS = 3
"""Notifications of more conversations would be merged into a summary."""


async def eventually(check: Callable[[], Awaitable[object]], failure: str) -> None:
    """Wait for an outcome."""
    try:
        await asyncio.wait_for(poll_until(check), TIMEOUT_S)
    except TimeoutError:
        raise AssertionError(failure) from None


class Walk:
    """Each leg takes every kind of step, in an order that the seed chooses."""

    def __init__(self, trip: Trip, seed: int) -> None:
        self._trip = trip
        self._phone = trip.phone
        self._link = trip.link
        self._random = random.Random(seed)
        self._count = 0
        self._sent: dict[str, list[bytes]] = {}
        """The rider's texts, with the contents of their files."""
        self._dms: list[int] = []

    async def take_leg(self) -> None:
        """Take the steps, and check the read marks after each."""
        steps = [self._write, self._write, self._upload, self._receive_post, self._receive_post]
        steps += [self._receive_dm, self._receive_dm]
        steps += [self._regain_signal, self._enter_tunnel, self._lose_responses, self._reset]
        steps += [self._change_network, self._change_network_unnoticed]
        steps += [self._phone.hide, self._phone.freeze, self._phone.close]
        self._random.shuffle(steps)
        self._link.shape(CELLULAR)
        for step in steps:
            self._count += 1
            print(f"step {self._count}: {step.__name__.strip('_')} while {self._phone.state}")  # noqa: T201
            await step()
            await asyncio.sleep(self._random.uniform(0, MAX_PAUSE_S))
            await eventually(self._only_seen_is_read, "an unseen message is marked as read")

    async def arrive(self) -> None:
        """Give the phone a good link, without telling it, and check what the trip has left."""
        self._link.shape(PERFECT)
        await self._wake()
        for text in self._sent:
            await eventually(lambda text=text: self._trip.copies(text), f"{text!r} was lost")
        page = self._phone.page
        await expect(page.locator("[data-pending]")).to_have_count(0, timeout=TIMEOUT_S * 1000)
        await eventually(self._only_seen_is_read, "an unseen message is marked as read")

        await navigate(page, f"/channels/@me/{self._dms[0]}")
        await page.locator("[data-text]:visible", has_text="private").wait_for()
        await navigate(page, self._trip.path)
        fresh = await self._phone.open_tab(page.url)
        await fresh.connected()
        diff = await differences(page, fresh.page)
        assert not diff, diff

        for text, contents in self._sent.items():
            copies = await self._trip.copies(text)
            assert len(copies) == 1, f"{text!r} was posted {len(copies)} times"
            stored = [await self._download(file["url"]) for file in copies[0]["attachments"]]
            assert stored == contents, f"the file of {text!r} is missing or damaged"
        assert self._phone.errors == []

    async def _download(self, url: str) -> bytes:
        session = self._trip.rider.session
        assert session is not None
        async with session.get(self._trip.rig.server.url + url[url.index("/cdn/") :]) as response:
            return await response.read()

    async def _only_seen_is_read(self) -> bool:
        rider = self._trip.rider
        for channel in (self._trip.channel, *self._dms):
            state = (await rider.get(f"/channels/{channel}/unread-state")).body
            for message in await self._trip.messages(channel):
                is_read = int(message["id"]) <= int(state["last_read_id"])
                is_incoming = message["author"]["id"] != str(rider.id) and message["type"] == 0
                if is_read and is_incoming and message["content"] not in self._phone.seen:
                    return False
        return True

    async def _wake(self) -> None:
        was_closed = self._phone.state == "closed"
        await self._phone.wake()
        # On a busy machine, the app may have been closed before it had saved its offline copy.
        if was_closed and self._link.down.is_silent:
            await self._regain_signal()

    async def _write(self, files: Sequence[FilePayload] = ()) -> None:
        text = f"sent at step {self._count}."
        await self._wake()
        await self._phone.compose(text, files)
        await self._phone.send()
        self._sent[text] = [file["buffer"] for file in files]

    async def _upload(self) -> None:
        name = f"map{self._count}.bin"
        data = self._random.randbytes(FILE_BYTES)
        await self._write([{"name": name, "mimeType": "application/octet-stream", "buffer": data}])

    async def _receive_post(self) -> None:
        text = f"posted at step {self._count}."
        await self._trip.post(self._trip.friend, self._trip.channel, text)

    async def _receive_dm(self) -> None:
        """The rider must learn of it while the phone and the link stay as they are."""
        if len(self._dms) == MAX_DMS:
            return
        text = f"private at step {self._count}."
        sender = self._trip.add_member(f"sender{self._count}")
        self._dms.append(await self._trip.open_dm(sender))
        await self._trip.post(sender, self._dms[-1], text)

        async def is_told() -> bool:
            if any(text in push["body"] for push in self._trip.pushes()):
                return True
            if self._phone.state != "visible":
                return False
            # The title has the number of the badge, and the rider reads no DM on the way.
            return f"({len(self._dms)})" in await self._phone.page.title()

        await eventually(is_told, f"{text!r} was neither shown nor pushed")

    async def _regain_signal(self) -> None:
        self._link.shape(self._random.choice([CELLULAR, WEAK_SIGNAL]))

    async def _enter_tunnel(self) -> None:
        self._link.silence()

    async def _lose_responses(self) -> None:
        self._link.down.is_silent = True

    async def _reset(self) -> None:
        self._link.reset()

    async def _change_network_unnoticed(self) -> None:
        self._link.change_address()
        await self._regain_signal()

    async def _change_network(self) -> None:
        await self._change_network_unnoticed()
        await self._phone.report_new_network()
