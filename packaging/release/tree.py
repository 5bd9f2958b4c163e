"""Assembles the tree that all packages contain.

bin/hearth, bin/python3    launcher/start.c
libexec/                   Debian's loader and Python
lib/                       Debian's libraries, Python's library, the wheels and Hearth
share/                     licenses and the bill of materials
"""

import shutil
import zipfile
from pathlib import Path

from release import debian, wheels
from release.base import (
    PYTHON,
    RELEASE_DIR,
    SITE_PACKAGES,
    STDLIB_DIR,
    Architecture,
    Build,
    native_architecture,
    remove,
    run,
)
from release.launchers import compile_launcher, replace_hevc_encoder
from release.padding import remove_padding

_TAG = PYTHON.replace("python", "cpython-").replace(".", "")

_LIBRARIES = (
    *("libc.so.6", "libdl.so.2", "libm.so.6", "libpthread.so.0", "libresolv.so.2", "librt.so.1"),
    *("libutil.so.1", "libgcc_s.so.1", "libstdc++.so.6", "libbz2.so.1.0", "libcrypto.so.3"),
    *("libexpat.so.1", "libffi.so.8", "liblzma.so.5", "libsqlite3.so.0", "libssl.so.3"),
    *("libuuid.so.1", "libz.so.1"),
)

_UNUSED_IN_PYTHON = (
    *("test", "lib2to3", "distutils", "ensurepip", "venv", "pydoc_data", "turtle.py", "curses"),
    *("dbm", "crypt.py", "sitecustomize.py", "EXTERNALLY-MANAGED", "config-*", "LICENSE.txt"),
    *("_pydecimal.py", "_pyio.py", "aifc.py", "doctest.py", "imaplib.py", "mailbox.py"),
    *("nntplib.py", "pickletools.py", "poplib.py", "smtpd.py", "sunau.py", "telnetlib.py"),
    *(
        f"lib-dynload/{name}*"
        for name in ("_crypt", "_curses", "_dbm", "nis", "readline", "ossaudio", "*test", "*xx")
    ),
)
"""Parts of Python's library. Some would need further libraries, such as readline."""

_UNUSED_IN_WHEELS = (
    *("bin", "include", ".lock", "**/__pycache__", "*/tests", "**/py.typed"),
    *(f"**/*.{ending}" for ending in ("pyi", "pyx", "pxd", "pxi", "c", "h", "cpp")),
    # These files describe the installation, and differ between machines.
    *(f"*.dist-info/{name}" for name in ("RECORD", "INSTALLER", "REQUESTED", "uv_*.json")),
    "PIL/_imagingtk.*",  # Desktop GUI support.
    "zstandard/_cffi.*",  # The same library once more, for PyPy.
)

_BYTECODE_ONLY = (
    *("PIL", "aiohttp", "aiortc", "cffi", "charset_normalizer", "click", "cryptography", "dns"),
    *("idna", "pyasn1", "pyasn1_modules", "pycparser", "redis", "requests", "sqlite_utils"),
    *("urllib3", "webauthn", "OpenSSL", "acsylla", "aioice", "attr", "dateutil", "joserfc", "lmdb"),
    *("multidict", "nacl", "obstore", "pluggy", "regex", "segno", "tabulate", "tinytag", "yarl"),
    *("async_upnp_client", "defusedxml", "didl_lite", "voluptuous", "zstandard"),
    *("aiosmtplib", "argon2", "feedparser", "frostwork", "pyee", "python_socks", "w3lib"),
    *("icalendar", "markdown_it", "mdurl", "msgspec", "typing_extensions.py"),
    *("hearth/actions", "hearth/store"),  # Other parts of Hearth read their own source.
)
"""Large packages that keep only bytecode, as Python's library does. Their licenses allow it."""


def assemble(build: Build, wheel: Path, public_key: Path | None, release_url: str) -> None:
    """Fill `build.tree` from the downloads and from Hearth's wheel."""
    debian.unpack(build.architecture, build.debian)
    _add_python(build.architecture, build.debian, build.tree)
    packages = build.tree / SITE_PACKAGES
    shutil.copytree(wheels.unpacked_dir(build.architecture), packages)
    with zipfile.ZipFile(wheel) as archive:
        archive.extractall(packages)
    shutil.copytree(RELEASE_DIR / "av", packages / "av")
    remove(packages, *_UNUSED_IN_WHEELS)
    for metadata in packages.glob("*.dist-info/METADATA"):
        headers, _, _readme = metadata.read_bytes().partition(b"\n\n")
        metadata.write_bytes(headers + b"\n")
    for schema in packages.glob("pyasn1_modules/rfc*.py"):
        if schema.stem != "rfc5280":  # The only one that webauthn imports.
            schema.unlink()
    for asset in packages.glob("hearth/web/dist/assets/*.gz"):
        asset.with_suffix("").unlink()  # The server reads only the compressed copies.
    replace_hevc_encoder(build.architecture.tool("gcc"), packages)
    if public_key is not None:
        shutil.copyfile(public_key, packages / "hearth" / "release.pub")
    if release_url:
        (packages / "hearth" / "release.url").write_text(release_url)
    _strip(build, packages)
    _add_launchers(build)
    _compile_bytecode(build)
    _remove_sources(build.tree)


def _add_python(architecture: Architecture, source: Path, tree: Path) -> None:
    def copy(name: str, to: str) -> None:
        folders = (source / top / architecture.triplet for top in ("lib", "usr/lib"))
        shutil.copy(
            next(folder / name for folder in folders if (folder / name).exists()), tree / to
        )

    shutil.copytree(source / "usr" / STDLIB_DIR, tree / STDLIB_DIR, symlinks=True)
    remove(tree / STDLIB_DIR, *_UNUSED_IN_PYTHON)
    for link in [each for each in (tree / STDLIB_DIR).iterdir() if each.is_symlink()]:
        content = link.read_bytes()
        link.unlink()
        link.write_bytes(content)
    (tree / "libexec").mkdir()
    shutil.copy(source / "usr/bin" / PYTHON, tree / "libexec/python")
    copy(architecture.loader, "libexec/hearth")
    for name in _LIBRARIES:
        copy(name, "lib")


def _add_launchers(build: Build) -> None:
    folder = build.tree / "bin"
    folder.mkdir()
    compile_launcher(build, "start", folder / "hearth")
    shutil.copy(folder / "hearth", folder / "python3")
    # With this file, Python imports from these folders alone.
    paths = (STDLIB_DIR, f"{STDLIB_DIR}/lib-dynload", SITE_PACKAGES)
    (folder / "python3._pth").write_text("".join(f"../{path}\n" for path in paths))


def _strip(build: Build, packages: Path) -> None:
    """Remove debug symbols. Libraries in NAME.libs only lose padding: strip can break them."""
    modules = [path for path in packages.rglob("*.so") if path.parent.suffix != ".libs"]
    run(build.architecture.tool("strip"), "--strip-unneeded", *modules)
    for library in packages.glob("*.libs/*"):
        remove_padding(library)


def _compile_bytecode(build: Build) -> None:
    """Compile with the pinned Python in a single process, so that the output is reproducible."""
    tree = build.tree
    if build.architecture != native_architecture():
        tree = build.work / "native"
        debian.unpack(native_architecture(), build.work / "native-debian")
        _add_python(native_architecture(), build.work / "native-debian", tree)
    run(
        *(tree / "libexec/hearth", "--library-path", tree / "lib", tree / "libexec/python"),
        *("-B", "-S", "-P", "-m", "compileall", "-q", "--invalidation-mode", "unchecked-hash"),
        *("-s", build.tree, build.tree / STDLIB_DIR),
        PYTHONHOME=str(tree),
        PYTHONHASHSEED="0",
        PYTHONNODEBUGRANGES="1",  # Column positions take megabytes. Tracebacks keep their lines.
        PYTHONPATH="",
        PYTHONOPTIMIZE="",
        PYTHONPYCACHEPREFIX="",
    )


def _remove_sources(tree: Path) -> None:
    """Save 25 MB. Tracebacks still name file and line."""
    packages = tree / SITE_PACKAGES
    for source in [*(tree / STDLIB_DIR).rglob("*.py")]:
        of_python = not source.is_relative_to(packages)
        if of_python or any(source.is_relative_to(packages / name) for name in _BYTECODE_ONLY):
            bytecode = source.parent / "__pycache__" / f"{source.stem}.{_TAG}.pyc"
            bytecode.rename(source.with_suffix(".pyc"))
            source.unlink()
