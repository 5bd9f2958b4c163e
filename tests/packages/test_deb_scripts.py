"""Real dpkg installs, upgrades and purges the package in a root directory of the test's own.

The package has its real scripts, units and config, but no program, so it builds in a moment.
"""

import importlib
import os
import stat
import subprocess
import tomllib
from pathlib import Path

import pytest

from tests.packages.chroot import output, require_programs
from tests.support.paths import ROOT
from tests.support.requirements import require_chown
from tests.support.variants import variants

DYNAMIC_ID, STRANGER = 62_345, 1234
CONFIG = "etc/hearth/config.toml"
EXAMPLE = "[tls]\n#names = []\n[mail]\n"
EDITED = EXAMPLE + 'password = "secret"\n'


@pytest.fixture
def package(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.syspath_prepend(ROOT / "packaging")
    base = importlib.import_module("release.base")
    build = base.Build(base.native_architecture(), "2.0", 1_700_000_000, tmp_path, fast=True)
    write(build.tree / "share/licenses.txt", "")
    return importlib.import_module("release.deb").write(build, tmp_path)


@pytest.fixture(params=variants("systemd-sysusers", "useradd"))
def root(request: pytest.FixtureRequest, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return the root of a system that creates users with one of these programs."""
    require_programs("dpkg", request.param)
    require_chown(DYNAMIC_ID, DYNAMIC_ID)
    if request.param == "useradd":
        (tmp_path / "bin").mkdir()
        folders = map(Path, ("/bin", "/sbin", "/usr/bin", "/usr/sbin"))
        for name, program in {p.name: p for folder in folders for p in folder.iterdir()}.items():
            if name != "systemd-sysusers":
                (tmp_path / "bin" / name).symlink_to(program)
        monkeypatch.setenv("PATH", str(tmp_path / "bin"))
    write(tmp_path / "root/etc/passwd", "root:x:0:0::/root:/bin/sh\n")
    write(tmp_path / "root/etc/group", "root:x:0:\n")
    return tmp_path / "root"


def write(file: Path, text: str, mode: int = 0o644, owner: int = -1) -> None:
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(text)
    file.chmod(mode)
    os.chown(file, owner, owner)


def dpkg(root: Path, *words: str | Path) -> str:
    """Run dpkg without input, so that any prompt fails."""
    options = f"--root={root}", "--log=/dev/null", "--force-script-chrootless,unsafe-io,bad-path"
    return output("dpkg", *options, *words, stdin=subprocess.DEVNULL)


def install_previous(root: Path) -> None:
    """Install a package with the example as its conffile, and the state of a dynamic user."""
    source = root.with_name("previous")
    control = "Package: hearth\nVersion: 1.0\nArchitecture: all\nMaintainer: -\nDescription: -\n"
    write(source / "DEBIAN/control", control)
    write(source / "DEBIAN/conffiles", f"/{CONFIG}\n")
    write(source / CONFIG, EXAMPLE)
    output("dpkg-deb", "--build", source)
    dpkg(root, "--install", f"{source}.deb")
    write(root / "var/lib/private/hearth/key", "data", 0o600, DYNAMIC_ID)
    (root / "var/lib/hearth").symlink_to("private/hearth")
    os.chown(root / "var/lib/hearth", DYNAMIC_ID, DYNAMIC_ID)


def readers(root: Path, name: str) -> set[str]:
    """Return which of two users can open a file."""
    [row] = [row for row in (root / "etc/passwd").read_text().splitlines() if "hearth" in row]
    users = {"hearth": map(int, row.split(":")[2:4]), "stranger": (STRANGER, STRANGER)}
    options = {"cwd": root, "extra_groups": [], "capture_output": True}
    return {
        user
        for user, (uid, gid) in users.items()
        if subprocess.run(["/bin/cat", name], user=uid, group=gid, **options).returncode == 0
    }


def test_a_new_installation_is_private(root: Path, package: Path) -> None:
    dpkg(root, "--install", package)
    assert tomllib.loads((root / CONFIG).read_text()) == {}
    assert stat.S_IMODE((root / CONFIG).stat().st_mode) == 0o640
    write(root / f"{CONFIG}~", EDITED)
    assert readers(root, CONFIG) == readers(root, f"{CONFIG}~") == {"hearth"}
    assert "changelog.gz: OK" in output(
        "md5sum", "-c", "var/lib/dpkg/info/hearth.md5sums", cwd=root
    )
    (root / CONFIG).unlink()
    dpkg(root, "--install", package)
    assert readers(root, CONFIG) == {"hearth"}
    dpkg(root, "--purge", "hearth")
    assert not (root / CONFIG).exists()


def test_an_upgrade_keeps_settings_keys_and_data(root: Path, package: Path) -> None:
    install_previous(root)
    write(root / CONFIG, EDITED)
    write(root / "etc/hearth/keys/tls key", "key")
    write(root / "etc/hearth/environment", "for systemd", 0o600)
    write(root / "srv/sftp_key", "key", 0o600, DYNAMIC_ID)
    for remove in (False, True, False):
        dpkg(root, "--install", package)
        assert (root / CONFIG).read_text() == EDITED
        for name in (CONFIG, "etc/hearth/keys/tls key", "srv/sftp_key", "var/lib/hearth/key"):
            assert readers(root, name) == {"hearth"}, name
        assert readers(root, "etc/hearth/environment") == set()
        if remove:
            dpkg(root, "--remove", "hearth")
    dpkg(root, "--purge", "hearth")
    assert (root / "var/lib/hearth/key").read_text() == "data"


def test_an_upgrade_replaces_an_unedited_example(root: Path, package: Path) -> None:
    install_previous(root)
    dpkg(root, "--install", package)
    assert tomllib.loads((root / CONFIG).read_text() + "[tls]\n") == {"tls": {}}


def test_an_upgrade_does_not_lock_out_a_custom_service_user(root: Path, package: Path) -> None:
    install_previous(root)
    write(root / "etc/systemd/system/hearth.service.d/override.conf", "[Service]\nUser=chat\n")
    dpkg(root, "--install", package)
    assert "stranger" in readers(root, CONFIG)


def test_an_upgrade_leaves_other_users_their_own_files(root: Path, package: Path) -> None:
    install_previous(root)
    write(root / "etc/hearth/tls.key", "renewed by an ACME client", owner=STRANGER)
    dpkg(root, "--install", package)
    assert readers(root, "etc/hearth/tls.key") == {"hearth", "stranger"}
    assert readers(root, CONFIG) == {"hearth"}
