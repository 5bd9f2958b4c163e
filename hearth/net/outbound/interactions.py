"""Sends interactions to the HTTP endpoints of applications."""

from collections.abc import AsyncIterable, AsyncIterator, Mapping

from aiohttp import (
    BodyPartReader,
    ClientError,
    ClientResponse,
    ClientSession,
    ClientTimeout,
    MultipartReader,
)
from aiohttp.http_exceptions import HttpProcessingError
from yarl import URL

from hearth.core.bots.interactions.ports import EndpointResponse, FileReceiver
from hearth.core.messages.files.attachments import MAX_ATTACHMENTS, Upload
from hearth.core.messages.files.blobs import CHUNK_BYTES
from hearth.core.messages.previews.ports import FetchError
from hearth.core.operations import MAX_BODY_BYTES
from hearth.net.outbound.policy import BlockedHostError, OutboundPolicy

HEADERS = {
    "User-Agent": "Hearth-Interactions/1.0",
    "Content-Type": "application/json",
    "Accept-Encoding": "identity",
}


class EndpointClient:
    """Implements the `InteractionTransport` port.

    Connections stay open for the next interaction.
    """

    def __init__(self, policy: OutboundPolicy) -> None:
        self._policy = policy
        self._session: ClientSession | None = None

    async def post(
        self,
        url: str,
        body: bytes,
        headers: Mapping[str, str],
        wait_s: float,
        receive: FileReceiver | None = None,
    ) -> EndpointResponse:
        """POST an interaction. Error messages never include the URL's path."""
        if self._session is None:
            # No connection limit, so that a slow endpoint cannot block the others.
            self._session = self._policy.create_session(
                connections=0, headers=HEADERS, auto_decompress=False
            )
        try:
            target = URL(url)
            if target.scheme != "https" and not self._policy.is_allowlisted(target):
                raise BlockedHostError("The URL must begin with https://.")
            async with self._session.post(
                target,
                data=body,
                headers=headers,
                allow_redirects=False,
                timeout=ClientTimeout(total=wait_s),
            ) as response:
                if response.status != 200:
                    return EndpointResponse(response.status)
                if receive is not None and response.content_type == "multipart/form-data":
                    return await _read_multipart(response, receive)
                return EndpointResponse(200, await _read_body(response.content.iter_any()))
        except BlockedHostError as error:
            raise FetchError(str(error)) from error
        except TimeoutError as error:
            raise FetchError("The endpoint did not answer in time.") from error
        except (ClientError, OSError, ValueError) as error:
            raise FetchError(f"The request failed with {type(error).__name__}.") from error

    async def close(self) -> None:
        """Close all connections."""
        if self._session is not None:
            await self._session.close()


async def _read_body(chunks: AsyncIterable[bytes]) -> bytes:
    body = bytearray()
    async for chunk in chunks:
        body += chunk
        if len(body) > MAX_BODY_BYTES:
            raise FetchError("The response is too large.")
    return bytes(body)


async def _read_multipart(response: ClientResponse, receive: FileReceiver) -> EndpointResponse:
    json, uploads = b"", list[Upload]()
    try:
        async for part in MultipartReader(response.headers, response.content):
            if not isinstance(part, BodyPartReader):
                raise ValueError("nested multipart")
            # Invalid UTF-8 arrives as surrogates. Encoding them raises a ValueError.
            f"{part.name}{part.filename}".encode()
            if part.name == "payload_json" and not json:
                json = await _read_body(_iter_chunks(part))
            elif part.filename is None or len(uploads) == MAX_ATTACHMENTS:
                raise ValueError("unexpected part")
            else:
                kind = part.headers.get("Content-Type")
                uploads.append(
                    await receive(part.name or "", part.filename, kind, _iter_chunks(part))
                )
    except (ValueError, AssertionError, LookupError, RuntimeError, HttpProcessingError) as error:
        text = f"The response must have payload_json and at most {MAX_ATTACHMENTS} files."
        raise FetchError(text) from error
    return EndpointResponse(200, json, tuple(uploads))


async def _iter_chunks(part: BodyPartReader) -> AsyncIterator[bytes]:
    while chunk := await part.read_chunk(CHUNK_BYTES):
        yield chunk
