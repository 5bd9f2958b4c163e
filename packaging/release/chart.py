"""Packs the Helm chart with Hearth's version, and copies the monitoring files."""

import io
import re
import shutil
from pathlib import Path

from release import archives
from release.base import PACKAGING
from release.image import version_tag


def write(version: str, wall: int, image: str, out: Path) -> None:
    """Write the files into a folder. Without `image`, operators must name one themselves."""
    source, buffer = PACKAGING / "helm", io.BytesIO()
    files = {
        path.relative_to(source).as_posix(): path.read_text()
        for path in sorted(source.rglob("*"))
        if path.is_file()
    }
    versions = f'version: {to_semver(version)}\nappVersion: "{version_tag(version)}"'
    files["Chart.yaml"] = re.sub(r"(?m)^#.*\nversion: .*", versions, files["Chart.yaml"])
    files["values.yaml"] = files["values.yaml"].replace('repository: ""', f'repository: "{image}"')
    with archives.open_tar(wall, buffer, "hearth/") as archive:
        for name, text in files.items():
            archive.file(name, text)
    packed = archives.gzip_reproducibly(buffer.getvalue(), 9)
    (out / f"hearth-{version}-chart.tgz").write_bytes(packed)
    for file in (PACKAGING / "monitoring").iterdir():
        shutil.copyfile(file, out / file.name)


def to_semver(version: str) -> str:
    """Return a version as Helm needs it: 1.3.0rc1 becomes 1.3.0-rc.1."""
    return re.sub(r"^([\d.]+?)\.?([a-z]+)(\d+)", r"\1-\2.\3", version)
