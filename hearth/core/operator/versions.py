"""Parses and compares Hearth versions, such as 1.2.0 or 1.3.0rc1."""

import re

VERSION_PATTERN = r"(\d{1,9}(?:\.\d{1,9}){1,3})(?:(a|b|rc)(\d{1,9}))?(?:\.dev(\d{1,9}))?"
"""Groups: release numbers, pre-release stage, pre-release number, dev number."""

_STAGES = "dev", "a", "b", "rc", None

_RELEASE_FILE = re.compile(rf"hearth-({VERSION_PATTERN})-linux-")


def version_key(version: str) -> tuple[int, ...]:
    """Return a sort key for a version. Raises ValueError if it is invalid."""
    match = re.fullmatch(VERSION_PATTERN, version, re.ASCII)
    if match is None:
        raise ValueError(f"{version!r} is not a version")
    numbers, stage, number, dev = match.groups()
    release = [*map(int, numbers.split(".")), 0, 0][:4]
    stage = "dev" if stage is None and dev is not None else stage
    return *release, _STAGES.index(stage), int(number or 0), dev is None, int(dev or 0)


def find_latest_release(text: str) -> str | None:
    """Return the latest version among the executables that a text names, without pre-releases."""
    versions = {match[1] for match in _RELEASE_FILE.finditer(text)}
    releases = [version for version in versions if re.fullmatch(r"[0-9.]+", version)]
    return max(releases, key=version_key, default=None)
