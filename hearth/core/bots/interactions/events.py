"""Interaction events (Discord topic "Gateway events", and discord-userdoccers).

The leader prerenders the large ones, because the session's process may have no replica of the
channel: a bot can have commands in a guild without being a member.
"""

from typing import Any

from msgspec import Raw

from hearth.core.events.base import USERS_ONLY_INTENT, EventContext, event
from hearth.core.users.events import UserEvent

REASON_TIMEOUT = 2
"""The `reason_code` for a bot that did not respond in time."""


class PrerenderedEvent(UserEvent):
    """A single-user event whose `d` is already encoded."""

    json: bytes

    def data(self, context: EventContext) -> Any:
        return Raw(self.json)


@event("INTERACTION_CREATE", to="user")
class InteractionCreate(PrerenderedEvent):
    """A user used a command, component or modal of the bot. The user gets `id` and `nonce`."""

    guild_id: int = 0

    @property
    def shard_key(self) -> int:
        return self.guild_id


@event("INTERACTION_SUCCESS", intent=USERS_ONLY_INTENT, to="user")
class InteractionSuccess(UserEvent):
    """The bot responded to the user's interaction."""

    id: int
    nonce: str | int | None

    def data(self, context: EventContext) -> Any:
        return {"id": str(self.id), "nonce": self.nonce}


@event("INTERACTION_FAILURE", intent=USERS_ONLY_INTENT, to="user")
class InteractionFailure(InteractionSuccess):
    """The bot did not respond to the user's interaction in time, or is `offline`."""

    offline: bool = False

    def data(self, context: EventContext) -> Any:
        return super().data(context) | {"reason_code": REASON_TIMEOUT, "offline": self.offline}


@event("INTERACTION_MODAL_CREATE", intent=USERS_ONLY_INTENT, to="user")
class InteractionModalCreate(PrerenderedEvent):
    """The bot responded to the user's interaction with a modal."""


@event("APPLICATION_COMMAND_AUTOCOMPLETE_RESPONSE", intent=USERS_ONLY_INTENT, to="user")
class AutocompleteResponse(PrerenderedEvent):
    """The bot suggests values for the option that the user is typing."""


# Ephemeral events reuse other events' names, so they are not registered in `EVENTS`.


class EphemeralCreate(PrerenderedEvent):
    """A bot sent the user an ephemeral message."""

    name, intent, to = "MESSAGE_CREATE", USERS_ONLY_INTENT, "user"


class EphemeralUpdate(PrerenderedEvent):
    """A bot edited an ephemeral message."""

    name, intent, to = "MESSAGE_UPDATE", USERS_ONLY_INTENT, "user"


class EphemeralDelete(PrerenderedEvent):
    """A bot deleted an ephemeral message."""

    name, intent, to = "MESSAGE_DELETE", USERS_ONLY_INTENT, "user"
