"""`Expect: 100-continue` gets a 100 if the body is needed. Otherwise, its connection ends."""

import asyncio
import json
from collections.abc import AsyncGenerator, Iterator
from contextlib import asynccontextmanager

import pytest

from tests.support.harness import Server
from tests.support.variants import variants

JSON = {"Content-Type": "application/json"}
FORM = {"Content-Type": "application/x-www-form-urlencoded"}
MULTIPART = {"Content-Type": "multipart/form-data; boundary=b"}
TUS = {
    "Tus-Resumable": "1.0.0",
    "Content-Type": "application/offset+octet-stream",
    "Upload-Offset": "0",
}
MESSAGE = json.dumps({"content": "hi"}).encode()
FILE = (
    b'--b\r\nContent-Disposition: form-data; name="files[0]"; filename="a"\r\n\r\nhi\r\n--b--\r\n'
)


@pytest.fixture(scope="module", params=variants("2", "1"))
def server(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Server]:
    running = Server(tmp_path_factory.mktemp("expect"), HEARTH_SERVER_WORKERS=request.param).start()
    yield running
    running.stop()


class Connection:
    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.reader = reader
        self.writer = writer

    def send_head(
        self, line: str, headers: dict[str, str], size: int, version: str = "1.1"
    ) -> None:
        headers = {"Host": "x", "Expect": "100-Continue", "Content-Length": str(size), **headers}
        lines = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
        self.writer.write(f"{line} HTTP/{version}\r\n{lines}\r\n".encode())

    async def read_response(self) -> tuple[int, dict[str, str]]:
        head = await asyncio.wait_for(self.reader.readuntil(b"\r\n\r\n"), 10)
        status, *lines = head.decode().strip().split("\r\n")
        headers = dict(line.split(": ", 1) for line in lines)
        await self.reader.readexactly(int(headers.get("Content-Length", 0)))
        return int(status.split()[1]), headers


@asynccontextmanager
async def connect(server: Server) -> AsyncGenerator[Connection]:
    connection = Connection(*await asyncio.open_connection(server.host, server.port))
    try:
        yield connection
    finally:
        connection.writer.close()


async def test_each_reader_asks_for_its_body_and_no_refusal_does(server: Server) -> None:
    ann, eve = server.create_user("ann"), server.create_user("eve")
    _, channel = server.guild("Den", "ann")
    files = {"files": [{"filename": "a", "file_size": 2}] * 3}
    targets = (await ann.post(f"/channels/{channel}/attachments", files)).body["attachments"]
    whole, resumed, unused = (f"/upload/{target['upload_filename']}" for target in targets)
    webhook = (await ann.post(f"/channels/{channel}/webhooks", {"name": "Hook"})).body
    await ann.close()
    post = f"POST /api/v10/channels/{channel}/messages"
    login = {"Authorization": ann.token}

    async with connect(server) as connection:
        for line, headers, body, expected in (
            (post, login | JSON, MESSAGE, 200),
            (post, login | MULTIPART, FILE, 200),
            (f"PUT {whole}", {}, b"hi", 200),
            (f"PATCH {resumed}", TUS, b"hi", 204),
            (f"PATCH {resumed}", TUS | {"Upload-Offset": "1"}, b"i", 204),
            (f"POST /api/webhooks/{webhook['id']}/{webhook['token']}", JSON, MESSAGE, 204),
            ("POST /api/v10/oauth2/token", FORM, b"grant_type=client_credentials", 401),
        ):
            connection.send_head(line, headers, len(body))
            assert await connection.read_response() == (100, {}), line
            connection.writer.write(body)
            assert (await connection.read_response())[0] == expected, line

    for line, headers, size, expected in (
        (post, JSON, 2, 401),
        (post, login | JSON, 1 << 30, 413),
        (post, {"Authorization": eve.token} | MULTIPART, 1000, 403),
        ("POST /nowhere", JSON, 2, 404),
        ("GET /healthz", JSON, 2, 200),
        ("PUT /upload/unknown", {}, 2, 404),
        (f"PUT {unused}", {}, 3, 400),
        (f"PATCH {unused}", TUS, 3, 400),
        (f"PATCH {unused}", TUS | {"Upload-Offset": "1"}, 1, 409),
        (f"DELETE {unused}", TUS, 2, 204),
    ):
        async with connect(server) as connection:
            connection.send_head(line, headers, size)
            status, received = await connection.read_response()
            assert (status, received.get("Connection")) == (expected, "close"), line
            if size < 10:  # An impatient client sends the body anyway, and then another request.
                connection.writer.write(bytes(size) + b"GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n")
                assert await connection.reader.read() == b"", line


async def test_http_1_0_gets_no_interim_response(server: Server) -> None:
    async with connect(server) as connection:
        connection.send_head("POST /api/v10/auth/login", JSON, 2, version="1.0")
        await asyncio.sleep(0.1)
        connection.writer.write(b"{}")
        assert (await connection.read_response())[0] == 400
