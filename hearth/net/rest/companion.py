"""Offers the companion for download, from the data directory or from the release."""

from pathlib import Path

from aiohttp import web

from hearth.core.errors import ROUTE_NOT_FOUND, ApiError

PREFIX = "/companion/"

FILES = {
    "windows-amd64": "hearth-companion-windows-amd64.exe",
    "linux-amd64": "hearth-companion-linux-amd64",
    "linux-arm64": "hearth-companion-linux-arm64",
    "licenses": "hearth-companion.licenses.txt",
}
"""The names have no version, so that links to the latest release keep working."""

RELEASE_URL_FILE = Path(__file__).parents[2] / "companion.url"
"""Has the URL of the release's directory, if the release includes the companion."""

_HEADERS = {"Cache-Control": "no-cache", "X-Content-Type-Options": "nosniff"}


def respond(path: str, data: Path | None) -> web.StreamResponse:
    """Return a file, or for the bare prefix, the URLs of all available files. Reads the disk."""
    candidates = [] if data is None else [data / "companion" / name for name in FILES.values()]
    local = {file.name: file for file in candidates if file.is_file()}
    if path == PREFIX:
        release = RELEASE_URL_FILE.read_text().strip() if RELEASE_URL_FILE.exists() else ""
        urls = {
            key: (PREFIX if name in local else release) + name
            for key, name in FILES.items()
            if name in local or release
        }
        return web.json_response(urls, headers=_HEADERS)
    file = local.get(path.removeprefix(PREFIX))
    if file is None:
        raise ApiError(ROUTE_NOT_FOUND)
    download = {"Content-Type": "application/octet-stream", "Content-Disposition": "attachment"}
    return web.FileResponse(file, headers=_HEADERS | download)
