"""The limits that the operator sets. The defaults are Discord's highest paid values."""

from msgspec import Struct

from hearth.core.errors import ApiError, ErrorSpec, invalid_form
from hearth.core.operations import Principal

BOT_MESSAGE_LENGTH = 2000
"""Libraries split long text at this length, so it never changes for bots and webhooks."""

MAX_MESSAGE_LENGTH = 16_000
"""The highest value of `limits.message_length`."""

ENVELOPE_BYTES = 16 << 10
"""A ciphertext's room for its readers, its signature and the entries of ten files."""


class ContentLimits(Struct, frozen=True, kw_only=True):
    """Characters per user message, and expressions per guild. `emojis` is per kind of emoji."""

    message_length: int = 4000
    emojis: int = 250
    stickers: int = 60
    sounds: int = 48

    @property
    def import_length(self) -> int:
        """The length at which imports cut text. Discord's messages always fit."""
        return max(self.message_length, ContentLimits().message_length)

    @property
    def ciphertext_bytes(self) -> int:
        """The size limit of an encrypted message, so that it costs about as much as a plain one."""
        return 4 * self.import_length + ENVELOPE_BYTES

    def check_message(
        self, author: Principal, content: object, previous: str = "", path: tuple[str, ...] = ()
    ) -> None:
        """Reject text that is too long. An edit may keep the length of the `previous` text."""
        limit = self.message_length if author.kind == "user" else BOT_MESSAGE_LENGTH
        if isinstance(content, str) and len(content) > limit and len(content) > len(previous):
            text = f"Must be {max(limit, len(previous))} or fewer in length."
            raise invalid_form(((*path, "content"), "BASE_TYPE_MAX_LENGTH", text))


def require_free_slot(used: int, limit: int, error: ErrorSpec) -> None:
    """Reject one more expression than the limit, with an error that names it."""
    if used >= limit:
        raise ApiError(error, {"message": f"{error.text} ({limit})"})
