"""Schedules and renders digest emails about missed messages."""

from collections.abc import Mapping, Sequence
from datetime import UTC, datetime, time, timedelta
from typing import Final

from msgspec import Struct

from hearth.core.i18n.texts import Translations, pluralize
from hearth.core.notifications.email.ports import OutgoingEmail
from hearth.core.notifications.email.templates import (
    EmailBlock,
    EmailButton,
    EmailHeading,
    EmailQuote,
    render_email,
    truncate_line,
)
from hearth.core.notifications.formatting import ChannelLocation, MessageExcerpt
from hearth.core.notifications.models import NotificationPreferences, find_time_zone

DIGEST_DELAY_MS: Final = 15 * 60_000
"""How long a message must stay unread before it appears in a digest."""

DIGEST_INTERVAL_MS: Final = 3_600_000
"""Minimum time between digests for one user."""

DEBOUNCE_MS: Final = 2 * 60_000
"""Quiet time before sending, so that a conversation arrives in a single digest."""

MAX_DEBOUNCE_MS: Final = 10 * 60_000
"""Maximum time that a digest waits for a conversation to end."""

DAILY_SEND_TIME: Final = time(8)
"""When daily emails are sent, in the user's time zone."""

MAX_LISTED_MESSAGES: Final = 25
"""Messages that one email lists. The rest are counted."""


class DigestSection(Struct, frozen=True, kw_only=True):
    """The missed messages of one channel, oldest first."""

    location: ChannelLocation
    messages: Sequence[MessageExcerpt]


def digest_due_ms(
    oldest_ms: int, newest_ms: int, last_ms: int, preferences: NotificationPreferences
) -> int:
    """Return when a digest is due, in epoch milliseconds.

    `oldest_ms` and `newest_ms` are the times of the first and last missed message. `last_ms` is the
    time of the previous digest, or 0.
    """
    if preferences.mail == "daily":
        return _next_daily_send_ms(oldest_ms, preferences.time_zone)
    due = max(oldest_ms + DIGEST_DELAY_MS, last_ms + DIGEST_INTERVAL_MS)
    return max(due, min(newest_ms + DEBOUNCE_MS, due + MAX_DEBOUNCE_MS))


def _next_daily_send_ms(at_ms: int, time_zone: str) -> int:
    tz = find_time_zone(time_zone) or UTC
    local_time = datetime.fromtimestamp(at_ms / 1000, tz)
    morning = datetime.combine(local_time.date(), DAILY_SEND_TIME, tz)
    if morning <= local_time:
        morning = datetime.combine(local_time.date() + timedelta(days=1), DAILY_SEND_TIME, tz)
    return int(morning.timestamp()) * 1000


def render_digest(
    to: str,
    sections: Sequence[DigestSection],
    texts: Translations,
    *,
    server: str,
    links: Mapping[str, str],
    text: bool,
) -> OutgoingEmail:
    """Render a digest. Without `text`, it reveals no users or channels.

    `links` holds the server URL (`origin`) and the unsubscribe URL (`stop`).
    """
    origin, strings = links["origin"], texts.digest
    mentions = sum(len(section.messages) for section in sections if section.location.guild_id)
    direct = sum(len(section.messages) for section in sections) - mentions
    of_mentions, of_direct = (
        pluralize(strings.mentions, mentions),
        pluralize(strings.direct, direct),
    )
    missed = of_mentions if mentions else of_direct
    if mentions and direct:
        missed = strings.both.format(mentions=of_mentions, direct=of_direct)
    blocks: list[EmailBlock] = [strings.intro.format(missed=missed, server=server)]
    remaining = MAX_LISTED_MESSAGES if text else 0
    for section in sections:
        if remaining <= 0:
            break
        listed = section.messages[:remaining]
        remaining -= len(listed)
        author = truncate_line(section.messages[0].author)
        blocks.append(EmailHeading(section.location.title or strings.heading.format(name=author)))
        blocks += [_quote_message(origin, section.location, summary) for summary in listed]
    omitted = mentions + direct - MAX_LISTED_MESSAGES
    if text and omitted > 0:
        blocks.append(strings.more.format(count=omitted))
    blocks.append(EmailButton(strings.open.format(server=server), f"{origin}/channels/@me"))
    footer = [
        strings.why,
        EmailButton(strings.often, f"{origin}/settings/notifications"),
        EmailButton(strings.stop, links["stop"]),
    ]
    subject = strings.subject.format(missed=missed, server=server)
    stop, language = links["stop"], texts.language
    return render_email(to, subject, blocks, footer=footer, unsubscribe=stop, language=language)


def _quote_message(origin: str, location: ChannelLocation, summary: MessageExcerpt) -> EmailQuote:
    path = f"/channels/{location.guild_id or '@me'}/{location.channel_id}/{summary.message_id}"
    return EmailQuote(truncate_line(summary.author), summary.text, f"{origin}{path}")
