"""The texts that each language has. Gaps such as `{server}` are filled by `str.format`."""

from typing import Any

from msgspec import Struct

PluralForms = tuple[str, str]
"""A text for one thing, and for several. `{count}` is their number."""


class AccountEmailTexts(Struct, frozen=True, gc=False, kw_only=True):
    """An email about an account: paragraphs, a button, and a last paragraph."""

    subject: str
    text: tuple[str, ...]
    button: str
    after: str = ""


class DigestEmailTexts(Struct, frozen=True, gc=False, kw_only=True):
    """The email about missed messages."""

    subject: str
    intro: str
    mentions: PluralForms
    direct: PluralForms
    both: str
    heading: str
    more: str
    open: str
    why: str
    often: str
    stop: str


class UnsubscribeTexts(Struct, frozen=True, gc=False, kw_only=True):
    """The page behind the link that ends emails about missed messages."""

    ask: str
    ask_text: str
    stop: str
    done: str
    done_text: str
    invalid: str
    invalid_text: str


class NotificationTexts(Struct, frozen=True, gc=False, kw_only=True):
    """Notifications. `hidden` has the titles that tell neither names nor text, by kind."""

    hidden: dict[str, str]
    messages: PluralForms
    and_more: str
    burst: PluralForms
    burst_body: str
    call: str
    unknown: str
    spoiler: str
    day: str
    time: str
    """The formats of a timestamp in a message, for `strftime`."""
    voice_message: str
    sticker: str
    images: PluralForms
    video: str
    file: str
    reminder: str
    reminder_lost: str
    event_soon: PluralForms
    event_started: str
    widget_online: str
    widget_join: str
    not_sent: str
    not_sent_text: str
    test: str
    test_text: str


class Translations(Struct, frozen=True, gc=False, kw_only=True):
    """All texts in one language. `language` is its tag for pages and emails."""

    language: str
    date: str
    """The form of a date with its time for `strftime`. The time zone is UTC."""
    reset: AccountEmailTexts
    confirm: AccountEmailTexts
    address_changed: AccountEmailTexts
    password_changed: AccountEmailTexts
    way_added: AccountEmailTexts
    operator_reset: AccountEmailTexts
    login: AccountEmailTexts
    alert: AccountEmailTexts
    device: str
    unknown_device: str
    login_facts: str
    login_facts_address: str
    digest: DigestEmailTexts
    unsubscribe: UnsubscribeTexts
    notifications: NotificationTexts
    raid_alert: str


def pluralize(forms: PluralForms, count: int, **values: Any) -> str:
    """Return the text for this number of things."""
    return forms[count != 1].format(count=count, **values)
