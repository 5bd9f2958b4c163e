"""Fits local messages and names into the limits of Discord's webhooks."""

import re
import unicodedata
from collections.abc import Container, Mapping, Sequence
from typing import Any

import msgspec

from hearth.core.ids import MAX_ID
from hearth.core.messages.files.attachments import MAX_ATTACHMENTS, Attachment
from hearth.core.messages.models import Message, MessageFlag
from hearth.core.messages.previews.embeds import uploaded_files
from hearth.core.text.markdown_writer import escape
from hearth.core.text.unicode import truncate

MAX_CONTENT_LENGTH, MAX_NAME_LENGTH = 2000, 80

MAX_UPLOAD_BYTES = 10_000_000
"""Leaves room for the rest of a request within Discord's 10 MiB."""

BRIDGE_NAME = "Hearth bridge"

_CODE = r"(?s:```.+?```|``.+?``|`[^`]+`|\\.)"
_MENTION = re.compile(_CODE + r"|<(@&|@|#)!?([0-9]{1,19})>")
_EMOJI = re.compile(_CODE + r"|<a?(:\w{1,32}:)([0-9]{1,19})>")
_RESERVED_WORD = re.compile(r"(d(?=iscord)|c(?=lyde))", re.IGNORECASE)
_EMBED_TEXTS = "title", "description", "url", "color", "fields"


def format_name(display_name: str, username: str | None) -> str:
    """Return a name that shows its side and its unique username. Webhooks have no username."""
    name = unicodedata.normalize("NFKC", display_name)
    # Without brackets and direction marks, a display name can't imitate or reorder the suffix.
    hidden = "Ps", "Pe", "Cf", "Cc"
    name = "".join(c for c in name if c not in "@#:`" and unicodedata.category(c) not in hidden)
    suffix = f" ({username}) · Hearth" if username else " [webhook] · Hearth"
    name, suffix = (_RESERVED_WORD.sub(r"\1·", text) for text in (name, suffix))
    return (_shorten(name, MAX_NAME_LENGTH - _length(suffix)) + suffix).strip()


def select_files(message: Message) -> list[Attachment]:
    """Return the files that fit into one request."""
    selected: list[Attachment] = []
    for file in () if message.forward else uploaded_files(message):
        if file.size + sum(other.size for other in selected) <= MAX_UPLOAD_BYTES:
            selected.append(file)
    return selected[:MAX_ATTACHMENTS]


def select_embeds(message: Message) -> list[dict[str, Any]]:
    """Return the text of a message's own embeds. Discord makes link previews itself."""
    if not message.embeds or message.forward or message.flags & MessageFlag.SUPPRESS_EMBEDS:
        return []
    return [
        {key: embed[key] for key in _EMBED_TEXTS if key in embed}
        for embed in msgspec.json.decode(message.embeds)
        if embed.get("type") == "rich" and embed.keys() & {"title", "description", "fields"}
    ]


def mentioned_ids(text: str, sigil: str) -> list[int]:
    """Return the users (`@`), roles (`@&`) or channels (`#`) that are mentioned outside code."""
    ids = (int(id) for found, id in _MENTION.findall(text) if found == sigil)
    return [id for id in dict.fromkeys(ids) if id <= MAX_ID]


def replace_mentions(text: str, mentions: Mapping[str, str]) -> str:
    """Replace mentions such as `<@1>`, except in code."""
    return _MENTION.sub(lambda found: mentions.get(f"<{found[1]}{found[2]}>", found[0]), text)


def add_poll_question(text: str, question: str) -> str:
    """Append a poll's question, so that readers know what its link leads to."""
    return f"{text}\n{escape(question)}".strip() if question else text


def translate_text(message: Message, mentions: Mapping[str, str], emojis: Container[object]) -> str:
    """Rewrite what Discord couldn't resolve. A forward's text belongs to another channel."""
    if message.forward:
        return ""
    text = _EMOJI.sub(
        lambda found: found[1] if found[1] and int(found[2]) not in emojis else found[0],
        replace_mentions(message.text, mentions),
    )
    return add_poll_question(text, message.poll.question if message.poll else "")


def format_content(message: Message, text: str, files: Sequence[Attachment], url: str) -> str:
    """Return the text, and a line that links to anything that can't cross."""
    omitted = {
        "Forwarded message": message.forward,
        "Poll": message.poll,
        "File": len(files) < len(uploaded_files(message)),
        "Sticker": message.stickers,
        "Full message": message.components
        or _length(text) > MAX_CONTENT_LENGTH
        or not (text or files),
    }
    label = next((label for label, applies in omitted.items() if applies), None)
    if label is None:
        return text
    line = f"\n-# {label} on Hearth: <{url}>"
    if _length(text + line) > MAX_CONTENT_LENGTH:
        text = _shorten(text, MAX_CONTENT_LENGTH - _length(line) - len("…```||")) + "…"
        # An open code block would swallow the link, and an open spoiler would show its text.
        text += "".join(mark for mark in ("```", "||") if text.count(mark) % 2)
    return (text + line).strip()


def _length(text: str) -> int:
    """Count UTF-16 code units, which is the stricter reading of Discord's limits."""
    return len(text.encode("utf-16-le")) // 2


def _shorten(text: str, length: int) -> str:
    head = text.encode("utf-16-le")[: 2 * max(length, 0)].decode("utf-16-le", errors="ignore")
    return truncate(text, len(head))
