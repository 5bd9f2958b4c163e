"""Reads commands and files from the manual, so that tests follow it to the letter."""

import re
from textwrap import dedent

from tests.support.paths import ROOT


def code_blocks(heading: str, page: str = "install/docker.md") -> list[str]:
    """Return the code blocks between a heading and the next one."""
    _, text = (ROOT / "docs" / page).read_text().split(f"## {heading}\n")
    section = text.partition("\n##")[0]
    return [dedent(block) for block in re.findall(r"```\w+\n(.*?) *```", section, re.DOTALL)]


def start_commands() -> str:
    """Return the commands that start a new server with Compose on Podman."""
    start, for_podman = code_blocks("Start with Compose")
    return for_podman + start
