"""Interfaces for storing interactions and delivering them over HTTP."""

from collections.abc import AsyncIterable, Awaitable, Callable, Mapping
from typing import Protocol

from msgspec import Struct

from hearth.core.bots.interactions.models import EphemeralMessage, Interaction
from hearth.core.messages.files.attachments import Upload


class InteractionStore(Protocol):
    """Acknowledged interactions and ephemeral messages."""

    async def get_interaction(self, id: int) -> Interaction | None:
        """Return an acknowledged interaction, or None."""
        ...

    async def get_ephemeral_message(self, id: int) -> EphemeralMessage | None:
        """Return an ephemeral message, or None."""
        ...

    async def list_interactions_before(self, id: int, limit: int) -> list[Interaction]:
        """Return up to `limit` interactions with a smaller ID, oldest first."""
        ...

    async def list_ephemeral_messages_before(self, id: int, limit: int) -> list[EphemeralMessage]:
        """Return up to `limit` ephemeral messages with a smaller ID, oldest first."""
        ...


class EndpointResponse(Struct, gc=False):
    """The response of an endpoint: its status, its JSON, and the files of a multipart body."""

    status: int
    json: bytes = b""
    uploads: tuple[Upload, ...] = ()


FileReceiver = Callable[[str, str, str | None, AsyncIterable[bytes]], Awaitable[Upload]]
"""Stores a file, given its form field name, file name, content type and content."""


class InteractionTransport(Protocol):
    """Sends interactions to developer-supplied URLs, but never to internal hosts."""

    async def post(
        self,
        url: str,
        body: bytes,
        headers: Mapping[str, str],
        wait_s: float,
        receive: FileReceiver | None = None,
    ) -> EndpointResponse:
        """POST JSON without following redirects. Raises if the endpoint is unreachable."""
        ...
