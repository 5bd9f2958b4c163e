"""Gateway sessions without a socket, for tests of who gets which event."""

from typing import Any

import msgspec

from hearth.core.events.base import GUEST_INTENTS, USER_INTENTS
from hearth.net.gateway import ready
from hearth.net.gateway.hub import Hub
from hearth.net.gateway.session import Session
from hearth.net.gateway.websocket.codec import PLAIN, encode_frames
from tests.support.actions.app import AppHarness


def open_hub(app: AppHarness) -> Hub:
    """Return a hub in the process where calls enter."""
    return Hub(app.entry, revoke=lambda session: None, invalidate=lambda session: None)


class Listener:
    """A user's session in one guild."""

    def __init__(self, hub: Hub, user_id: int, *, is_guest: bool) -> None:
        intents = GUEST_INTENTS if is_guest else USER_INTENTS
        self.hub, self.session = (
            hub,
            Session(f"s{user_id}", user_id, b"", intents=intents, bot=False),
        )

    async def join(self, guild_id: int) -> Any:
        """Enter a guild, and return it as READY has it."""
        guilds = await self.hub.load_guilds(self.session, [guild_id])
        (aggregate,) = self.hub.join(self.session, guilds, ())
        guild = ready.guild_object_for(self.session, aggregate, None)
        return msgspec.json.decode(msgspec.json.encode(guild))

    def take(self) -> list[tuple[str, Any]]:
        """Return the names and data of the events since the last call."""
        frames = [encode_frames([event], 1, PLAIN, 1 << 30, 0)[0] for event in self.session.events]
        self.session.events.clear()
        events = [msgspec.json.decode(frame[frame.index(b'{"', 2) :]) for frame in frames]
        return [(event["t"], event["d"]) for event in events]

    def take_names(self) -> list[str]:
        """Return the names of the events since the last call."""
        return [name for name, _ in self.take()]
