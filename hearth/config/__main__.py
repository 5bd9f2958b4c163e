"""Prints `config.example.toml`, or the configuration reference if given the argument `page`."""

import sys

from hearth.config.docs import render_example, render_reference

print(render_reference() if sys.argv[1:] == ["page"] else render_example(), end="")  # noqa: T201
