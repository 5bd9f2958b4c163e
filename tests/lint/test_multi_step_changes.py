"""Every step that a crash can separate from the rest of its change has a plan for that.

docs/develop/design/outbox.md describes the choices.
"""

import ast
import re
from collections.abc import Iterator

from tests.support.paths import ROOT

STEP = re.compile(r"\b(dispatch(_\w+)?|best_effort|(tasks|jobs)\.start|notify_user)\(")
"""Calls another partition, ignores a failure, starts a task, or tells a user outside a commit."""

PLAN = re.compile(r"# On a crash: [^`]+")
DESIGN_PAGE = "docs/develop/design/outbox.md"


def find_mistakes(source: str, plans: set[str]) -> Iterator[str]:
    """Describe each function or class whose step lacks a plan, or whose plan lacks a step."""
    lines = source.split("\n")
    for node in ast.parse(source).body:
        first = min(each.lineno for each in (node, *getattr(node, "decorator_list", ())))
        comment = lines[first - 2]
        has_step = any(map(STEP.search, lines[node.lineno - 1 : node.end_lineno]))
        if has_step and comment not in plans:
            yield f"{first}: use one transaction, or add a comment from {DESIGN_PAGE} above it"
        elif not has_step and PLAN.fullmatch(comment):
            yield f"{first}: remove the comment above it, because it has no separate step"


def test_every_separate_step_has_a_plan() -> None:
    plans = set(PLAN.findall((ROOT / DESIGN_PAGE).read_text()))
    mistakes = [
        f"{path.relative_to(ROOT)}:{mistake}"
        for path in (ROOT / "hearth/actions").rglob("*.py")
        if STEP.search(source := path.read_text()) or PLAN.search(source)
        for mistake in find_mistakes(source, plans)
    ]
    assert mistakes == []


def test_a_missing_unknown_or_outdated_plan_is_found() -> None:
    plan, step = "# On a crash: it is fine.", "\n@operation()\ndef f():\n    dispatch()\n"
    assert not any(find_mistakes(plan + step, {plan}))
    for source in (step, f"# On a crash: who knows.{step}", f"{plan}\ndef f(): ..."):
        assert any(find_mistakes(source, {plan})), source
