"""The strings that each language provides. `str.format` fills placeholders such as `{server}`."""

from typing import Any

from msgspec import Struct

from hearth.core.i18n.plurals import LANGUAGES


class Plural(Struct, frozen=True, gc=False):
    """A counted text's forms by CLDR category, with `{count}` as the placeholder."""

    forms: dict[str, str]
    language: str = "en"


class AccountEmailTexts(Struct, frozen=True, gc=False, kw_only=True):
    """An email about an account: paragraphs, a button, and a last paragraph."""

    subject: str
    text: tuple[str, ...]
    button: str
    after: str = ""


class AccessTexts(Struct, frozen=True, gc=False, kw_only=True):
    """The kinds of access that a recovery can end, as parts of a list."""

    sessions: str
    password: str
    username: str
    passkey: str
    identity: str
    email: str
    former_email: str
    second_factor: str
    recovery_key: str
    authorization: str
    bot: str
    application_url: str
    webhook: str
    webhook_url: str
    invite: str
    integration: str


class DigestEmailTexts(Struct, frozen=True, gc=False, kw_only=True):
    """The email about missed messages."""

    subject: str
    intro: str
    mentions: Plural
    direct: Plural
    both: str
    heading: str
    more: str
    open: str
    why: str
    often: str
    stop: str


class UnsubscribeTexts(Struct, frozen=True, gc=False, kw_only=True):
    """The digest unsubscribe page."""

    ask: str
    ask_text: str
    stop: str
    done: str
    done_text: str
    invalid: str
    invalid_text: str


class NotificationTexts(Struct, frozen=True, gc=False, kw_only=True):
    """Notification strings. `hidden` maps each kind to a title without names or message text."""

    hidden: dict[str, str]
    messages: Plural
    and_more: str
    burst: Plural
    burst_body: str
    call: str
    missed_call: str
    unknown: str
    spoiler: str
    day: str
    time: str
    """The formats of a timestamp in a message, for `strftime`."""
    age_restricted: str
    encrypted_message: str
    encryption_request: str
    voice_message: str
    sticker: str
    images: Plural
    video: str
    file: str
    reminder: str
    reminder_lost: str
    event_soon: Plural
    event_started: str
    event_canceled: str
    event_moved: str
    event_relocated: str
    event_date_canceled: str
    event_date_moved: str
    event_date_restored: str
    widget_online: str
    widget_join: str
    not_sent: str
    not_sent_text: str
    test: str
    test_text: str
    new_login: str
    new_access: str
    security_text: str
    bot_encryption: str
    bot_encryption_problems: dict[str, str]


class ArchiveTexts(Struct, frozen=True, gc=False, kw_only=True):
    """The public archive's pages. `user`, `role` and `channel` stand in for hidden mentions."""

    title: str
    join: str
    open: str
    feed: str
    newest_posts: str
    older_posts: str
    no_posts: str
    first_replies: str
    earlier_replies: str
    more_replies: str
    reply_to: str
    forwarded: str
    more_communities: str
    edited: str
    shared_page: str
    poll: str
    show_more: str
    show_less: str
    bot: str
    user: str
    role: str
    channel: str
    not_found: str
    not_public: str
    unavailable: str
    try_later: str
    hidden: Plural
    log_in: str
    replies: Plural
    all_tags: str
    search: str
    no_results: str
    more_results: str
    solved: str
    answer: str
    answered_in: str


class Translations(Struct, frozen=True, gc=False, kw_only=True):
    """All strings for one language. `language` is its tag for pages and emails."""

    language: str
    reset: AccountEmailTexts
    confirm: AccountEmailTexts
    address_changed: AccountEmailTexts
    address_replaced: AccountEmailTexts
    factor_added: AccountEmailTexts
    password_changed: AccountEmailTexts
    secured: AccountEmailTexts
    secured_take_back: AccountEmailTexts
    new_password_set: str
    access: AccessTexts
    way_added: AccountEmailTexts
    operator_reset: AccountEmailTexts
    login: AccountEmailTexts
    alert: AccountEmailTexts
    device: str
    unknown_device: str
    voice_room: str
    login_facts: str
    login_facts_address: str
    digest: DigestEmailTexts
    unsubscribe: UnsubscribeTexts
    notifications: NotificationTexts
    archive: ArchiveTexts
    privacy: str
    terms: str
    legal_notice: str
    invite_title: str
    invite_description: str
    retention_alert: str
    raid_alert: Plural
    greeting_label: str
    bridge_paused: str
    bridge_attention: str
    sync_held: str
    role_invites_alert: str
    repair_alert: str
    claim_code: str
    claim_link: str
    """The import bot's DMs. Their values must never be text that an attacker chooses freely."""
    export_readme: str


def pluralize(text: Plural, count: int, **values: Any) -> str:
    """Format the plural form for `count`."""
    return text.forms[LANGUAGES[text.language].select(count)].format(count=count, **values)
