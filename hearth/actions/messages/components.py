"""Components in a place: the senders that may use them, and the things that selects offer."""

from collections.abc import Mapping

from hearth.core.components.uses import Offered
from hearth.core.errors import invalid_form
from hearth.core.models.messages import MessageFields
from hearth.core.permissions import P
from hearth.world.scopes import InChannel


def require_bot(here: InChannel, body: MessageFields) -> None:
    """Refuse components from people: nothing would answer their buttons."""
    if body.components and here.who.kind == "user":
        text = "Only bots and webhooks can send components."
        raise invalid_form((("components",), "COMPONENT_SENDER_NOT_ALLOWED", text))


def offered_in(here: InChannel, files: Mapping[str, int] | None = None) -> Offered:
    """Return what the caller can choose here: members, roles, and the channels that they see."""
    snapshot = here.snapshot

    def channel_type(channel_id: int) -> int | None:
        channel = snapshot.channel(channel_id)
        seen = channel is not None and here.permissions_in(channel) & P.VIEW_CHANNEL
        return channel.type if channel and seen else None

    roles = () if snapshot.guild is None else snapshot.roles
    return Offered(
        users=snapshot.members, roles=roles, channel_type=channel_type, files=files or {}
    )
