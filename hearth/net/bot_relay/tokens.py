"""The stand-in token, which works only through a relay that has the real one."""

import hmac
import json
import re
from base64 import urlsafe_b64encode
from contextlib import suppress

_TOKEN = re.compile(r"[\w-]+\.[\w-]+\.[\w-]+", re.ASCII)
_IDENTIFY, _RESUME = 2, 6


class BotToken:
    """A real token and its stand-in. The stand-in never changes, so config files can hold it."""

    def __init__(self, text: str) -> None:
        """Parse a token as people paste it. Raises ValueError."""
        self.real = text.strip().strip("\"'").removeprefix("Bot ")
        if not _TOKEN.fullmatch(self.real):
            raise ValueError("not a token")
        # Libraries read the bot's ID from the first part.
        public_parts = self.real.rpartition(".")[0]
        digest = hmac.digest(self.real.encode(), b"stand-in token", "sha256")
        self.stand_in = f"{public_parts}.{urlsafe_b64encode(digest).decode().rstrip('=')}"

    def conceal(self, text: str) -> str:
        """Replace the real token in an argument or environment variable."""
        return text.replace(self.real, self.stand_in)

    def reveal(self, credentials: str) -> str:
        """Replace the stand-in in `TOKEN` or `Bot TOKEN`."""
        scheme, space, token = credentials.strip().rpartition(" ")
        is_stand_in = token.isascii() and hmac.compare_digest(token, self.stand_in)
        return scheme + space + self.real if is_stand_in else credentials

    def reveal_in_login(self, frame: bytes) -> bytes:
        """Replace the token of IDENTIFY or RESUME. Any other field could be echoed or published."""
        if b'"token"' in frame:
            with suppress(ValueError, TypeError, LookupError, AttributeError):
                payload = json.loads(frame)
                if payload["op"] in (_IDENTIFY, _RESUME):
                    payload["d"]["token"] = self.reveal(payload["d"]["token"])
                    return json.dumps(payload, ensure_ascii=False, separators=(",", ":")).encode()
        return frame
