"""Identifies records that quote other content, and redacts them."""

from collections.abc import Container, Mapping
from typing import Any

import msgspec
from msgspec.structs import replace

from hearth.core.guilds.audit_log import AuditEntry
from hearth.core.messages.announcements import DELETED_TEXT
from hearth.core.messages.erasure.edits import trim_text
from hearth.core.messages.erasure.models import DELETED_NAME, MessageCopy
from hearth.core.messages.models import CONTENT_FLAGS, Message, MessageFlag, MessageType
from hearth.core.moderation.reports.models import OPEN, QuotedMessage, Report
from hearth.core.moderation.undo.models import Effect, FieldChanged, ModeratorAction
from hearth.core.text.message_parts import authored_text

_QUOTING_FIELDS = "poll_question_text", "victor_answer_text", "keyword_matched_content"
"""Embed fields of poll results and automod alerts that hold a user's text."""


def as_copy(message: Message) -> MessageCopy | None:
    """Return the source of a message that repeats other text, or None for any other message."""
    reference = message.reference
    if reference is None:
        if message.type != MessageType.AUTO_MODERATION_ACTION or not _quotes_name(message):
            return None
        channel_id, source_id = message.channel_id, message.author_id
    elif message.type == MessageType.THREAD_CREATED:
        channel_id = source_id = reference.channel_id
    elif (
        message.forward is not None
        or message.flags & MessageFlag.IS_CROSSPOST
        or message.type == MessageType.POLL_RESULT
    ):
        channel_id, source_id = reference.channel_id, reference.message_id
    else:
        return None
    return MessageCopy(
        channel_id=message.channel_id,
        id=message.id,
        source_channel_id=channel_id,
        source_id=source_id,
    )


def _quotes_name(alert: Message) -> bool:
    """Return whether an alert quotes a profile. An alert about a message names its channel."""
    return any(
        "description" in embed and all(f["name"] != "channel_id" for f in embed.get("fields", ()))
        for embed in _decode_objects(alert.embeds)
    )


def redact_copy(copy: Message) -> Message:
    """Remove everything that a copy took from its source."""
    if copy.type == MessageType.THREAD_CREATED:
        return replace(copy, content=DELETED_NAME)
    if copy.type in (MessageType.POLL_RESULT, MessageType.AUTO_MODERATION_ACTION):
        embeds = _decode_objects(copy.embeds)
        for embed in embeds:
            if "description" in embed:
                embed["description"] = DELETED_NAME
            for field in embed.get("fields", ()):
                if field["name"] in _QUOTING_FIELDS:
                    field["value"] = DELETED_NAME
        return replace(copy, embeds=msgspec.json.encode(embeds))
    flags = copy.flags & (~CONTENT_FLAGS | MessageFlag.SUPPRESS_EMBEDS)
    return replace(
        copy,
        content=DELETED_TEXT,
        flags=flags | MessageFlag.SOURCE_MESSAGE_DELETED,
        embeds=None,
        components=None,
        attachments=(),
        stickers=(),
        forward=copy.forward and replace(copy.forward, mentions=(), mention_roles=()),
    )


def redact_audit_entry(entry: AuditEntry, keys: Container[str]) -> AuditEntry:
    """Return an audit entry without the values of these changes and options."""
    changes = _decode_objects(entry.changes)
    for change in changes:
        if change["key"] in keys:
            change |= {
                side: DELETED_NAME for side in ("old_value", "new_value") if change.get(side)
            }
    options: dict[str, str] = msgspec.json.decode(entry.options or b"{}")
    options |= {key: DELETED_NAME for key in options if key in keys}
    return replace(
        entry,
        changes=entry.changes and msgspec.json.encode(changes),
        options=entry.options and msgspec.json.encode(options),
    )


def redact_action(action: ModeratorAction) -> ModeratorAction:
    """Return a moderator's action without the nicknames that it changed."""

    def redacted(effect: Effect) -> Effect:
        if isinstance(effect, FieldChanged) and effect.field == "nick":
            return replace(effect, old=effect.old and DELETED_NAME, new=effect.new and DELETED_NAME)
        return effect

    return replace(action, effects=tuple(map(redacted, action.effects)))


def redact_report(report: Report, user_id: int, *, purge: bool) -> Report:
    """Return a report without a user's profile, and with `purge` without their messages."""
    text: dict[str, Any] = (
        {"content": DELETED_NAME, "files": (), "attachments": (), "signed": ""} if purge else {}
    )
    context = tuple(
        replace(quote, author_name=DELETED_NAME, **text) if quote.author_id == user_id else quote
        for quote in report.context
    )
    if report.user_id == user_id:
        report = replace(report, names=(DELETED_NAME,), bio="")
    return replace(report, context=context)


def redact_bystanders(report: Report, current: Mapping[int, Message | None]) -> Report:
    """Take out of a report what others than the reported author have removed.

    `current` has the quoted messages as they are now, with None for a deleted one. A decided
    report needs no bystander's quote.
    """
    bystanders = report.bystander_quotes
    if report.state != OPEN:
        return replace(report, context=tuple(q for q in report.context if q not in bystanders))
    trimmed = {q.id: _trim_quote(q, current[q.id]) for q in bystanders if q.id in current}
    return replace(report, context=tuple(trimmed.get(q.id, q) for q in report.context))


def _trim_quote(quote: QuotedMessage, message: Message | None) -> QuotedMessage:
    if message is None:
        return replace(quote, content=DELETED_NAME, files=())
    names = {file.filename for file in message.attachments}
    names |= {sticker.name for sticker in message.stickers}
    return replace(
        quote,
        content=trim_text(quote.content, authored_text(message)),
        files=tuple(name for name in quote.files if name in names),
    )


def _decode_objects(stored: bytes | None) -> list[dict[str, Any]]:
    return msgspec.json.decode(stored or b"[]")
