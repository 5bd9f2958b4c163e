"""The voice gateway's source of media addresses."""

from typing import Protocol

from hearth.core.voice.ports import Advertisement, MediaEndpoint
from hearth.net.voice.protocol import VoiceClientInfo


class AddressSource(Protocol):
    """Knows where clients currently reach the media server."""

    advertisement: Advertisement

    async def wait_ready(self) -> None:
        """Wait briefly for the first lookup of new hostnames."""
        ...

    def select(self, client: VoiceClientInfo) -> MediaEndpoint:
        """Return the endpoint for a bot."""
        ...
