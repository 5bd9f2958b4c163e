"""A mailbox, and accounts with a verified email address."""

from collections.abc import AsyncGenerator

import pytest

from hearth.actions.users.email_queue import send_due_emails
from hearth.net.outbound.smtp import SmtpMailer, SmtpSettings
from tests.support.actions.accounts import PASSWORD, call_with_token, register
from tests.support.actions.app import AppHarness
from tests.support.services.smtp import Mailbox, link_in, mailbox

ADDRESS = "dan@mail.test"


@pytest.fixture
async def box(app: AppHarness) -> AsyncGenerator[Mailbox]:
    """Run a mail server, and let both runtimes use it."""
    async with mailbox() as created:
        account = SmtpSettings(
            server="127.0.0.1", port=created.port, tls="none", sender="hearth@mail.test", name="Den"
        )
        for runtime in (*app.leaders, app.entry):
            runtime.email.mailer = SmtpMailer(account, runtime.clock.now)
        yield created


async def register_confirmed(
    app: AppHarness, box: Mailbox, name: str = "dan", address: str = ADDRESS
) -> str:
    """Register a user with a confirmed address, and return the token."""
    token = await register(app, name)
    await call_with_token(app, token, "update_my_user", {"email": address, "password": PASSWORD})
    await app.run_job(send_due_emails)
    link = link_in(await box.next("Confirm"))
    await call_with_token(app, None, "verify_email", {"token": link.partition("#verify=")[2]})
    return token
