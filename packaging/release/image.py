"""Writes the container image as an OCI archive, which `docker load` also reads."""

import hashlib
import io
import json
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from hearth.util.containers import IMAGE_MARKER_FILE
from release import archives
from release.base import INSTALL_DIR, Build

_MEDIA_TYPE = "application/vnd.oci.image"
_UID = 1000
_PORTS = "80/tcp", "443/tcp", "443/udp", "8080/tcp", "8080/udp"
"""Port 8080 is enough. The others serve HTTPS at its usual numbers."""


def write(build: Build, out: Path) -> Path:
    """Write the archive into a folder, and return its path."""
    blobs: dict[str, bytes] = {}

    def add(kind: str, content: bytes) -> dict[str, Any]:
        digest = _digest(content)
        blobs[digest] = content
        return {"mediaType": f"{_MEDIA_TYPE}.{kind}", "digest": digest, "size": len(content)}

    def path_of(digest: str) -> str:
        return f"blobs/{digest.replace(':', '/')}"

    files = _build_layer(build)
    layer = add("layer.v1.tar+gzip", archives.gzip_reproducibly(files, 0 if build.fast else 6))
    config = add("config.v1+json", _json(image_config(build, _digest(files))))
    content = {"mediaType": f"{_MEDIA_TYPE}.manifest.v1+json", "config": config, "layers": [layer]}
    manifest = add("manifest.v1+json", _json({"schemaVersion": 2, **content}))
    tag = version_tag(build.version)
    manifest["platform"] = {"architecture": build.architecture.name, "os": "linux"}
    manifest["annotations"] = {
        "io.containerd.image.name": f"docker.io/library/hearth:{tag}",
        "org.opencontainers.image.ref.name": tag,
    }
    for_docker = {
        "Config": path_of(config["digest"]),
        "RepoTags": [f"hearth:{tag}"],
        "Layers": [path_of(layer["digest"])],
    }
    path = out / f"{build.stem}.oci.tar"
    with path.open("wb") as file, archives.open_tar(build.wall, file) as archive:
        archive.file("oci-layout", _json({"imageLayoutVersion": "1.0.0"}))
        archive.file("index.json", _json({"schemaVersion": 2, "manifests": [manifest]}))
        archive.file("manifest.json", _json([for_docker]))
        for digest, blob in blobs.items():
            archive.file(path_of(digest), blob)
    return path


def version_tag(version: str) -> str:
    """Return a version as an image tag, which cannot contain a plus sign."""
    return version.replace("+", "-")


def _build_layer(build: Build) -> bytes:
    buffer = io.BytesIO()
    with archives.open_tar(build.wall, buffer) as layer:
        # A new volume copies this mode, and must suit any --user. Hearth's files in it are private.
        layer.folder("data", 0o777, _UID)
        layer.file(IMAGE_MARKER_FILE.removeprefix("/"), "")
        layer.file("etc/group", f"root:x:0:\nhearth:x:{_UID}:\n")
        layer.file("etc/nsswitch.conf", "hosts: files dns\n")
        layer.file("etc/passwd", f"root:x:0:0::/:\nhearth:x:{_UID}:{_UID}::/data:\n")
        layer.folder("tmp", 0o1777)
        layer.link("usr/bin/hearth", "../lib/hearth/bin/hearth")
        layer.tree(build.tree, INSTALL_DIR)
    return buffer.getvalue()


def image_config(build: Build, files_digest: str) -> dict[str, Any]:
    """Return the image configuration, which the last stage of the Dockerfile repeats."""
    created = datetime.fromtimestamp(build.wall, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    return {
        "created": created,
        "architecture": build.architecture.name,
        "os": "linux",
        "config": {
            "User": f"{_UID}:{_UID}",
            "Env": ["PATH=/usr/bin", "HEARTH_SERVER_DATA=/data"],
            "Entrypoint": ["/usr/bin/hearth"],
            "Cmd": ["serve"],
            "WorkingDir": "/data",
            "Volumes": {"/data": {}},
            "ExposedPorts": {port: {} for port in _PORTS},
            # Docker's extension of the OCI format. Durations are in nanoseconds.
            "Healthcheck": {
                "Test": ["CMD", "/usr/bin/hearth", "health"],
                "Interval": 30 * 10**9,
                "Timeout": 15 * 10**9,
                "StartPeriod": 300 * 10**9,
                "Retries": 3,
            },
            "Labels": {
                "org.opencontainers.image.title": "Hearth",
                "org.opencontainers.image.version": build.version,
            },
        },
        "rootfs": {"type": "layers", "diff_ids": [files_digest]},
        "history": [{"created": created, "created_by": "make dist"}],
    }


def _digest(content: bytes) -> str:
    return f"sha256:{hashlib.sha256(content).hexdigest()}"


def _json(value: object) -> bytes:
    return json.dumps(value, separators=(",", ":")).encode()
