"""The tables in docs/reference/api.md match the operations in hearth/actions/.

`make tables` writes the page.
"""

import re

from hearth.actions.all import MODULES
from hearth.core.operations import OPERATIONS
from hearth.net.rest.openapi import describe_callers
from tests.support.paths import ROOT
from tests.support.unit.api_page import page

assert MODULES

DOCS = ROOT / "docs/reference/api.md"


def test_the_docs_have_exactly_the_public_operations() -> None:
    text = page()
    assert DOCS.read_text() == text, "run: make tables"
    for name, operation in OPERATIONS.items():
        assert (f"| `{name}` |" in text) == bool(operation.path or operation.op is not None), name


def test_every_operation_has_a_summary() -> None:
    for name, operation in OPERATIONS.items():
        assert re.fullmatch(r"[A-Z][^|\n]*[.]", operation.summary), name
        assert re.fullmatch(r"[^|\n]+", describe_callers(operation)), name


if __name__ == "__main__":
    DOCS.write_text(page())
