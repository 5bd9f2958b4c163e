"""Works around CPython's bug 106905, which Debian 12's Python has.

`ast.parse` raises SystemError if a finalizer calls it meanwhile, as formatting a traceback does.
Pytest parses each module that it rewrites, so any late import could fail.
"""

import ast
import gc
import sys

_parse = ast.parse


def _parse_without_gc(*args, **options):
    was_enabled = gc.isenabled()
    gc.disable()
    try:
        return _parse(*args, **options)
    finally:
        if was_enabled:
            gc.enable()


def enable() -> None:
    if sys.version_info < (3, 11, 5):
        ast.parse = _parse_without_gc
