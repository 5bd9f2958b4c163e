"""Compiles the C programs in launcher/ against the pinned C library."""

from pathlib import Path

from release.base import RELEASE_DIR, Build, run


def compile_launcher(build: Build, name: str, into: Path, **constants: str | int) -> None:
    """Compile launcher/NAME.c into a static program."""
    gcc, triplet = build.architecture.tool("gcc"), build.architecture.triplet
    headers, libraries = build.debian / "usr/include", build.debian / "usr/lib" / triplet
    own_headers = run(gcc, "-print-file-name=include").strip()
    run(
        *(gcc, "-std=gnu11", "-O2", "-Wall", "-Werror", "-fstack-protector-strong", "-nostdinc"),
        *(f"-isystem{each}" for each in (own_headers, headers / triplet, headers)),
        *(f"-D{key}={value}" for key, value in constants.items()),
        *("-static", "-s", f"-B{libraries}", f"-L{libraries}", "-Wl,--gc-sections"),
        *("-o", into, f"{name}.c", "-lzstd"),
        cwd=RELEASE_DIR / "launcher",
    )


def replace_hevc_encoder(gcc: str, packages: Path) -> None:
    """Replace x265 in pillow-heif by an empty library. It is GPL-licensed, large and unused."""
    (library,) = packages.glob("pillow_heif.libs/libx265*")
    library.unlink()
    run(
        *(gcc, "-shared", "-fPIC", "-nostdlib", "-s", f"-Wl,-soname,{library.name}"),
        *(f"-DAPI_GET=x265_api_get_{library.suffix[1:]}", "-o", library, "no_encoder.c"),
        cwd=RELEASE_DIR / "launcher",
    )
