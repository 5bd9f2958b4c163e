"""The content of a notification on its way to a device, in a form that fits into a push."""

from typing import Any, Literal

from hearth.core.languages.choose import texts_in
from hearth.core.ports.ways import Notice
from hearth.core.text.unicode import truncate
from hearth.core.wire import encode

TextRule = Literal["always", "encrypted", "never"]
"""The operator's rule for names and message text in notifications."""

TITLE_CHARS = 200
"""Maximum length of a title. Every character takes at most 6 bytes in JSON."""


def without_text(notice: Notice) -> tuple[str, str]:
    """Return a title and a body that tell neither names nor text."""
    if notice.kind == "test":
        return notice.title, notice.body
    return texts_in(notice.language).notices.hidden[notice.kind], ""


def declared(notice: Notice, origin: str, most_bytes: int, *, text: bool = True) -> bytes:
    """Return a notification in the form of declarative Web Push, as JSON of exactly `most_bytes`.

    Safari shows this form by itself, and the service worker of the web client reads it in other
    browsers. JSON may end in spaces, so all notifications are equally long, and their length tells
    nothing. A long text is cut.
    """
    title, body = (notice.title, notice.body) if text else without_text(notice)
    shown: dict[str, Any] = {
        "title": truncate(title, TITLE_CHARS),
        "body": body,
        "navigate": origin + notice.path,
        "tag": notice.tag,
        "silent": notice.silent,
        "timestamp": notice.at_ms,
        "data": {"kind": notice.kind},
    }
    if notice.dismiss:
        shown["data"]["dismiss"] = dict(notice.dismiss)
    if notice.icon and text:
        shown["icon"] = origin + notice.icon
    content = {"web_push": 8030, "notification": shown, "app_badge": notice.badge}
    made = encode(content)
    while len(made) > most_bytes and body:
        # Characters take one to six bytes here.
        surplus = (len(made) - most_bytes) / len(encode(body))
        body = truncate(body, max(0, len(body) - int(len(body) * surplus) - 1))
        shown["body"] = f"{body.rstrip()}…" if body else ""
        made = encode(content)
    if len(made) > most_bytes and shown["data"].pop("dismiss", None):
        made = encode(content)
    return made.ljust(most_bytes)
