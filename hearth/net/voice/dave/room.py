"""Connects the participants of one room to its MLS group, while the call is encrypted."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Mapping
from math import inf
from typing import TYPE_CHECKING, Protocol

from hearth.core.guilds.channels import Channel
from hearth.core.voice.encryption import EncryptionProblem, encryption_mode, encryption_status
from hearth.net.voice.dave import messages
from hearth.net.voice.dave.messages import DaveMessage
from hearth.net.voice.participants import Participant

if TYPE_CHECKING:
    from hearth.net.voice.dave.group import DaveGroup

logger = logging.getLogger(__name__)

PLAINTEXT_GRACE_S = 3.0
"""Libraries send plain frames until their first transition is executed."""

RECONNECT_GRACE_S = 5.0
"""A call stays unencrypted for this long while its bots reconnect after a downgrade."""

LEAVE_DELAY_S = 0.5
"""Browsers are busy redrawing the call after a leave, and a key that they get late causes a gap."""

MAX_EXPECTED_RESPONSES = 256


class EncryptionHost(Protocol):
    """The voice gateway, as `RoomEncryption` uses it."""

    def apply_permissions(self, participant: Participant) -> None:
        """Pass a participant's frame policy to the media server."""
        ...

    def reconnect(self, participant: Participant) -> None:
        """Remove a participant, and give its client a new token."""
        ...

    def expel(self, participant: Participant, problem: EncryptionProblem) -> None:
        """Remove a participant that cannot take part in the encrypted call."""
        ...


class RoomEncryption:
    """Starts and ends encryption as participants and the channel's mode change."""

    def __init__(self, host: EncryptionHost, channel: Channel, now: Callable[[], float]) -> None:
        self.status = encryption_status(channel, (), ())
        self.participants: dict[int, Participant] = {}
        self._host = host
        self._channel = channel
        self._now = now
        self._introduced: set[Participant] = set()
        """The participants that have been told the protocol version."""
        self._group: DaveGroup | None = None
        self._upgrade_at = -inf
        self._advance_at = inf
        self._timer: asyncio.TimerHandle | None = None

    @property
    def version(self) -> int:
        """The protocol version for opcode 4."""
        return messages.PROTOCOL_VERSION if self.status.encrypted else 0

    def add(self, participant: Participant) -> None:
        """Add a participant before it can exchange media. This may end encryption."""
        self.participants[participant.user_id] = participant
        self._update_status()

    def announce(self, participant: Participant) -> None:
        """Send the status to a client that understands it, unless it still awaits opcode 2."""
        if participant.dave_json and participant.is_ready:
            participant.send(messages.ENCRYPTION_STATUS, self.status)

    def introduce(self, participant: Participant) -> None:
        """Start the key exchange with a client that has received opcodes 4 and 11."""
        if participant not in self._introduced:
            self._introduced.add(participant)
            if self.status.encrypted:
                self._join_group(participant)

    def remove(self, participant: Participant) -> None:
        """Remove a participant. Leaves in quick succession share a key change."""
        del self.participants[participant.user_id]
        self._introduced.discard(participant)
        if self._group is not None:
            self._group.leave(participant.user_id, self._now())
        if not self.participants:
            self._schedule(inf)
            self._group = None  # Its callbacks form a reference cycle.
        else:
            self._schedule(min(LEAVE_DELAY_S, self._advance_at - self._now()))

    def set_channel(self, channel: Channel) -> None:
        """Apply the channel's mode."""
        if channel is self._channel:
            return
        self._channel = channel
        if self.status.mode == "off" and encryption_mode(channel) != "off":
            for participant in list(self.participants.values()):
                if participant.dave_json and not participant.supports_dave:
                    self._host.reconnect(participant)  # It had no reason to load its MLS library.
        self._update_status()

    def resume(self, participant: Participant) -> None:
        """Recover from responses that were lost with a participant's socket."""
        if self._group is not None:
            self._group.resume(participant.user_id, self._now())
            self._schedule(0)

    def receive(self, participant: Participant, message: DaveMessage) -> None:
        """Handle a handshake message. An invalid one removes its sender."""
        if self._group is None:
            return
        try:
            self._group.receive(participant.user_id, message, self._now())
        except ValueError as error:
            logger.info("DAVE message rejected user=%d reason=%s", participant.user_id, error)
            self._host.expel(participant, "malformed")
        else:
            self._schedule(0)

    def can_encrypt(self, participant: Participant) -> bool:
        """Return whether a participant has had its key for long enough to be using it."""
        keyed_at = inf if self._group is None else self._group.keyed_at(participant.user_id)
        return self._now() - keyed_at >= PLAINTEXT_GRACE_S

    def _update_status(self) -> None:
        everyone = list(self.participants.values())
        bot_ids = [p.user_id for p in everyone if p.is_bot]
        members = [p for p in everyone if not p.is_guest]  # A guest never ends encryption.
        incapable_ids = [p.user_id for p in members if not (p.supports_dave and p.dave_json)]
        before, self.status = self.status, encryption_status(self._channel, bot_ids, incapable_ids)
        if self.status == before:
            return
        is_switch = self.status.encrypted != before.encrypted
        for participant in everyone:
            if self.status.encrypted and not participant.supports_dave:
                self._host.expel(participant, "unsupported")
            elif is_switch and participant in self._introduced and not participant.dave_json:
                # discord.py ignores an upgrade, and Pycord a downgrade.
                self._host.reconnect(participant)
                self._upgrade_at = self._now() + RECONNECT_GRACE_S
            else:
                if self.status.frames != before.frames:
                    self._host.apply_permissions(participant)
                self.announce(participant)
        if is_switch and self.status.encrypted:
            for participant in everyone:
                if participant in self._introduced:
                    self._join_group(participant)
        elif is_switch and self._group is not None:
            self._group.downgrade()
            self._group = None

    def _join_group(self, participant: Participant) -> None:
        if self._group is None:
            from hearth.net.voice.dave.group import DaveGroup  # It loads `cryptography`.

            self._group = DaveGroup(self._channel.id, self._send, self._activity)
        self._group.join(participant.user_id, self._now(), is_browser=participant.dave_json)
        self._schedule(0)

    def _activity(self, user_id: int) -> float:
        """Rank how noticeable a pause in a participant's media would be."""
        participant = self.participants[user_id]
        if participant.speaking or participant.is_sharing_screen:
            return inf
        return participant.permissions.audio_in + participant.permissions.audio_out

    def _send(self, user_id: int, op: int, data: bytes | Mapping[str, int | bytes]) -> None:
        participant = self.participants[user_id]
        if (
            op in messages.REQUEST_OPCODES
            and participant.expected_responses < MAX_EXPECTED_RESPONSES
        ):
            participant.expected_responses += 1
        if not isinstance(data, bytes):
            participant.send(op, data)
        elif participant.dave_json:
            participant.send(op, {"data": data})
        else:
            participant.send_binary(op, data)

    def _schedule(self, delay_s: float) -> None:
        self._advance_at = self._now() + delay_s
        if self._timer is not None:
            self._timer.cancel()
        if delay_s < inf:
            self._timer = asyncio.get_running_loop().call_later(delay_s, self._advance)

    def _advance(self) -> None:
        if not self.status.encrypted and (delay_s := self._upgrade_at - self._now()) > 0:
            self._schedule(delay_s)
            return
        self._update_status()
        if (group := self._group) is not None:
            now = self._now()
            for user_id, problem in group.offenders(now).items():
                self._host.expel(self.participants[user_id], problem)
            self._schedule(group.advance(now) - now)
