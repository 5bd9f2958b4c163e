"""Email digests."""

from collections.abc import AsyncGenerator

import pytest
from msgspec.structs import replace

from hearth.actions.messages.consumers import unread
from hearth.actions.notifications.email_digests import DigestSender
from hearth.actions.users.email_addresses import prepare_email_change
from hearth.net.outbound.smtp import SmtpMailer, SmtpSettings
from hearth.runtime.runtime import Runtime
from tests.support.actions.app import ANN, BOB, CAT, TEXT, AppHarness
from tests.support.services.smtp import Mailbox, mailbox, text_of

MINUTE = 60


class DigestEnv:
    """The mail server, and the job that sends digests to ann, bob and cat."""

    def __init__(self, app: AppHarness, box: Mailbox) -> None:
        self.app = app
        self.box = box
        self.restart()

    def restart(self) -> None:
        """Give each leader a new sender."""
        self.senders = [DigestSender(leader) for leader in self.app.leaders]

    async def later(self, minutes: float) -> list[tuple[str, str]]:
        """Let time pass in steps of a minute. Return the recipient and text of each email."""
        await self.app.run_job(unread.step)
        for _ in range(int(minutes)):
            self.app.clock.seconds += MINUTE
            for sender in self.senders:
                await sender.scan_mentions()
                await sender.send_due()
        found = [(email["To"].partition("@")[0], text_of(email)) for email in self.box.letters]
        self.box.letters.clear()
        return found

    async def say(self, who: int, text: str, channel: int = TEXT) -> int:
        """Write a message."""
        self.app.clock.seconds += 1.1  # The rate limit of messages.
        sent = await self.app.call("create_message", who, {"content": text}, channel_id=channel)
        return int(sent["id"])


async def has_address(runtime: Runtime, user_id: int, name: str) -> None:
    """Give a user a confirmed address."""
    change = await prepare_email_change(runtime, user_id, f"{name}@mail.test")
    assert change is not None
    assert change.row is not None
    await runtime.write([replace(change.row, verified_at_ms=1)])


@pytest.fixture
async def post(app: AppHarness) -> AsyncGenerator[DigestEnv]:
    async with mailbox() as box:
        account = SmtpSettings(
            server="127.0.0.1", port=box.port, tls="none", sender="hearth@mail.test", name="Den"
        )
        for leader in app.leaders:
            leader.email.mailer = SmtpMailer(account, app.leader.clock.now)
        app.leader.settings.origin = "https://den.test"
        for user_id, name in ((ANN, "ann"), (BOB, "bob"), (CAT, "cat")):
            await has_address(app.leader, user_id, name)
        yield DigestEnv(app, box)
