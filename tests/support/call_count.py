"""Measures work as a number of function calls, which doesn't depend on the machine's load."""

import gc
import sys
from collections.abc import Callable


def count_calls(function: Callable[..., object], *args: object) -> int:
    """Return how many calls a function makes.

    cProfile would also count other threads, and the finalizers of earlier tests' garbage.
    """
    calls = 0

    def count(_frame: object, event: str, _argument: object) -> None:
        nonlocal calls
        calls += event in ("call", "c_call")

    gc.disable()
    sys.setprofile(count)
    try:
        function(*args)
    finally:
        sys.setprofile(None)
        gc.enable()
    return calls
