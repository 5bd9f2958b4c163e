"""Keeps the credentials in URLs out of messages."""

import re

ENCODING_HINT = "Percent-encode special characters in a password, such as %40 for @ and %2F for /."

_CREDENTIALS = re.compile(r"(https?://)[^/\s]*@")


def strip_credentials(text: str) -> str:
    """Remove the username and password from each valid HTTP URL in `text`."""
    return _CREDENTIALS.sub(r"\1", text)


def may_contain_secret(value: object) -> bool:
    """Return whether a possibly malformed URL can have a password, or a token in its query."""
    return re.search(r":.*@|\?", str(value), re.DOTALL) is not None
