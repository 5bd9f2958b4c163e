"""The cases of the REST API, and of the operations behind the operator's console."""

import json
from collections.abc import AsyncIterator, Callable, Iterator
from functools import partial
from typing import Any
from urllib.parse import urlsplit

import aiohttp

from hearth.core.messages.files.blobs import CHUNK_BYTES
from hearth.core.operations import OPERATIONS
from hearth.net.admin_client import send_admin_request
from perf.support.harness import BenchmarkError
from perf.support.wide import files
from perf.support.wide.fixture import Call, Case, Fixture
from perf.support.wide.inputs import DOWNLOADS, FILE_INPUTS, INPUTS, WITH_FILES
from perf.support.wide.templates import Filler
from tests.support.growth.cases import all_cases
from tests.support.sweeps.requests import Request

Files = Callable[[Filler], list[files.File]]


def list_rest_cases() -> Iterator[Case]:
    """Yield the growth sweep's requests, and those whose input grows too."""
    for case in all_cases():
        if case.request is not None and OPERATIONS[case.request.name].path:
            yield Case(case.label, partial(_prepare, case.request, files.icon), case.job)
    for label, request in INPUTS.items():
        yield Case(label, partial(_prepare, request, files.icon))
    for label, (request, create_files) in FILE_INPUTS.items():
        yield Case(label, partial(_prepare, request, create_files))
    for label, (create_files, query) in DOWNLOADS.items():
        yield Case(label, partial(_prepare_download, create_files, query))


def list_console_cases() -> Iterator[Case]:
    """Yield the growth sweep's requests that only an operator can send."""
    for case in all_cases():
        if case.request is not None and case.request.by == "operator":
            yield Case(case.label, partial(_prepare_for_operator, case.request), case.job)


async def _fill(request: Request, fixture: Fixture) -> dict[str, Any]:
    await fixture.tenant.id(request.by)
    parts = await fixture.filler.fill(request.parts)
    for kind in request.given:
        await fixture.tenant.get(kind)
    return parts


async def _stream(content: bytes) -> AsyncIterator[bytes]:
    """Yield a file in chunks. The socket's copy of all of it would count as the server's memory."""
    for start in range(0, len(content), CHUNK_BYTES):
        yield content[start : start + CHUNK_BYTES]


async def _prepare(request: Request, create_files: Files, fixture: Fixture) -> Call:
    operation, parts = OPERATIONS[request.name], await _fill(request, fixture)
    headers = {"Accept-Encoding": "gzip", "X-GitHub-Event": "push"}
    if request.by != "anonymous":
        headers["Authorization"] = await fixture.get_token(request.by)
    data: object = None
    if request.file:
        data = form = aiohttp.FormData({"payload_json": json.dumps(parts["body"])})
        for index, file in enumerate(create_files(fixture.filler)):
            form.add_field(request.file.format(index), _stream(file.content), filename=file.name)
    elif operation.body is not None:
        data = json.dumps(parts["body"]).encode()
        headers["Content-Type"] = "application/json"
    path = f"/api/v10{operation.path.format_map(parts['path'])}"
    send = partial(fixture.browser.request, operation.method, path)
    return partial(send, params=parts["query"], data=data, headers=headers)


async def _prepare_download(create_files: Files, query: str, fixture: Fixture) -> Call:
    upload = await _prepare(WITH_FILES, create_files, fixture)
    await fixture.clients.run(upload())
    newest, *_ = await fixture.tenant.call("list_messages")
    url = urlsplit(str(newest["attachments"][0]["proxy_url"]))
    return partial(fixture.browser.request, "GET", f"{url.path}?{url.query}{query}")


async def _prepare_for_operator(request: Request, fixture: Fixture) -> Call:
    parts = await _fill(request, fixture)
    params = {name: int(value) for name, value in parts["path"].items()}
    call = {"operation": request.name, "params": params, "body": parts["body"]}

    async def send() -> None:
        reply = send_admin_request(fixture.copy.data / "admin.sock", call)
        if "error" in reply:
            raise BenchmarkError(json.dumps(reply["error"]))

    return send
