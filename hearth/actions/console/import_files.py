"""Console operations for the import folder: listing exports and chunked uploads.

Chunks are forwarded like any other call, so in a cluster, files land on the coordinator's disk,
whichever worker or node the browser reached.
"""

from pathlib import PurePath

from hearth.actions.console.scopes import ConsoleScope
from hearth.core.errors import (
    IMPORT_FILE_IN_USE,
    NO_ROOM_FOR_UPLOAD,
    UNKNOWN_IMPORT_FILE,
    UNKNOWN_IMPORT_UPLOAD,
    ApiError,
    invalid_form,
)
from hearth.core.imports.forms import (
    MAX_CHUNK_BYTES,
    ImportChunk,
    ImportChunkQuery,
    ImportFileList,
    ImportFileObject,
    ImportFileRef,
    ImportUploadForm,
    ImportUploadObject,
)
from hearth.core.imports.models import ImportStatus
from hearth.core.imports.ports import (
    ImportFile,
    ImportFolder,
    InvalidChunkError,
    UnknownUploadError,
    UploadSpaceError,
)
from hearth.core.operations import operation
from hearth.core.rate_limits import Rate
from hearth.core.serialization import timestamp
from hearth.runtime.scopes import OperatorScope, Scope

_IN_USE_STATES = frozenset({ImportStatus.CHECKING, ImportStatus.RUNNING, ImportStatus.PAUSED})
"""States in which an export cannot be deleted. A stopped import may need it replaced."""


@operation()
async def list_import_files(scope: OperatorScope) -> ImportFileList:
    """List the exports in the import folder, and the unfinished uploads."""
    folder = _get_import_folder(scope)
    files = [
        ImportFileObject(
            name=entry.name,
            size=entry.size,
            received=entry.received,
            complete=not entry.upload,
            changed_at=timestamp(entry.changed_at_ms),
        )
        for entry in await folder.list()
    ]
    return ImportFileList(
        folder=folder.path,
        free_bytes=folder.available_bytes(),
        cluster=not folder.shared,
        files=files,
    )


@operation()
async def begin_import_upload(scope: OperatorScope, body: ImportUploadForm) -> ImportUploadObject:
    """Start uploading an export, or return the progress of an earlier attempt."""
    try:
        return _upload_object(
            await _get_import_folder(scope).begin_upload(body.name, body.size, body.fingerprint)
        )
    except UploadSpaceError as error:
        raise _disk_full_error(error) from None


@operation(
    "PUT",
    "/console/import-uploads/{upload}",
    rate=Rate(400, per=10),
    body_bytes=MAX_CHUNK_BYTES,
    extension=True,
)
async def put_import_piece(
    scope: ConsoleScope, upload: str, body: ImportChunk, query: ImportChunkQuery
) -> ImportUploadObject:
    """Append a chunk to an upload that was started in the console.

    Send the bytes as `application/octet-stream`. A chunk that does not start at `received` is
    ignored, so retries are safe. Only starting an upload requires a proof.
    """
    try:
        entry = await _get_import_folder(scope).append(
            upload, query.offset, body.data, deflated=query.deflated
        )
    except UnknownUploadError:
        raise ApiError(UNKNOWN_IMPORT_UPLOAD) from None
    except UploadSpaceError as error:
        raise _disk_full_error(error) from None
    except InvalidChunkError:
        text = "The chunk is damaged, or extends past the end of the file."
        raise invalid_form((("data",), "IMPORT_PIECE_INVALID", text)) from None
    return _upload_object(entry)


@operation()
async def delete_import_file(scope: OperatorScope, body: ImportFileRef) -> None:
    """Delete an export from the import folder, or an unfinished upload."""
    runtime, folder = scope.runtime, _get_import_folder(scope)
    path = PurePath(folder.path, body.name)
    for run in await runtime.metadata.list_import_runs():
        source_path = PurePath(folder.path, run.path)
        if run.path and run.state in _IN_USE_STATES and source_path.is_relative_to(path):
            raise ApiError(IMPORT_FILE_IN_USE)
    if "\0" in body.name or not await folder.delete(body.name):
        raise ApiError(UNKNOWN_IMPORT_FILE)


def _get_import_folder(scope: Scope) -> ImportFolder:
    folder = scope.runtime.imports.files
    if folder is None:
        raise ApiError(UNKNOWN_IMPORT_FILE)
    return folder


def _upload_object(entry: ImportFile) -> ImportUploadObject:
    return ImportUploadObject(
        upload=entry.upload, name=entry.name, size=entry.size, received=entry.received
    )


def _disk_full_error(error: UploadSpaceError) -> ApiError:
    return ApiError(NO_ROOM_FOR_UPLOAD, {"missing_bytes": error.missing_bytes})
