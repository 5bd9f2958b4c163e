"""Writes letters: the same blocks as plain text and as simple HTML.

Names and messages stay text in both. `one_line` keeps them from adding headers or lines.
"""

from collections.abc import Iterable, Sequence
from html import escape
from typing import NamedTuple

from hearth.core.languages.texts import AccountMail
from hearth.core.ports.mailer import Letter
from hearth.core.text.unicode import ellipsize, single_line

_PAGE = (
    '<!doctype html><html lang="{}"><head><meta charset="utf-8">'
    '<meta name="color-scheme" content="light dark"></head>'
    '<body style="font:16px/1.5 system-ui,sans-serif;max-width:36rem;margin:0 auto;padding:1rem">'
    "{}</body></html>"
)
_BUTTON = (
    '<p><a href="{url}" style="display:inline-block;padding:.6rem 1rem;border-radius:.5rem;'
    'background:#b5470f;color:#fff;text-decoration:none">{label}</a></p>'
)
_SOFT = "font-size:.875rem;opacity:.75"


class Heading(NamedTuple):
    """The title of a part, such as the name of a channel."""

    text: str


class Button(NamedTuple):
    """A link that stands alone."""

    label: str
    url: str


class Quote(NamedTuple):
    """A message: the name of its author, its text or "", and the link to it."""

    author: str
    text: str
    url: str


Block = str | Heading | Button | Quote


def one_line(text: str, most: int = 100) -> str:
    """Return text in one line of at most `most` characters, without control characters."""
    return ellipsize(single_line(text), most)


def written(
    to: str,
    subject: str,
    blocks: Sequence[Block],
    *,
    foot: Iterable[str | Button] = (),
    unsubscribe: str = "",
    language: str = "en",
) -> Letter:
    """Return a letter with these blocks, and the small print below them."""
    foot = [*foot]
    text = "\n\n".join(_text(each) for each in blocks)
    html = "".join(_html(each) for each in blocks)
    if foot:
        text += "\n\n-- \n" + "\n".join(_text(each) for each in foot)
        html += f'<hr><p style="{_SOFT}">{"<br>".join(_small(each) for each in foot)}</p>'
    return Letter(
        to=to,
        subject=one_line(subject, 150),
        text=text + "\n",
        html=_PAGE.format(language, html),
        unsubscribe=unsubscribe,
    )


def account_mail(
    to: str, mail: AccountMail, url: str, *, language: str, user: str, server: str, facts: str = ""
) -> Letter:
    """Return a letter about an account, with a button that opens `url`."""
    gaps = {"user": user, "server": server, "facts": facts}
    blocks: list[Block] = [each.format(**gaps) for each in mail.text]
    blocks.append(Button(mail.button, url))
    if mail.after:
        blocks.append(mail.after)
    return written(to, mail.subject, blocks, language=language)


def _text(block: Block) -> str:
    if isinstance(block, Heading):
        return f"{block.text}\n{'-' * min(len(block.text), 70)}"
    if isinstance(block, Button):
        return f"{block.label}: {block.url}"
    if isinstance(block, Quote):
        said = f"{block.author}: {block.text}" if block.text else block.author
        return f"{said}\n{block.url}"
    return block


def _html(block: Block) -> str:
    if isinstance(block, Heading):
        return f'<h2 style="font-size:1rem;margin:1.5rem 0 .5rem">{escape(block.text)}</h2>'
    if isinstance(block, Button):
        return _BUTTON.format(url=escape(block.url), label=escape(block.label))
    if isinstance(block, Quote):
        text = escape(block.text).replace("\n", "<br>")
        link = f'<a href="{escape(block.url)}">{escape(block.author)}</a>'
        return f'<p style="margin:.5rem 0">{link}{"<br>" if text else ""}{text}</p>'
    return f"<p>{escape(block)}</p>"


def _small(block: str | Button) -> str:
    if isinstance(block, Button):
        return f'<a href="{escape(block.url)}">{escape(block.label)}</a>'
    return escape(block)
