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

from hearth.core.models.attachments import MOST_FILES, Upload
from hearth.core.operations import BODY_BYTES
from hearth.core.ports.blobs import PIECE_BYTES
from hearth.core.ports.interactions import EndpointAnswer, FileReceiver
from hearth.core.ports.web import Unreachable
from hearth.net.outside.addresses import Outside, Refused

HEADERS = {
    "User-Agent": "Hearth-Interactions/1.0",
    "Content-Type": "application/json",
    "Accept-Encoding": "identity",
}


class EndpointClient:
    """Implements the `Endpoints` port. Connections stay open for the next interaction."""

    def __init__(self, outside: Outside) -> None:
        self._outside = outside
        self._session: ClientSession | None = None

    async def post(
        self,
        url: str,
        body: bytes,
        headers: Mapping[str, str],
        wait_s: float,
        receive: FileReceiver | None = None,
    ) -> EndpointAnswer:
        """See the port. The text of an error never has the path of the address."""
        if self._session is None:
            # Without a limit of connections, a slow endpoint cannot hold up the others.
            self._session = self._outside.session(
                connections=0, headers=HEADERS, auto_decompress=False
            )
        try:
            address = URL(url)
            if address.scheme != "https" and not self._outside.is_allowed(address):
                raise Refused("The address must begin with https://.")
            async with self._session.post(
                address,
                data=body,
                headers=headers,
                allow_redirects=False,
                timeout=ClientTimeout(total=wait_s),
            ) as response:
                if response.status != 200:
                    return EndpointAnswer(response.status)
                if receive is not None and response.content_type == "multipart/form-data":
                    return await _with_files(response, receive)
                return EndpointAnswer(200, await _whole(response.content.iter_any()))
        except Refused as error:
            raise Unreachable(str(error)) from error
        except TimeoutError as error:
            raise Unreachable("The endpoint did not answer in time.") from error
        except (ClientError, OSError, ValueError) as error:
            raise Unreachable(f"The request failed with {type(error).__name__}.") from error

    async def close(self) -> None:
        """Close all connections."""
        if self._session is not None:
            await self._session.close()


async def _whole(chunks: AsyncIterable[bytes]) -> bytes:
    body = bytearray()
    async for chunk in chunks:
        body += chunk
        if len(body) > BODY_BYTES:
            raise Unreachable("The response is too large.")
    return bytes(body)


async def _with_files(response: ClientResponse, receive: FileReceiver) -> EndpointAnswer:
    json, uploads = b"", list[Upload]()
    try:
        async for part in MultipartReader(response.headers, response.content):
            if not isinstance(part, BodyPartReader):
                raise ValueError("nested multipart")
            # Invalid UTF-8 arrives as surrogates. Encoding them raises a ValueError.
            f"{part.name}{part.filename}".encode()
            if part.name == "payload_json" and not json:
                json = await _whole(_chunks(part))
            elif part.filename is None or len(uploads) == MOST_FILES:
                raise ValueError("unexpected part")
            else:
                kind = part.headers.get("Content-Type")
                uploads.append(await receive(part.name or "", part.filename, kind, _chunks(part)))
    except (ValueError, AssertionError, LookupError, RuntimeError, HttpProcessingError) as error:
        text = f"The response must have payload_json and at most {MOST_FILES} files."
        raise Unreachable(text) from error
    return EndpointAnswer(200, json, tuple(uploads))


async def _chunks(part: BodyPartReader) -> AsyncIterator[bytes]:
    while chunk := await part.read_chunk(PIECE_BYTES):
        yield chunk
