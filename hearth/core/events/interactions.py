"""Events of interactions (Discord topic "Gateway events", and discord-userdoccers).

The owner of the channel renders the large ones, because the process with the session may have no
copy of the channel: a bot can have commands in a guild without being a member.
"""

from typing import Any

from msgspec import Raw

from hearth.core.events.base import PEOPLE, Context, event
from hearth.core.events.social import ToUser
from hearth.core.wire_names import wire_name

TIMEOUT = 2
"""The `reason_code` of a failure if the bot did not answer in time."""


class Rendered(ToUser):
    """An event for one user whose `d` is JSON already."""

    json: bytes

    def data(self, at: Context) -> Any:
        return Raw(self.json)


@event("INTERACTION_CREATE", to="user")
@wire_name("InteractionCreate")
class InteractionCreate(Rendered):
    """A person used a command, component or modal of the bot. The person gets `id` and `nonce`."""

    guild_id: int = 0

    @property
    def shard_key(self) -> int:
        return self.guild_id


@event("INTERACTION_SUCCESS", intent=PEOPLE, to="user")
@wire_name("InteractionSuccess")
class InteractionSuccess(ToUser):
    """The bot has answered the user's interaction."""

    id: int
    nonce: str | int | None

    def data(self, at: Context) -> Any:
        return {"id": str(self.id), "nonce": self.nonce}


@event("INTERACTION_FAILURE", intent=PEOPLE, to="user")
@wire_name("InteractionFailure")
class InteractionFailure(InteractionSuccess):
    """The bot did not answer the user's interaction in time. `offline` can tell why."""

    offline: bool = False

    def data(self, at: Context) -> Any:
        return super().data(at) | {"reason_code": TIMEOUT, "offline": self.offline}


@event("INTERACTION_MODAL_CREATE", intent=PEOPLE, to="user")
@wire_name("InteractionModalCreate")
class InteractionModalCreate(Rendered):
    """The bot has answered the user's interaction with a modal."""


@event("APPLICATION_COMMAND_AUTOCOMPLETE_RESPONSE", intent=PEOPLE, to="user")
@wire_name("AutocompleteResponse")
class AutocompleteResponse(Rendered):
    """The bot suggests values for the option that the user is typing."""


# Ephemeral messages have the names of other events, so `EVENTS` does not list them.


@wire_name("EphemeralCreate")
class EphemeralCreate(Rendered):
    """A bot sent the user an ephemeral message."""

    name, intent, to = "MESSAGE_CREATE", PEOPLE, "user"


@wire_name("EphemeralUpdate")
class EphemeralUpdate(Rendered):
    """A bot edited an ephemeral message."""

    name, intent, to = "MESSAGE_UPDATE", PEOPLE, "user"


@wire_name("EphemeralDelete")
class EphemeralDelete(Rendered):
    """A bot deleted an ephemeral message."""

    name, intent, to = "MESSAGE_DELETE", PEOPLE, "user"
