"""The texts that each language has. Gaps such as `{server}` are filled by `str.format`."""

from typing import Any

from msgspec import Struct

Forms = tuple[str, str]
"""A text for one thing, and for several. `{count}` is their number."""


class AccountMail(Struct, frozen=True, gc=False, kw_only=True):
    """A mail about an account: paragraphs, a button, and a last paragraph."""

    subject: str
    text: tuple[str, ...]
    button: str
    after: str = ""


class DigestMail(Struct, frozen=True, gc=False, kw_only=True):
    """The mail about missed messages."""

    subject: str
    intro: str
    mentions: Forms
    direct: Forms
    both: str
    heading: str
    more: str
    open: str
    why: str
    often: str
    stop: str


class UnsubscribePage(Struct, frozen=True, gc=False, kw_only=True):
    """The page behind the link that ends mails about missed messages."""

    ask: str
    ask_text: str
    stop: str
    done: str
    done_text: str
    invalid: str
    invalid_text: str


class Notices(Struct, frozen=True, gc=False, kw_only=True):
    """Notifications. `hidden` has the titles that tell neither names nor text, by kind."""

    hidden: dict[str, str]
    messages: Forms
    and_more: str
    burst: Forms
    burst_body: str
    call: str
    unknown: str
    spoiler: str
    day: str
    time: str
    """The formats of a timestamp in a message, for `strftime`."""
    voice_message: str
    sticker: str
    pictures: Forms
    video: str
    file: str
    reminder: str
    reminder_lost: str
    event_soon: Forms
    event_started: str
    widget_online: str
    widget_join: str
    not_sent: str
    not_sent_text: str
    test: str
    test_text: str


class Texts(Struct, frozen=True, gc=False, kw_only=True):
    """All texts in one language. `language` is its tag for pages and mails."""

    language: str
    date: str
    """The form of a date with its time for `strftime`. The time zone is UTC."""
    reset: AccountMail
    confirm: AccountMail
    address_changed: AccountMail
    password_changed: AccountMail
    way_added: AccountMail
    operator_reset: AccountMail
    login: AccountMail
    alert: AccountMail
    device: str
    unknown_device: str
    login_facts: str
    login_facts_address: str
    digest: DigestMail
    unsubscribe: UnsubscribePage
    notices: Notices
    raid_alert: str


def counted(forms: Forms, count: int, **gaps: Any) -> str:
    """Return the text for this number of things."""
    return forms[count != 1].format(count=count, **gaps)
