"""Writes the Debian package: the tree, the systemd units and the config file."""

import io
import os
import re
from pathlib import Path

from release import archives
from release.base import INSTALL_DIR, PACKAGING, RELEASE_DIR, ROOT, Build

_DOC = "usr/share/doc/hearth"


def write(build: Build, out: Path) -> Path:
    """Write the package into a folder, and return its path."""
    data, control = io.BytesIO(), io.BytesIO()
    with archives.open_tar_zstd(build, data, "./") as files:
        files.md5sums = []
        files.folder("etc/hearth")  # scripts/postinst fills and protects it.
        files.file("usr/share/hearth/config.toml", (PACKAGING / "config.toml").read_bytes())
        files.file("usr/lib/sysusers.d/hearth.conf", (PACKAGING / "hearth.sysusers").read_bytes())
        files.file(
            f"{_DOC}/examples/config.example.toml", (ROOT / "config.example.toml").read_bytes()
        )
        files.file(
            f"{_DOC}/changelog.gz",
            archives.gzip_reproducibly((ROOT / "CHANGELOG.md").read_bytes(), 9),
        )
        for name in ("hearth.service", "hearth.socket", "hearth-buffers.service"):
            unit = (PACKAGING / name).read_text().replace("/opt/hearth/bin/", "/usr/bin/")
            files.file(f"lib/systemd/system/{name}", unit)
        files.link("usr/bin/hearth", "../lib/hearth/bin/hearth")
        files.tree(build.tree, INSTALL_DIR)
        licences = (build.tree / "share/licenses.txt").read_bytes()
        files.file(f"{_DOC}/copyright", licences)
    with archives.open_tar_zstd(build, control, "./") as about:
        about.file("control", _control_file(build, files.file_bytes))
        about.file("md5sums", "".join(files.md5sums))
        for script in sorted((RELEASE_DIR / "scripts").iterdir()):
            about.file(script.name, script.read_bytes(), 0o755)
    members = {
        "debian-binary": b"2.0\n",
        "control.tar.zst": control.getvalue(),
        "data.tar.zst": data.getvalue(),
    }
    path = out / f"{build.stem}.deb"
    with path.open("wb") as file:  # A .deb file is an ar archive.
        file.write(b"!<arch>\n")
        for name, content in members.items():
            head = f"{name:16}{build.wall:<12}{0:<6}{0:<6}{100644:<8}{len(content):<10}`\n"
            file.write(head.encode() + content + b"\n" * (len(content) % 2))
    return path


def debian_version(version: str) -> str:
    """Return a version that dpkg sorts as Python does: 1.0.dev1 before 1.0a1 before 1.0."""
    return re.sub(r"(?<=\d)(a|b|rc)(?=\d)", r"~\1", version).replace(".dev", "~~dev")


def _control_file(build: Build, size_bytes: int) -> str:
    return f"""\
Package: hearth
Version: {debian_version(build.version)}
Architecture: {build.architecture.name}
Maintainer: {os.environ.get("MAINTAINER") or "Hearth"}
Installed-Size: {size_bytes // 1024}
Recommends: ca-certificates
Section: net
Priority: optional
Description: chat server that speaks Discord's HTTP API and Gateway
 Hearth serves text chat, voice and video for communities, with a web client.
 It needs no database and no other service.
"""
