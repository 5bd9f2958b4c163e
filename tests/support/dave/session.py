"""A sans-I/O DAVE client on top of davey, the MLS library of discord.py and discord.js."""

import re
from contextlib import suppress
from typing import Any

import davey

from hearth.net.voice.dave.mls import vector

Response = tuple[int, Any]
"""An opcode, with MLS data or JSON fields."""


class DaveClient:
    """Responds to the server as the whitepaper describes, or as the web client does."""

    def __init__(self, user_id: int, channel_id: int, *, is_browser: bool = False) -> None:
        self.is_browser = is_browser
        self.user_id, self.channel_id = user_id, channel_id
        self.session = davey.DaveSession(1, user_id, channel_id)
        self.transition_id = 0
        self.failures = 0

    @property
    def roster(self) -> set[int]:
        """The members of its group."""
        return {*map(int, self.session.get_user_ids())} if self.session.ready else set()

    def reset(self) -> list[Response]:
        """Start over with a new key package."""
        self.session.reinit(1, self.user_id, self.channel_id)
        return [(26, self.session.get_serialized_key_package())]

    def report(self) -> list[Response]:
        """Report the last commit as invalid."""
        self.failures += 1
        return [(31, {"transition_id": self.transition_id}), *self.reset()]

    def receive(self, op: int, d: Any) -> list[Response]:
        """Return the responses to a message."""
        session = self.session
        try:
            if op == 24:
                return self.reset()
            if op == 25:
                session.set_external_sender(d)
            elif op == 21 and not d["protocol_version"]:
                session.reset()
            elif op == 27:
                kinds = davey.ProposalsOperationType
                result = session.process_proposals(kinds.revoke if d[0] else kinds.append, d[1:])
                return [(28, result.commit + (result.welcome or b""))] if result else []
            elif op == 29 and isinstance(d, dict):
                with suppress(ValueError):  # As in `storeProposals` of the web client.
                    unterminated = vector(d["proposals"] + b"\0")
                    session.process_proposals(davey.ProposalsOperationType.append, unterminated)
                return self.receive(op, d["data"])
            elif op in (29, 30):
                self.transition_id = int.from_bytes(d[:2])
                (session.process_commit if op == 29 else session.process_welcome)(d[2:])
                return [(23, {"transition_id": self.transition_id})]
        except ValueError as error:
            if not (self.is_browser and re.search("NoMatchingKeyPackage|PendingGroup", str(error))):
                return self.report()
        return []

    def encrypt(self, frame: bytes) -> bytes:
        """Encrypt an Opus frame. Like the libraries, leave it plain without a key."""
        return self.session.encrypt_opus(frame) if self.session.ready else frame

    def decrypt(self, user_id: int, frame: bytes) -> bytes | None:
        """Return another user's Opus frame, or None if it cannot be decrypted."""
        try:
            return self.session.decrypt(user_id, davey.MediaType.audio, frame)
        except ValueError:
            return None
