"""The command behind `make dist`. docs/develop/releasing.md explains it."""

import os
import re
import shutil
import sys
import tempfile
from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path

import click

from hearth import __version__
from release import (
    chart,
    companion,
    deb,
    debian,
    executable,
    image,
    registry,
    sbom,
    signing,
    targets,
    tree,
    wheels,
)
from release.base import (
    ARCHITECTURES,
    ROOT,
    Architecture,
    Build,
    BuildError,
    native_architecture,
    remove,
    run,
)

FORMATS: dict[str, Callable[[Build, Path], Path]] = {
    "executable": executable.write,
    "deb": deb.write,
    "image": image.write,
}
_FALLBACK_TIMESTAMP = 1_580_601_600
"""The time of all files if the sources have no commit. hatchling uses the same."""


@click.group()
def main() -> None:
    """Build the files of a release."""


@main.command()
def lock() -> None:
    """Pin the newest versions of Debian's packages."""
    debian.write_lock()


@main.command()
@click.argument("names", nargs=-1, type=click.Choice([*ARCHITECTURES]))
@click.option("--or-newest", is_flag=True, help="Replace versions that Debian no longer offers.")
def fetch(names: tuple[str, ...], or_newest: bool) -> None:
    """Download everything for these architectures, or for that of this machine."""
    _fetch([ARCHITECTURES[name] for name in names] or [native_architecture()], or_newest)


@main.command("companion")
@click.argument("out", type=click.Path(file_okay=False, resolve_path=True, path_type=Path))
@click.option("--platform", multiple=True, type=click.Choice(companion.PLATFORMS))
def build_companion(out: Path, platform: tuple[str, ...]) -> None:
    """Build only the companion, by default for all platforms."""
    out.mkdir(parents=True, exist_ok=True)
    companion.write(__version__, out, platform or companion.PLATFORMS)


@main.command()
@click.argument("name")
@click.option("--dist", type=click.Path(file_okay=False, path_type=Path), default=ROOT / "dist")
@click.option("--latest", is_flag=True, help="Also move the tag `latest` to this version.")
def push(name: str, dist: Path, latest: bool) -> None:
    """Push the built images to NAME, such as ghcr.io/OWNER/hearth."""
    registry.push(registry.parse_name(name), __version__, dist, latest=latest)


@main.command()
@click.option(
    "--arch", multiple=True, type=click.Choice([*ARCHITECTURES]), help="Default: all possible."
)
@click.option("--form", multiple=True, type=click.Choice([*FORMATS]), help="Default: all.")
@click.option("--key", type=click.Path(path_type=Path), help="Secret key of minisign.")
@click.option("--out", type=click.Path(file_okay=False, path_type=Path), default=ROOT / "dist")
@click.option("--release-url", envvar="RELEASE_URL", default="", help="Page for update checks.")
@click.option("--release-image", envvar="RELEASE_IMAGE", default="", help="Image for compose.yaml.")
@click.option("--fast", is_flag=True, help="Compress quickly. The files become larger.")
@click.option(
    "--fast-form", multiple=True, type=click.Choice([*FORMATS]), help="--fast for one form."
)
@click.option("--offline", is_flag=True, help="Use the downloads that are here, pinned or not.")
@click.option("--or-newest", is_flag=True, help="Replace versions that Debian no longer offers.")
@click.option("--no-companion", is_flag=True, help="Leave out the companion.")
@click.option("--no-sdist", is_flag=True, help="Leave out the source distribution.")
def build(
    arch: tuple[str, ...],
    form: tuple[str, ...],
    key: Path | None,
    out: Path,
    release_url: str,
    release_image: str,
    fast: bool,
    fast_form: tuple[str, ...],
    offline: bool,
    or_newest: bool,
    no_companion: bool,
    no_sdist: bool,
) -> None:
    """Build the packages, the wheel and the source archive."""
    architectures, skipped = targets.select(arch, offline=offline)
    if form and not architectures:
        raise BuildError("\n".join(f"{name}: {reason}" for name, reason in skipped.items()))
    key = key and key.expanduser()  # Only some shells expand SIGNING_KEY=~/FILE.
    if key and not key.is_file():
        raise BuildError(f"There is no file {key}. SIGNING_KEY must name a key from `minisign -G`.")
    if release_url and not re.fullmatch(r"https://[\w.-]+(:\d+)?(/\S*)?", release_url):
        raise BuildError("RELEASE_URL must begin with https:// and a host name.")
    release_image = release_image and registry.parse_name(release_image)
    if not (ROOT / "hearth/web/dist/index.html").exists():
        raise BuildError("The web client is not built. Run `make setup`, and read its messages.")
    if not offline:
        _fetch(architectures, or_newest)
    for architecture in architectures:
        if not wheels.unpacked_dir(architecture).exists():
            raise BuildError(
                f"Nothing is downloaded for {architecture.name}. Build without --offline."
            )
    for reason in _unreproducible_inputs(architectures):
        print(f"dist: NOT REPEATABLE, these differ from {reason}")
    with_companion = not (form or no_companion)
    if with_companion and shutil.which("go") is None:
        with_companion = False
        print("dist: SKIPPED the companion. Install Go 1.26 or later.")
    wall = _commit_timestamp()
    out.mkdir(parents=True, exist_ok=True)
    # The files of the previous build stay until the new ones are complete.
    with tempfile.TemporaryDirectory(prefix=".build-", dir=out.resolve()) as name:
        new = Path(name, "new")
        new.mkdir()
        public_key = key and new / "release.pub"
        if key and public_key:
            signing.write_public_key(key, public_key)
        run(
            *(sys.executable, "-m", "hatchling", "build", "--directory", new),
            *(["--target=wheel"] if no_sdist else []),
            cwd=ROOT,
            HEARTH_SKIP_WEB="1",
            SOURCE_DATE_EPOCH=str(wall),
        )
        if with_companion:
            companion.write(__version__, new)
        for architecture in architectures:
            print(f"dist: building for {architecture.name}", flush=True)
            this = Build(architecture, __version__, wall, Path(name, architecture.name), fast)
            this.work.mkdir()
            tree.assemble(this, next(new.glob("*.whl")), public_key, release_url)
            if with_companion:
                companion.link_downloads(this, release_url)
            sbom.write(this)
            shutil.copy(this.tree / "share/sbom.cdx.json", new / f"{this.stem}.cdx.json")
            shutil.copy(this.tree / "share/licenses.txt", new / f"{this.stem}.licenses.txt")
            for chosen in form or FORMATS:
                FORMATS[chosen](replace(this, fast=fast or chosen in fast_form), new)
            shutil.rmtree(this.work)
        if release_image:
            registry.write_compose_files(release_image, __version__, new)
        chart.write(__version__, wall, release_image, new)
        signing.write_hashes([*new.iterdir()], new / "SHA256SUMS")
        if key:
            signing.sign(sorted({*new.iterdir()} - {public_key}), key, __version__)
        _publish(new, out)
    for name, reason in skipped.items():
        print(f"dist: SKIPPED {name} ({', '.join(form or FORMATS)}). {reason}")
    if architectures and not release_url:
        print("dist: these packages offer no update checks. To add them: make dist RELEASE_URL=URL")
    if architectures and "deb" in (form or FORMATS) and "@" not in os.environ.get("MAINTAINER", ""):
        print("dist: the Debian package names no contact. Set MAINTAINER='NAME <EMAIL>'")
    if not key:
        print("dist: these files are NOT SIGNED. To sign them: make dist SIGNING_KEY=FILE")


def _with_native(architectures: list[Architecture]) -> list[Architecture]:
    """Add the native architecture, whose Python compiles the bytecode for all targets."""
    return [*dict.fromkeys([*architectures, native_architecture()])] if architectures else []


def _fetch(architectures: list[Architecture], or_newest: bool) -> None:
    for each in _with_native(architectures):
        debian.fetch(each, or_newest=or_newest)
    for each in architectures:
        wheels.fetch(each)


def _unreproducible_inputs(architectures: list[Architecture]) -> Iterator[str]:
    """Yield the inputs that another build of this commit would not have."""
    for each in _with_native(architectures):
        if others := [package.name for package in debian.find_mismatches(each)]:
            yield f"debian.lock: {', '.join(others)}"
    if _has_git() and (changed := run("git", "status", "--porcelain", cwd=ROOT).splitlines()):
        yield f"the commit: {', '.join(line[3:] for line in changed)}"


def _has_git() -> bool:
    # The Dockerfile copies only the files that name the commit.
    git = ROOT / ".git"
    return (git.is_file() or (git / "objects").exists()) and shutil.which("git") is not None


def _commit_timestamp() -> int:
    given = os.environ.get("SOURCE_DATE_EPOCH", "")
    if re.fullmatch(r"\d+", given):
        return int(given)
    if _has_git():
        return int(run("git", "log", "-1", "--format=%ct", cwd=ROOT))
    return _FALLBACK_TIMESTAMP


def _publish(new: Path, out: Path) -> None:
    """Replace the previous build, so that no old file or signature lies beside the new ones."""
    remove(out, f"hearth-{__version__}[-.]*", "hearth-companion*", "SHA256SUMS*", "release.pub")
    remove(out, "compose.yaml*", "compose.proxy.yaml*", "prometheus-*", "grafana-*")
    for file in sorted(new.iterdir()):
        if file.suffix != ".minisig":
            print(f"{file.stat().st_size / 1e6:7.1f} MB  {os.path.relpath(out / file.name)}")
        file.replace(out / file.name)


try:
    main(prog_name="release")
except BuildError as failure:
    sys.exit(f"dist: {failure}")
