"""Pytest can parse a module while garbage is pending."""

import ast
import gc

import pytest

pytestmark = pytest.mark.slow  # Only this tier runs on the oldest Python.


def test_a_finalizer_that_parses_breaks_no_other_parse():
    class Cycle:
        def __init__(self):
            self.cycle = self

        def __del__(self):
            ast.parse("1")

    gc.collect(0)
    Cycle()
    assert len(ast.parse("x = [f(1)]\n" * 1000).body) == 1000
