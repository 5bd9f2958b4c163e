"""Converts internationalized domains, URLs and email addresses between their spellings."""

import re
from urllib.parse import unquote

from hearth.core.text.unicode import normalize

_PUNYCODE = re.compile(r"\bxn--([a-z0-9-]{1,59})", re.IGNORECASE | re.ASCII)
_AUTHORITY = re.compile(r"^(?:\w+:/+)?[^/]{1,300}")
"""The part of a URL that browsers normalize. NFKC can make a string 18 times as long."""
_MAX_LABELS = 8
"""Maximum labels per URL that are decoded."""


def ascii_domain(domain: str) -> str:
    """Convert a domain to ASCII (UTS #46). An invalid one is returned unchanged."""
    if domain.isascii() or len(domain) > 253:
        return domain
    import idna

    try:
        return idna.encode(domain, uts46=True).decode()
    except ValueError:
        return domain


def deliverable_email(address: str) -> str:
    """Return an email address in its SMTP form. Only a non-ASCII local part needs SMTPUTF8."""
    local, at, domain = address.rpartition("@")
    return normalize("NFC", local) + at + ascii_domain(domain) if at else address


def readable_url(url: str) -> str:
    """Return a URL or a host name as a browser displays it, without escapes and Punycode."""
    url = _AUTHORITY.sub(lambda found: normalize("NFKC", found[0]), unquote(url))
    url = url.replace("\u3002", ".")
    return _PUNYCODE.sub(_decode_label, url, _MAX_LABELS)


def _decode_label(label: re.Match[str]) -> str:
    try:
        # The second round trip rejects surrogates.
        return label[1].encode().decode("punycode").encode().decode()
    except UnicodeError:
        return label[0]
