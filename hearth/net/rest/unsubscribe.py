"""The unsubscribe page for missed-message emails.

Email clients prefetch links, so only a POST unsubscribes, either from the button or from the email
client (RFC 8058). The page needs neither JavaScript nor a login.
"""

from html import escape
from http import HTTPStatus

from aiohttp import web

from hearth.actions.notifications.unsubscribe import parse_unsubscribe_code, unsubscribe
from hearth.core.errors import ApiError
from hearth.core.i18n.negotiation import get_translations
from hearth.runtime.languages import texts_for
from hearth.runtime.runtime import Runtime

PREFIX = "/unsubscribe/"

_PAGE = """<!doctype html>
<html lang="{language}"><head><meta charset="utf-8"><title>{title}</title>
<meta name="viewport" content="width=device-width"><meta name="color-scheme" content="light dark">
<style>body{{font:1rem/1.5 system-ui,sans-serif;max-width:32rem;margin:15vh auto;padding:0 1rem}}
button{{font:inherit;padding:.6rem 1rem}}</style></head>
<body><main><h1>{title}</h1>{body}</main></body></html>
"""

_HEADERS = {
    "Cache-Control": "no-store",
    "Content-Security-Policy": "default-src 'none'; style-src 'unsafe-inline'; form-action 'self';"
    " base-uri 'none'; frame-ancestors 'none'",
    "Referrer-Policy": "no-referrer",
    "X-Content-Type-Options": "nosniff",
    "X-Robots-Tag": "noindex",
}


async def respond(runtime: Runtime, request: web.BaseRequest) -> web.Response:
    """Show the page, or unsubscribe on POST. Raises 429."""
    code = request.path.removeprefix(PREFIX)
    accept_language = request.headers.get("Accept-Language", "")
    texts, status, form = get_translations(accept_language), HTTPStatus.OK, ""
    try:
        texts = await texts_for(runtime, parse_unsubscribe_code(runtime, code), accept_language)
        words = texts.unsubscribe
        if request.method == "POST":
            await unsubscribe(runtime, code)
            title, body = words.done, words.done_text
        else:
            title, body = words.ask, words.ask_text
            form = f'<form method="post"><button>{words.stop}</button></form>'
    except ApiError as exc:
        if exc.error.status == HTTPStatus.TOO_MANY_REQUESTS:
            raise
        words, status = texts.unsubscribe, HTTPStatus.NOT_FOUND
        title, body = words.invalid, words.invalid_text
    identity = runtime.settings.identity
    links = (f'<a href="{escape(url)}">{label}</a>' for label, url in identity.legal_links(texts))
    footer = " · ".join((escape(identity.name), *links))
    body = f"<p>{body}</p>{form}<p><small>{footer}</small></p>"
    text = _PAGE.format(language=texts.language, title=title, body=body)
    return web.Response(text=text, status=status, content_type="text/html", headers=_HEADERS)
