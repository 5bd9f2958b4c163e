"""Builds Hearth Companion. It runs on players' computers, so no package includes it."""

from collections.abc import Iterable
from pathlib import Path

from hearth.net.rest.companion import FILES, RELEASE_URL_FILE
from release.base import PACKAGING, ROOT, SITE_PACKAGES, Build, BuildError, run

PLATFORMS = tuple(name for name in FILES if name != "licenses")
MAX_BYTES = 10_000_000

_MODULE_FORMAT = "{{with .Module}}{{if not .Main}}{{.Path}} {{.Version}}\t{{.Dir}}{{end}}{{end}}"


def write(version: str, out: Path, platforms: Iterable[str] = PLATFORMS) -> None:
    """Write a static executable for each platform, and the licenses of everything in them."""
    modules: dict[str, str] = {}
    for platform in platforms:
        file, flags = out / FILES[platform], f"-ldflags=-s -w -X main.version={version}"
        if platform.startswith("windows"):
            flags += " -H=windowsgui"  # A double-click then opens no console.
        _go(platform, "build", flags, "-o", file)
        if file.stat().st_size >= MAX_BYTES:
            raise BuildError(f"{file.name} exceeds {MAX_BYTES} bytes. Check new dependencies.")
        toolchain, goroot = _go(platform, "env", "GOVERSION", "GOROOT").splitlines()
        modules[toolchain] = goroot
        lines = _go(platform, "list", "-deps", "-f", _MODULE_FORMAT).splitlines()
        modules.update(dict(line.split("\t") for line in lines if line))
    sources = [(f"Hearth Companion {version}", str(ROOT)), *sorted(modules.items())]
    notices = [f"{name}\n{'=' * len(name)}\n\n{_read_license(path)}" for name, path in sources]
    (out / FILES["licenses"]).write_text("\n\n".join(notices))


def link_downloads(build: Build, release_url: str) -> None:
    """Tell a package where the companion is, if the release URL reveals the files' directory."""
    if release_url.endswith("/SHA256SUMS"):
        file = build.tree / SITE_PACKAGES / "hearth" / RELEASE_URL_FILE.name
        file.write_text(release_url.removesuffix("SHA256SUMS"))


def _read_license(directory: str) -> str:
    file = Path(directory, "LICENSE")
    if not file.exists():
        raise BuildError(f"{file} is missing. Use Go from go.dev, or add ARGS=--no-companion.")
    return file.read_text()


def _go(platform: str, *args: str | Path) -> str:
    system, architecture = platform.split("-")
    return run(
        *("go", *args),
        cwd=PACKAGING / "companion",
        GOOS=system,
        GOARCH=architecture,
        GOFLAGS="-trimpath -buildvcs=false",
        CGO_ENABLED="0",
    )
