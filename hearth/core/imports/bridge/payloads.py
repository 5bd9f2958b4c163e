"""Fits local messages and names into the limits of Discord's webhooks."""

import re
import unicodedata
from collections.abc import Container, Mapping, Sequence, Sized
from typing import Any, NamedTuple

import msgspec

from hearth.core.ids import MAX_ID
from hearth.core.messages.files.attachments import MAX_ATTACHMENTS, Attachment
from hearth.core.messages.models import Message, MessageFlag
from hearth.core.messages.polls.models import Poll
from hearth.core.messages.previews.embeds import uploaded_files
from hearth.core.text.markdown_writer import escape
from hearth.core.text.message_parts import display_text
from hearth.core.text.unicode import truncate

MAX_CONTENT_LENGTH, MAX_NAME_LENGTH = 2000, 80

MAX_FILE_BYTES, MAX_UPLOAD_BYTES = 20 << 20, 26_000_000
"""For one file, and for all of them. The rest of a request must fit into Discord's 25 MiB too."""

MAX_COMBINED_MESSAGES = 10
"""Leaves room for a link to each message of a combined post, in case edits make them long."""

BRIDGE_NAME, COMBINED_NAME = "Hearth bridge", "Messages from Hearth"

NEUTRAL_TITLE = "Thread from Hearth"
"""Stands in for a title that may not cross."""

_SIDE_SUFFIX = " · Hearth"

_CODE = r"(?s:```.+?```|``.+?``|`[^`]+`|\\.)"
_MENTION = re.compile(_CODE + r"|<(@&|@|#)!?([0-9]{1,19})>")
_EMOJI = re.compile(_CODE + r"|<a?(:\w{1,32}:)([0-9]{1,19})>")
_RESERVED_WORD = re.compile(r"(d(?=iscord)|c(?=lyde))", re.IGNORECASE)
_EMBED_TEXTS = "title", "description", "url", "color", "timestamp", "fields"


def format_name(display_name: str, username: str | None) -> str:
    """Return a name that shows its side and its unique username. Webhooks have no username."""
    name = unicodedata.normalize("NFKC", display_name)
    # Without brackets and direction marks, a display name can't imitate or reorder the suffix.
    hidden = "Ps", "Pe", "Cf", "Cc"
    name = "".join(c for c in name if c not in "@#:`" and unicodedata.category(c) not in hidden)
    suffix = (f" ({username})" if username else " [webhook]") + _SIDE_SUFFIX
    name, suffix = (_RESERVED_WORD.sub(r"\1·", text) for text in (name, suffix))
    return (_shorten(name, MAX_NAME_LENGTH - _length(suffix)) + suffix).strip()


def select_files(message: Message) -> list[Attachment]:
    """Return the files that fit into one request."""
    selected: list[Attachment] = []
    for file in () if message.forward else uploaded_files(message):
        total = file.size + sum(other.size for other in selected)
        if file.size <= MAX_FILE_BYTES and total <= MAX_UPLOAD_BYTES:
            selected.append(file)
    return selected[:MAX_ATTACHMENTS]


def select_embeds(message: Message) -> list[dict[str, Any]]:
    """Return a message's own embeds. Discord makes link previews itself.

    An uploaded image is left out of its embed, and crosses as one of the message's files.
    """
    if not message.embeds or message.forward or message.flags & MessageFlag.SUPPRESS_EMBEDS:
        return []
    selected: list[dict[str, Any]] = []
    for embed in msgspec.json.decode(message.embeds):
        fields = {key: embed[key] for key in _EMBED_TEXTS if key in embed}
        for key in ("author", "footer", "image", "thumbnail"):
            if part := _select_embed_part(embed.get(key, {})):
                fields[key] = part
        if embed.get("type") == "rich" and fields.keys() - {"url", "color", "timestamp"}:
            selected.append(fields)
    return selected


def _select_embed_part(part: Mapping[str, Any]) -> dict[str, str]:
    texts = {key: part[key] for key in ("name", "text") if key in part}
    urls = {key: part[key] for key in ("url", "icon_url") if part.get(key, "").startswith("http")}
    return texts | urls


def mentioned_ids(text: str, sigil: str) -> list[int]:
    """Return the users (`@`), roles (`@&`) or channels (`#`) that are mentioned outside code."""
    ids = (int(id) for found, id in _MENTION.findall(text) if found == sigil)
    return [id for id in dict.fromkeys(ids) if id <= MAX_ID]


def replace_mentions(text: str, mentions: Mapping[str, str]) -> str:
    """Replace mentions such as `<@1>`, except in code."""
    return _MENTION.sub(lambda found: mentions.get(f"<{found[1]}{found[2]}>", found[0]), text)


def add_poll(text: str, poll: Poll | None) -> str:
    """Append a poll's question and answers. Votes need one place, so the poll stays on its side."""
    if poll is None:
        return text
    answers = (f"- {escape(answer.text)}" for answer in poll.answers)
    return "\n".join([text, escape(poll.question), *answers]).strip()


def translate_text(message: Message, mentions: Mapping[str, str], emojis: Container[object]) -> str:
    """Rewrite what Discord couldn't resolve. A forward's text belongs to another channel."""
    if message.forward:
        return ""
    text = _EMOJI.sub(
        lambda found: found[1] if found[1] and int(found[2]) not in emojis else found[0],
        replace_mentions(display_text(message), mentions),
    )
    stickers = (escape(f"[{sticker.name}]") for sticker in message.stickers)
    return add_poll(" ".join([text, *stickers]).strip(), message.poll)


def format_content(message: Message, text: str, files: Sized, embeds: Sized, url: str) -> str:
    """Return the text, and a link to anything that isn't among the `files` and `embeds`."""
    omitted = {
        "Forwarded message": message.forward,
        "Poll": message.poll,
        "File": len(files) < len(uploaded_files(message)),
        "Sticker": message.stickers,
        "Full message": message.components
        or len(embeds) < len(select_embeds(message))
        or _length(text) > MAX_CONTENT_LENGTH
        or not (text or files or embeds),
    }
    label = next((label for label, applies in omitted.items() if applies), None)
    if label is None:
        return text
    line = f"\n{_link_line(label, url)}"
    if _length(text + line) > MAX_CONTENT_LENGTH:
        text = _cut(text, MAX_CONTENT_LENGTH - _length(line))
    return (text + line).strip()


def _link_line(label: str, url: str) -> str:
    return f"-# {label} on Hearth: <{url}>"


def _cut(text: str, length: int) -> str:
    """Shorten a text. An open code block would swallow the link, and an open spoiler would show."""
    head, closing = _shorten(text, length - len("…```||")), "…"
    for code in re.finditer(_CODE, text):
        if code.start() < len(head) < code.end():
            if code[0].startswith("```") and len(head) >= code.start() + len("```"):
                closing += "```"
            else:
                head = head[: code.start()]
    if re.sub(_CODE, "", head + closing).count("||") % 2:
        closing += "||"
    return head + closing


class CombinedPart(NamedTuple):
    """One message of a combined post: a result of `format_name`, its content and its URL."""

    name: str
    content: str
    url: str


def fit_together(parts: Sequence[CombinedPart]) -> bool:
    """Return whether one post can show all of these messages in full."""
    return len(parts) <= MAX_COMBINED_MESSAGES and _length(_join(parts)) <= MAX_CONTENT_LENGTH


def format_combined(parts: Sequence[CombinedPart]) -> str:
    """Return the content of a combined post. If edits make it too long, links replace texts."""
    parts = [*parts]
    for index in sorted(range(len(parts)), key=lambda index: -len(parts[index].content)):
        if fit_together(parts):
            break
        parts[index] = parts[index]._replace(content=_link_line("Message", parts[index].url))
    return _shorten(_join(parts), MAX_CONTENT_LENGTH)


def split_combined(content: str) -> list[CombinedPart]:
    """Return the parts of a combined post, without their URLs."""
    parts: list[CombinedPart] = []
    for name, quote in re.findall(r"^\*\*(.*)\*\*((?:\n>.*)*)", content, re.MULTILINE):
        text = "\n".join(line[len("> ") :] for line in quote.splitlines()[1:])
        parts.append(CombinedPart(re.sub(r"\\(.)", r"\1", name), text, ""))
    return parts


def _join(parts: Sequence[CombinedPart]) -> str:
    """Quote each text below its author, so that it can't imitate a name or format other texts."""
    lines: list[str] = []
    for part in parts:
        lines.append(f"**{escape(part.name.removesuffix(_SIDE_SUFFIX))}**")
        lines += (f"> {line}" for line in part.content.splitlines())
    return "\n".join(lines)


def _length(text: str) -> int:
    """Count UTF-16 code units, which is the stricter reading of Discord's limits."""
    return len(text.encode("utf-16-le")) // 2


def _shorten(text: str, length: int) -> str:
    head = text.encode("utf-16-le")[: 2 * max(length, 0)].decode("utf-16-le", errors="ignore")
    return truncate(text, len(head))
