"""The companion's downloads come from the data directory, or else from the release."""

import json
from pathlib import Path

import pytest

from hearth.core.errors import ApiError
from hearth.net.rest import companion


def test_only_known_files_are_offered(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def listed() -> dict[str, str]:
        return json.loads(companion.respond("/companion/", tmp_path).text)

    monkeypatch.setattr(companion, "RELEASE_URL_FILE", tmp_path / "url")
    assert listed() == {}
    (tmp_path / "companion").mkdir()
    for name in ("hearth-companion-linux-amd64", "notes.txt"):
        (tmp_path / "companion" / name).touch()
    (tmp_path / "url").write_text("https://example.org/")
    assert listed()["linux-amd64"] == "/companion/hearth-companion-linux-amd64"
    assert listed()["linux-arm64"] == "https://example.org/hearth-companion-linux-arm64"
    for name in ("notes.txt", "../url", "hearth-companion-linux-arm64"):
        with pytest.raises(ApiError):
            companion.respond(f"/companion/{name}", tmp_path)
