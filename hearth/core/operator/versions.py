"""Finds and compares the numbers of Hearth's versions, such as 1.2.0 or 1.3.0rc1."""

import re

VERSION_PATTERN = r"(\d{1,9}(?:\.\d{1,9}){1,3})(?:(a|b|rc)(\d{1,9}))?(?:\.dev(\d{1,9}))?"
"""Pattern of a version: its numbers, the kind and number of a pre-release, and a draft's number."""

_STAGES = "dev", "a", "b", "rc", None

_RELEASE_FILE = re.compile(rf"hearth-({VERSION_PATTERN})-linux-")


def version_key(version: str) -> tuple[int, ...]:
    """Return a value that is greater for later versions. Raises ValueError for other text."""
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
