"""Encodes the credentials in URLs, and keeps them out of messages."""

import re
from urllib.parse import quote

ENCODING_HINT = "Percent-encode special characters in a password, such as %40 for @ and %2F for /."

_CREDENTIALS = re.compile(r"(https?://)[^/\s]*@")

_HOST = r"(?:\[[\w:.%]+\]|[\w.%-]*)(?::\+?\d*)?"
_MORE_HOSTS = rf"(?:,{_HOST})*(?:/|\?\w+=|\Z)"
_PASSWORD = (
    r"(\w+://[^:/?#\[]*:)"
    # Base64 can begin with a slash. Otherwise, what looks like a port is one.
    rf"(?:(?=/[\w+/=]+@[^/?]+/)|(?!\+?\d*{_MORE_HOSTS}))"
    rf"(.*?)(@{_HOST}{_MORE_HOSTS}.*)"
)


def encode_password(url: str) -> str:
    """Percent-encode a password that was pasted into a URL. Valid escapes stay.

    The password ends at the first @ that a host follows, so a valid URL keeps its meaning.
    """
    if "@" not in url or not (match := re.fullmatch(_PASSWORD, url)):
        return url
    password = re.sub("%(?![0-9A-Fa-f]{2})", "%25", match[2])
    return match[1] + quote(password, safe="%!$*+=:", errors="surrogateescape") + match[3]


def strip_credentials(text: str) -> str:
    """Remove the username and password from each valid HTTP URL in `text`."""
    return _CREDENTIALS.sub(r"\1", text)


def may_contain_secret(value: object) -> bool:
    """Return whether a possibly malformed URL can have a password, or a token in its query."""
    return re.search(r":.*@|\?", str(value), re.DOTALL) is not None
