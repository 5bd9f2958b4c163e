"""The contents of a release: libraries, hashes, signatures, the bill of materials and licenses."""

import importlib
import json
import re
import subprocess
from pathlib import Path

import pytest

from tests.packages.chroot import PACKAGES, Chroot, Release, output
from tests.support.packages.formats import LOAD_EVERYTHING
from tests.support.paths import ROOT
from tests.support.samples.photos import heic, quadrants


def test_all_libraries_load_in_an_empty_root(tree: Path, place: Path) -> None:
    root = Chroot(place / "root")
    output("cp", "--archive", "--link", tree, root.folder / "tree")
    authorities = output(*root.command("/tree/bin/python3", "-c", LOAD_EVERYTHING))
    assert int(authorities) > 50


def test_heic_decodes_without_the_gpl_encoder(tree: Path, tmp_path: Path) -> None:
    (encoder,) = (tree / PACKAGES).glob("pillow_heif.libs/libx265*")
    assert encoder.stat().st_size < 100_000
    photo = tmp_path / "photo.heic"
    photo.write_bytes(heic(quadrants(128, 64)))
    code = "import sys, pillow_heif; print(pillow_heif.read_heif(sys.argv[1]).to_pillow().size)"
    assert output(tree / "bin/python3", "-c", code, photo) == "(128, 64)\n"


def test_every_file_has_a_hash_and_a_signature(release: Release, keys: Path, tree: Path) -> None:
    names = {path.name for path in release.folder.iterdir() if path.suffix != ".minisig"}
    checked = output("sha256sum", "--check", "SHA256SUMS", cwd=release.folder)
    assert set(re.findall(r"(.*): OK", checked)) == names - {"SHA256SUMS"}
    for name in names - {"release.pub"}:
        output("minisign", "-V", "-p", keys / "public", "-m", release.folder / name)
    for copy in (release.folder, tree / PACKAGES / "hearth"):
        assert (copy / "release.pub").read_text() == (keys / "public").read_text()
    assert "NOT SIGNED" not in release.said


def test_a_package_knows_its_name_and_its_release_page(tree: Path) -> None:
    assert output(tree / "bin/hearth", "--help").startswith("Usage: hearth ")
    code = "from hearth.server.upgrades.installation import release_url; print(release_url())"
    assert output(tree / "bin/python3", "-c", code) == "https://example.org/SHA256SUMS\n"


def test_the_bill_and_the_licences_name_the_bundled_software(release: Release, tree: Path) -> None:
    bill = json.loads(release.file(".cdx.json").read_text())
    names = {component["name"] for component in bill["components"]}
    assert {"libc6", "libssl3", "python3.11-minimal", "psycopg", "acsylla", "solid-js"} <= names
    assert not {"av", "pip", "vite"} & names
    wheels = [
        component for component in bill["components"] if component["purl"].startswith("pkg:pypi/")
    ]
    assert len(wheels) == len([*(tree / PACKAGES).glob("*.dist-info")]) - 1  # Hearth's own
    licences = release.file(".licenses.txt").read_text()
    assert [name for name in names if name not in licences] == []
    assert "GNU LESSER GENERAL PUBLIC LICENSE" in licences
    assert "The Abseil Authors" in licences


def test_the_locks_of_a_release_follow_the_others() -> None:
    def versions(name: str) -> set[str]:
        return set(re.findall(r"^\S+==\S+", (ROOT / "packaging" / name).read_text(), re.MULTILINE))

    shipped = versions("requirements-release.lock")
    for_building = re.compile("editables|hatchling|packaging|pathspec|tomlkit|trove-classifiers")
    needed = {item for item in versions("requirements.lock") if not for_building.match(item)}
    assert needed <= shipped, "run make lock"
    untested = shipped - versions("requirements-dev.lock")
    assert {item.partition("==")[0] for item in untested} <= {"setuptools"}, "run make lock"


def test_dpkg_sorts_versions_as_python_does(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.syspath_prepend(ROOT / "packaging")
    convert = importlib.import_module("release.deb").debian_version
    versions = [*map(convert, ("0.9", "1.0.dev0", "1.0a1", "1.0rc1", "1.0", "1.0.1.dev2", "1.0.1"))]
    for number, later in enumerate(versions[1:]):
        subprocess.run(["dpkg", "--compare-versions", versions[number], "lt", later], check=True)
