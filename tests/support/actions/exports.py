"""Guild and user exports."""

import asyncio
import json
import zipfile
from pathlib import Path
from typing import Any

import pytest

from hearth.core.operator.exports import COMPLETED
from tests.support.actions.app import AppHarness
from tests.support.paths import GOLDEN_EXPORTS

GOLDEN = GOLDEN_EXPORTS / "export_1.zip"
"""An export of version 1, with what its readers see in `export_1.json`. Never change them."""


@pytest.fixture
def folder(app: AppHarness, tmp_path: Path) -> Path:
    """Return the folder where the owner process keeps files."""
    app.leader.settings.data = tmp_path
    return tmp_path / "exports"


async def made(app: AppHarness) -> None:
    """Wait until no export is being created."""
    await asyncio.sleep(0)
    while any(task.get_name().endswith("export") for task in asyncio.all_tasks()):  # noqa: ASYNC110
        await asyncio.sleep(0.001)
    app.take_events()


FOLDERS = ("pictures/", "files/")


def read(path: Path) -> dict[str, Any]:
    """Return the content of an export, by file name."""
    with zipfile.ZipFile(path) as archive:
        assert archive.testzip() is None
        names = [name for name in archive.namelist() if not name.startswith(FOLDERS)]
        texts = {name: archive.read(name).decode() for name in names}
    assert texts.pop("README.txt")
    lines = texts.pop("messages.jsonl").splitlines()
    versions = texts.pop("page_versions.jsonl", "").splitlines()
    return {
        "messages": [json.loads(line) for line in lines],
        **({"page_versions": [json.loads(line) for line in versions]} if versions else {}),
        **{name.removesuffix(".json"): json.loads(text) for name, text in texts.items()},
    }


async def export(app: AppHarness, who: int) -> dict[str, Any]:
    """Create an export for a user."""
    requested = await app.call("create_harvest", who)
    await made(app)
    result = await app.call("get_harvest", who)
    assert (result["harvest_id"], result["status"]) == (requested["harvest_id"], COMPLETED)
    path = f"/api/v10/users/@me/harvest/{result['harvest_id']}/download"
    assert result["download_url"] == path
    file = await app.call("download_harvest", who, harvest_id=int(result["harvest_id"]))
    assert file["name"] == f"data-{result['harvest_id']}.zip"
    return read(Path(file["path"]))
