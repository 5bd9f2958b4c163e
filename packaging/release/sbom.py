"""Writes the CycloneDX software bill of materials (SBOM) and the license texts."""

import json
import re
import uuid
from collections.abc import Iterator
from datetime import UTC, datetime
from email import message_from_bytes
from pathlib import Path
from typing import Any, NamedTuple
from urllib.parse import quote

from release import debian
from release.base import ROOT, SITE_PACKAGES, Build, BuildError, run, sha256

_WEB = ROOT / "hearth" / "web"
_LICENSE_FILE = re.compile(r"licen[cs]e|copying|notice", re.IGNORECASE)
_NOTICES = Path(__file__).with_name("notices")
"""Licenses of code that a wheel has compiled in and does not name, by the wheel's name."""
_SHARED_NOTICE = {
    "libpython3.11-stdlib": "libpython3.11-minimal",
    "libgcc-s1": "gcc-12-base",
    "libstdc++6": "gcc-12-base",
}
"""Debian's packages whose notice is in another package."""
_INTRODUCTION = """\
Hearth is licensed under the Apache License 2.0. This package also contains the software below.

The parts from Debian are unchanged. Debian keeps the source code of each version at
https://snapshot.debian.org/package/SOURCE/VERSION/, with the names in the headings.
The launchers are linked statically with the GNU C Library. Their source code, and the commands to
link them again, are in packaging/release of Hearth's source archive.
"""


class SbomEntry(NamedTuple):
    """A component's SBOM entry and license."""

    component: dict[str, Any]
    heading: str
    licence: str


def write(build: Build) -> None:
    """Write share/sbom.cdx.json and share/licenses.txt into the tree."""
    parts = [*_debian_entries(build), *_python_entries(build)]
    texts = [("Hearth", (ROOT / "LICENSE").read_text())]
    texts.append(("The web client", (_WEB / "public/licenses.txt").read_text()))
    texts += [(part.heading, part.licence) for part in parts]
    named = re.findall(r"common-licenses/([\w.-]*\w)", "".join(text for _, text in texts))
    for path in sorted((build.debian / "usr/share/common-licenses").iterdir()):
        if path.name in named:
            texts.append((f"/usr/share/common-licenses/{path.name}", path.read_text()))
    sections = (f"\n{'=' * 100}\n{head}\n{'=' * 100}\n{text.strip()}\n" for head, text in texts)
    share = build.tree / "share"
    share.mkdir()
    (share / "licenses.txt").write_text(_INTRODUCTION + "".join(sections))
    components = [*(part.component for part in parts), *_web_components()]
    (share / "sbom.cdx.json").write_text(
        json.dumps(_build_sbom(build, components), indent=1) + "\n"
    )


def _build_sbom(build: Build, components: list[dict[str, Any]]) -> dict[str, Any]:
    hearth = {"type": "application", "bom-ref": "hearth", "name": "hearth"}
    tools = [
        {"type": "application", "name": name, "version": version.splitlines()[0].split(" ", 1)[1]}
        for name in ("gcc", "strip")
        for version in [run(build.architecture.tool(name), "--version")]
    ]
    content = {
        "metadata": {
            "timestamp": datetime.fromtimestamp(build.wall, UTC).isoformat(),
            "tools": {"components": tools},
            "component": hearth | {"version": build.version} | _license_field("Apache-2.0"),
        },
        "components": components,
        "dependencies": [
            {"ref": "hearth", "dependsOn": [component["bom-ref"] for component in components]}
        ],
    }
    serial = uuid.uuid5(uuid.NAMESPACE_OID, json.dumps(content)).urn
    head = {"bomFormat": "CycloneDX", "specVersion": "1.6", "serialNumber": serial, "version": 1}
    return head | content


def _component(name: str, version: str, purl: str) -> dict[str, Any]:
    return {"type": "library", "bom-ref": purl, "name": name, "version": version, "purl": purl}


def _license_field(expression: str) -> dict[str, Any]:
    return {"licenses": [{"expression": expression}]}


def _hash_field(digest: str) -> dict[str, Any]:
    return {"hashes": [{"alg": "SHA-256", "content": digest}]}


def _debian_entries(build: Build) -> Iterator[SbomEntry]:
    for name in debian.SHIPPED:
        package = debian.inspect_download(build.architecture, name)
        # The field is empty, "NAME", or "NAME (VERSION)".
        field = (
            debian.control_field(debian.download_path(build.architecture, name), "Source") or name
        )
        source, _, version = field.removesuffix(")").partition(" (")
        details = f"arch={package.architecture}&distro=debian-12&upstream={quote(source)}"
        purl = f"pkg:deb/debian/{quote(name)}@{quote(package.version)}?{details}"
        notice = build.debian / "usr/share/doc" / _SHARED_NOTICE.get(name, name) / "copyright"
        yield SbomEntry(
            _component(name, package.version, purl) | _hash_field(package.sha256),
            f"{name} from Debian (source {source}, version {version or package.version})",
            notice.read_text(),
        )


def _python_entries(build: Build) -> Iterator[SbomEntry]:
    packages = build.tree / SITE_PACKAGES
    for folder in sorted(packages.glob("*.dist-info")):
        about = message_from_bytes((folder / "METADATA").read_bytes())
        name, version = re.sub(r"[-_.]+", "-", about["Name"]).lower(), about["Version"]
        if name == "hearth":
            continue
        component = _component(name, version, f"pkg:pypi/{name}@{quote(version)}")
        classes = [one for one in about.get_all("Classifier", []) if one.startswith("License ::")]
        stated = classes[0].split(" :: ")[-1] if classes else str(about["License"] or "").strip()
        if expression := about["License-Expression"]:
            component |= _license_field(expression)
        elif stated:
            component["licenses"] = [{"license": {"name": stated.splitlines()[0]}}]
        inside = sorted(packages.glob(f"{folder.name.split('-')[0]}.libs/*"))
        if inside:
            component["components"] = [_bundled_library(each) for each in inside]
        files = [each for each in sorted(folder.rglob("*")) if each.is_file()]
        text = "\n\n".join(
            file.read_text(errors="replace")
            for file in files
            if _LICENSE_FILE.search(str(file.relative_to(folder)))
        )
        if not (text or expression or stated):
            raise BuildError(
                f"The package {name} names no licence. Replace it, or ask its authors."
            )
        if not text:
            authors = about["Author"] or about["Author-email"] or f"the authors of {name}"
            text = f"By {authors}. Licence: {expression or stated}. Its text is in other sections."
        if inside:
            text += "\n\nThe package brings these libraries: " + ", ".join(x.name for x in inside)
        if (notice := _NOTICES / f"{name}.txt").exists():
            text += "\n\n" + notice.read_text()
        yield SbomEntry(component, f"{name} {version}", text)


def _bundled_library(library: Path) -> dict[str, Any]:
    return {"type": "library", "name": library.name} | _hash_field(sha256(library))


def _web_components() -> Iterator[dict[str, Any]]:
    """Yield the client's direct dependencies. Transitive ones are not bundled."""
    locked = json.loads((_WEB / "package-lock.json").read_text())["packages"]
    for name in sorted(locked[""]["dependencies"]):
        about = locked[f"node_modules/{name}"]
        version = about["version"]
        component = _component(name, version, f"pkg:npm/{quote(name)}@{quote(version)}")
        if "license" in about:
            component["licenses"] = [{"license": {"name": about["license"]}}]
        yield component
