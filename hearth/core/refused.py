"""The form of errors and refusals. `core/errors.py` has the errors, and offers these names too."""

from collections.abc import Mapping
from typing import Any

from msgspec import Struct

from hearth.core.limits import Limit


class Error(Struct, frozen=True, gc=False):
    """One error. `code` and `text` are in the reply's body; `status` is the HTTP status."""

    code: int
    status: int
    text: str
    remedy: str
    wire_name: str = ""
    """Identifies the error in RPC responses. Defaults to the name of its constant."""


class Refused(Exception):
    """Raised to refuse a call; the HTTP server turns it into a reply.

    `more` has further keys of the reply's body, such as `retry_after` or `errors`. `headers` has
    further HTTP headers.
    """

    def __init__(
        self,
        error: Error,
        more: Mapping[str, Any] | None = None,
        headers: Mapping[str, str] | None = None,
    ) -> None:
        super().__init__(f"{error.code}: {error.text}")
        self.error = error
        self.more: Mapping[str, Any] = more or {}
        self.headers: Mapping[str, str] = headers or {}
        self.limit: Limit | None = None
        """The caller's rate limit, if the call was counted."""
        self.missing = 0
        """The permissions that the caller lacks, for the request log of a bot."""

    @property
    def body(self) -> dict[str, Any]:
        """The reply's body, before it is encoded as JSON."""
        return {"message": self.error.text, "code": self.error.code, **self.more}


def form_errors(*problems: tuple[tuple[str | int, ...], str, str]) -> dict[str, Any]:
    """Return the `errors` of a reply: a tree of keys and indices, with problems under `_errors`.

    Problems are (path, code, message). Several problems of one path are in one list. A problem of
    a whole list or object hides the problems inside it.
    """
    tree: dict[str, Any] = {}
    for path, code, message in problems:
        node = tree
        for key in path:
            if "_errors" in node or key == "_errors":
                break
            node = node.setdefault(_shortened(str(key)), {})
        else:
            if "_errors" not in node:
                node.clear()
            node.setdefault("_errors", []).append({"code": code, "message": _shortened(message)})
    return tree


def _shortened(text: str) -> str:
    """Return a text without its middle if it is very long, as when it quotes the request."""
    return text if len(text) <= 1000 else f"{text[:100]}…{text[-300:]}"
