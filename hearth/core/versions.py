"""Finds and compares the numbers of Hearth's versions, such as 1.2.0 or 1.3.0rc1."""

import re

VERSION = r"(\d{1,9}(?:\.\d{1,9}){1,3})(?:(a|b|rc)(\d{1,9}))?(?:\.dev(\d{1,9}))?"
"""Pattern of a version: its numbers, the kind and number of a pre-release, and a draft's number."""

_STAGES = "dev", "a", "b", "rc", None

_FILE = re.compile(rf"hearth-({VERSION})-linux-")


def rank(version: str) -> tuple[int, ...]:
    """Return a value that is greater for later versions. Raises ValueError for other text."""
    found = re.fullmatch(VERSION, version, re.ASCII)
    if found is None:
        raise ValueError(f"{version!r} is no version")
    numbers, stage, number, draft = found.groups()
    release = [*map(int, numbers.split(".")), 0, 0][:4]
    stage = "dev" if stage is None and draft is not None else stage
    return *release, _STAGES.index(stage), int(number or 0), draft is None, int(draft or 0)


def newest_release(text: str) -> str | None:
    """Return the latest version among the executables that a text names, without pre-releases."""
    named = {found[1] for found in _FILE.finditer(text)}
    releases = [each for each in named if re.fullmatch(r"[0-9.]+", each)]
    return max(releases, key=rank, default=None)
