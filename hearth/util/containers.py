"""Detects whether this process runs in an application container."""

import os

_MARKER_FILES = ("/.dockerenv", "/run/.containerenv")


def in_container() -> bool:
    """Return whether this process runs under Docker, Podman or a compatible runtime."""
    if os.environ.get("container") in ("docker", "podman", "oci"):  # noqa: SIM112
        return True
    return any(os.path.exists(path) for path in _MARKER_FILES)
