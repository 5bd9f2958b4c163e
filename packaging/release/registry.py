"""Pushes a release's images to a registry, and writes the Compose files that pull them."""

import hashlib
import json
import re
import shutil
import tempfile
from pathlib import Path
from typing import Any

from release.base import ARCHITECTURES, PACKAGING, BuildError, require_program, run
from release.image import version_tag

_INDEX_TYPE = "application/vnd.oci.image.index.v1+json"


def parse_name(text: str) -> str:
    """Return an image's name in lowercase. Repositories may have capitals, but images may not."""
    if not re.fullmatch(r"[a-z0-9.-]+(:\d+)?(/[a-z0-9]+([._-]+[a-z0-9]+)*)+", text.lower()):
        raise BuildError(f"{text} is not an image name. Use REGISTRY/OWNER/NAME, without a tag.")
    return text.lower()


def write_compose_files(name: str, version: str, out: Path) -> None:
    """Write the Compose files of a clone, with the published image in place of the build."""
    tag = "latest" if _is_final(version) else version_tag(version)
    text = re.sub(r"(?m)^ *#.*\n", "", (PACKAGING / "compose.yaml").read_text())
    text = re.sub(r"build:\n(?: {6}.*\n)+", f"image: {name}:${{IMAGE_TAG:-{tag}}}\n", text)
    (out / "compose.yaml").write_text(text)
    shutil.copyfile(PACKAGING / "compose.proxy.yaml", out / "compose.proxy.yaml")


def push(name: str, version: str, dist: Path, *, latest: bool) -> None:
    """Push the archives in `dist` as one multi-platform image. A pre-release is never `latest`."""
    require_program("skopeo", "skopeo")
    archives = [dist / f"hearth-{version}-linux-{arch}.oci.tar" for arch in ARCHITECTURES]
    if missing := [archive.name for archive in archives if not archive.exists()]:
        raise BuildError(f"{dist} lacks {', '.join(missing)}. Build every architecture first.")
    tags = [version_tag(version), *(["latest"] if latest and _is_final(version) else [])]
    with tempfile.TemporaryDirectory() as layout:
        _merge_archives(archives, Path(layout))
        for tag in tags:
            run(
                *("skopeo", "copy", "--all", "--preserve-digests", "--retry-times=3"),
                *(f"oci:{layout}", f"docker://{name}:{tag}"),
            )
            print(f"dist: pushed {name}:{tag}")


def _is_final(version: str) -> bool:
    return re.fullmatch(r"[\d.]+", version) is not None


def _merge_archives(archives: list[Path], layout: Path) -> None:
    """Unpack the archives into one OCI layout, whose only entry is an index of their images."""
    manifests: list[dict[str, Any]] = []
    for archive in archives:
        run("tar", "--extract", "--file", archive, "--directory", layout)
        (manifest,) = json.loads((layout / "index.json").read_text())["manifests"]
        del manifest["annotations"]  # They name the image for `docker load`.
        manifests.append(manifest)
    index = json.dumps({"schemaVersion": 2, "mediaType": _INDEX_TYPE, "manifests": manifests})
    digest = hashlib.sha256(index.encode()).hexdigest()
    (layout / "blobs/sha256" / digest).write_text(index)
    entry = {"mediaType": _INDEX_TYPE, "digest": f"sha256:{digest}", "size": len(index)}
    (layout / "index.json").write_text(json.dumps({"schemaVersion": 2, "manifests": [entry]}))
