"""The import folder in the console: its exports, and uploads in pieces.

The pieces travel to the owner process like any other call. The folder is therefore on the machine
that runs the imports, whichever worker or node the browser has reached.
"""

from pathlib import PurePath

from hearth.actions.console.scopes import InConsole
from hearth.core.errors import Refused, invalid_form
from hearth.core.import_errors import (
    IMPORT_FILE_IN_USE,
    NO_ROOM_FOR_UPLOAD,
    UNKNOWN_IMPORT_FILE,
    UNKNOWN_IMPORT_UPLOAD,
)
from hearth.core.imports.state import State
from hearth.core.limits import Rate
from hearth.core.models.import_files import (
    PIECE_BYTES,
    ImportFileList,
    ImportFileNamed,
    ImportFileObject,
    ImportPiece,
    ImportPieceQuery,
    ImportUploadAsked,
    ImportUploadObject,
)
from hearth.core.operations import operation
from hearth.core.ports.import_folder import BadPiece, ImportFolder, Kept, NoRoom, NoUpload
from hearth.core.wire import timestamp
from hearth.world.scopes import AsOperator, Scope

_READING = frozenset({State.CHECKING, State.RUNNING, State.PAUSED})
"""The states in which an import needs its export. A stopped one may need another copy of it."""


@operation(name="list_import_files")
async def list_import_files(here: AsOperator) -> ImportFileList:
    """List the exports in the import folder, and the unfinished uploads."""
    folder = _folder(here)
    files = [
        ImportFileObject(
            name=each.name,
            size=each.size,
            received=each.received,
            complete=not each.upload,
            changed_at=timestamp(each.changed_at_ms),
        )
        for each in await folder.list()
    ]
    return ImportFileList(
        folder=folder.path, free_bytes=folder.room_bytes(), cluster=not folder.shared, files=files
    )


@operation(name="begin_import_upload")
async def begin_import_upload(here: AsOperator, body: ImportUploadAsked) -> ImportUploadObject:
    """Start the upload of an export, or return how far its earlier upload has come."""
    try:
        return _upload_object(await _folder(here).begin(body.name, body.size, body.fingerprint))
    except NoRoom as lack:
        raise _no_room(lack) from None


@operation(
    "PUT", "/console/import-uploads/{upload}", rate=Rate(400, per=10), body_bytes=PIECE_BYTES
)
async def put_import_piece(
    here: InConsole, upload: str, body: ImportPiece, query: ImportPieceQuery
) -> ImportUploadObject:
    """Add a piece to an upload that an operator has begun in the console.

    Send the bytes as `application/octet-stream`. A piece that does not start at `received` is
    ignored, so repeating a request does no harm. Only the start of an upload needs a proof.
    """
    try:
        kept = await _folder(here).append(upload, query.offset, body.data, deflated=query.deflated)
    except NoUpload:
        raise Refused(UNKNOWN_IMPORT_UPLOAD) from None
    except NoRoom as lack:
        raise _no_room(lack) from None
    except BadPiece:
        text = "The piece is damaged, or reaches beyond the end of the file."
        raise invalid_form((("data",), "IMPORT_PIECE_INVALID", text)) from None
    return _upload_object(kept)


@operation(name="delete_import_file")
async def delete_import_file(here: AsOperator, body: ImportFileNamed) -> None:
    """Delete an export from the import folder, or an unfinished upload."""
    world, folder = here.world, _folder(here)
    path = PurePath(folder.path, body.name)
    for run in await world.directory.import_runs():
        read = PurePath(folder.path, run.path)
        if run.path and run.state in _READING and read.is_relative_to(path):
            raise Refused(IMPORT_FILE_IN_USE)
    if "\0" in body.name or not await folder.delete(body.name):
        raise Refused(UNKNOWN_IMPORT_FILE)


def _folder(here: Scope) -> ImportFolder:
    folder = here.world.importing.files
    if folder is None:
        raise Refused(UNKNOWN_IMPORT_FILE)
    return folder


def _upload_object(kept: Kept) -> ImportUploadObject:
    return ImportUploadObject(
        upload=kept.upload, name=kept.name, size=kept.size, received=kept.received
    )


def _no_room(lack: NoRoom) -> Refused:
    return Refused(NO_ROOM_FOR_UPLOAD, {"missing_bytes": lack.missing_bytes})
