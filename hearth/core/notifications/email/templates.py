"""Renders emails from blocks, as both plain text and simple HTML.

Names and messages are never treated as markup. `truncate_line` prevents header and line injection.
"""

import re
from collections.abc import Iterable, Sequence
from html import escape
from typing import NamedTuple

from msgspec.structs import replace

from hearth.core.i18n.texts import AccountEmailTexts, Translations
from hearth.core.notifications.email.ports import OutgoingEmail
from hearth.core.operator.identity import ServerIdentity
from hearth.core.text.unicode import ellipsize, single_line

_PAGE_HTML = (
    '<!doctype html><html lang="{}"><head><meta charset="utf-8">'
    '<meta name="color-scheme" content="light dark"></head>'
    '<body style="font:16px/1.5 system-ui,sans-serif;max-width:36rem;margin:0 auto;padding:1rem">'
    "{}</body></html>"
)
_BUTTON_HTML = (
    '<p><a href="{url}" style="display:inline-block;padding:.6rem 1rem;border-radius:.5rem;'
    'background:#b5470f;color:#fff;text-decoration:none">{label}</a></p>'
)
_ICON_HTML = '<img src="{}" alt="" width="32" height="32" style="vertical-align:middle"> '
_FOOTER_STYLE = "font-size:.875rem;opacity:.75"


class EmailHeading(NamedTuple):
    """A section heading, such as a channel name."""

    text: str


class EmailButton(NamedTuple):
    """A link that stands alone."""

    label: str
    url: str


class EmailQuote(NamedTuple):
    """A message: the name of its author, its text or "", and the link to it."""

    author: str
    text: str
    url: str


EmailBlock = str | EmailHeading | EmailButton | EmailQuote


def truncate_line(text: str, limit: int = 100) -> str:
    """Return text in one line of at most `limit` characters, without control characters."""
    return ellipsize(single_line(text), limit)


def render_email(
    to: str,
    subject: str,
    blocks: Sequence[EmailBlock],
    *,
    footer: Iterable[str | EmailButton] = (),
    unsubscribe: str = "",
    language: str = "en",
) -> OutgoingEmail:
    """Render an email from content blocks and a footer."""
    footer = [*footer]
    text = "\n\n".join(_render_text(block) for block in blocks)
    html = "".join(_render_html(block) for block in blocks)
    if footer:
        text += "\n\n-- \n" + "\n".join(_render_text(block) for block in footer)
        footer_html = "<br>".join(_render_footer_html(block) for block in footer)
        html += f'<hr><p style="{_FOOTER_STYLE}">{footer_html}</p>'
    return OutgoingEmail(
        to=to,
        subject=truncate_line(subject, 150),
        text=text + "\n",
        html=_PAGE_HTML.format(language, html),
        unsubscribe=unsubscribe,
    )


def render_account_email(
    to: str,
    template: AccountEmailTexts,
    url: str,
    *,
    language: str,
    user: str,
    server: str,
    facts: str = "",
) -> OutgoingEmail:
    """Render an account email with a button that opens `url`."""
    values = {"user": user, "server": server, "facts": facts}
    blocks: list[EmailBlock] = [block.format(**values) for block in template.text]
    blocks.append(EmailButton(template.button, url))
    if template.after:
        blocks.append(template.after)
    return render_email(to, template.subject, blocks, language=language)


def brand_email(
    email: OutgoingEmail, identity: ServerIdentity, origin: str, texts: Translations
) -> OutgoingEmail:
    """Add the server's name and icon above an email, and its legal links below."""
    name = f"<strong>{escape(truncate_line(identity.name))}</strong>"
    icon = _ICON_HTML.format(escape(origin + identity.icon_url())) if identity.icon else ""
    text = email.text
    html = re.sub("<body[^>]*>", lambda tag: f"{tag[0]}<p>{icon}{name}</p>", email.html, count=1)
    if links := [EmailButton(*link) for link in identity.legal_links(texts)]:
        text += "\n" + "".join(f"{_render_text(link)}\n" for link in links)
        footer = " · ".join(map(_render_footer_html, links))
        html = html.replace("</body>", f'<p style="{_FOOTER_STYLE}">{footer}</p></body>')
    return replace(email, text=text, html=html)


def _render_text(block: EmailBlock) -> str:
    if isinstance(block, EmailHeading):
        return f"{block.text}\n{'-' * min(len(block.text), 70)}"
    if isinstance(block, EmailButton):
        return f"{block.label}: {block.url}"
    if isinstance(block, EmailQuote):
        line = f"{block.author}: {block.text}" if block.text else block.author
        return f"{line}\n{block.url}"
    return block


def _render_html(block: EmailBlock) -> str:
    if isinstance(block, EmailHeading):
        return f'<h2 style="font-size:1rem;margin:1.5rem 0 .5rem">{escape(block.text)}</h2>'
    if isinstance(block, EmailButton):
        return _BUTTON_HTML.format(url=escape(block.url), label=escape(block.label))
    if isinstance(block, EmailQuote):
        text = escape(block.text).replace("\n", "<br>")
        link = f'<a href="{escape(block.url)}">{escape(block.author)}</a>'
        return f'<p style="margin:.5rem 0">{link}{"<br>" if text else ""}{text}</p>'
    return f"<p>{escape(block)}</p>"


def _render_footer_html(block: str | EmailButton) -> str:
    if isinstance(block, EmailButton):
        return f'<a href="{escape(block.url)}">{escape(block.label)}</a>'
    return escape(block)
