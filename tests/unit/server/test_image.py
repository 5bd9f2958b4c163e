"""In the image, `PUID` and `PGID` choose the user, and errors name the container's settings."""

import errno
import os
from ipaddress import IPv4Interface
from pathlib import Path

import click
import pytest

from hearth.commands import image_hints
from hearth.commands.config import load_config, report_errors
from hearth.commands.image_user import _transfer_data, switch_user
from hearth.config import load
from hearth.util import containers
from tests.support.requirements import require_chown

CONFIG = load(environ={"HEARTH_SERVER_DATA": "/data"})


@pytest.fixture(autouse=True)
def image(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(containers, "IMAGE_MARKER_FILE", __file__)


@pytest.mark.parametrize("value", ["nobody", "-1", "99:100", "4294967295", "²"])
def test_puid_must_be_an_id_but_only_in_the_image(monkeypatch: pytest.MonkeyPatch, value: str):
    monkeypatch.setenv("PUID", value)
    with pytest.raises(click.ClickException, match="PUID must be a number"):
        switch_user(warn=True)
    monkeypatch.setattr(containers, "IMAGE_MARKER_FILE", "")
    switch_user(warn=True)


def test_only_the_data_of_hearth_changes_its_owner(tmp_path: Path) -> None:
    require_chown(568, 100)
    data, outside = tmp_path / "data", tmp_path / "outside"
    for directory in data / "blobs/ab", data / "lost+found", outside / "private":
        directory.mkdir(parents=True)
    for link in data / "link", data / "blobs/link":
        link.symlink_to(outside)

    def transfer() -> set[str]:
        _transfer_data(data, 568, 100)
        return {path.name for path in tmp_path.rglob("*") if path.lstat().st_uid == 568}

    assert transfer() == set()
    (data / "metadata.db").touch()
    assert transfer() == {"data", "blobs", "ab", "link", "metadata.db"}


@pytest.mark.parametrize(
    ("mount", "warns"),
    [
        ("/var/lib/docker/volumes/hearth/_data /data", False),
        ("/ /data", False),  # A whole disk or dataset.
        (f"/var/lib/docker/volumes/{'0f' * 32}/_data /data", True),
        ("/srv/hearth /database", True),
    ],
)
def test_data_that_a_new_container_would_lose_gets_a_warning(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, mount: str, warns: bool
) -> None:
    (mounts := tmp_path / "mountinfo").write_text(f"1 0 0:1 / / rw\n2 1 8:1 {mount} rw\n")
    monkeypatch.setattr(image_hints, "MOUNTS", mounts)
    assert any(image_hints.find_container_problems(CONFIG)) == warns


@pytest.mark.parametrize(
    ("number", "name", "message"),
    [
        (errno.EACCES, "[::]:443", "--sysctl net.ipv4"),
        (errno.EROFS, "/data/lock", "without `:ro`"),
        (errno.EROFS, "/backups/x", "/backups/x: Read-only file system"),
    ],
)
def test_an_error_names_its_fix(number: int, name: str, message: str) -> None:
    with pytest.raises(click.ClickException, match=message), report_errors(CONFIG):
        raise OSError(number, os.strerror(number), name)


@pytest.mark.parametrize(
    ("driver", "setting", "expected"),
    [
        ("veth", "SETUP_ENABLED=false", "0.0.0.0:8080"),
        ("tun", "HTTP_PUBLIC_URL=https://a.test", "0.0.0.0:8080"),
        ("veth", "HTTP_TRUSTED_PROXIES=::1,172.18.0.0/16", "0.0.0.0:8080"),
        ("veth", "SETUP_PORT=3000", "0.0.0.0:3000"),
        ("veth", "TLS_NAMES=a.example.org", ":443"),
        ("veth", "HTTP_LISTEN=127.0.0.1:80", "127.0.0.1:80"),
        ("veth", "HTTP_TRUSTED_PROXIES=::1,127.0.0.0/8", "127.0.0.1:8080"),
        ("veth", "SETUP_HOST=127.0.0.1", "127.0.0.1:8080"),
        ("bridge", "HTTP_PUBLIC_URL=https://a.test", "127.0.0.1:8080"),
        ("e1000", "SETUP_ENABLED=false", "127.0.0.1:8080"),
    ],
)
def test_the_default_address_depends_on_the_network(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, driver: str, setting: str, expected: str
) -> None:
    interfaces = [(driver, IPv4Interface("172.18.0.2/16"))]
    monkeypatch.setattr(containers, "_list_interfaces", interfaces.copy)
    monkeypatch.setenv("container", "oci")
    monkeypatch.setenv(*f"HEARTH_{setting}".split("="))
    [address] = load_config(None, str(tmp_path)).http.listen
    assert address.endswith(expected)
