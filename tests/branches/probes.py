"""Puts a probe into each branch of a module. A probe is a mutation switch that stays off."""

import ast
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from tests.mutation.switches import BUILTIN_NAME


@dataclass(frozen=True)
class Branch:
    """One way through a function, a condition, a loop or a `try` statement."""

    path: str
    line: int
    """The line that decides whether the branch runs."""
    source: str
    verdict: str
    """What to report if no test enters it."""
    lines: frozenset[int]
    """The lines of its condition and its body."""
    parent: int | None
    """The number of the enclosing branch."""

    def __str__(self) -> str:
        return f"{self.path}:{self.line}: {self.verdict}: {self.source}"


def instrument(path: str, source: str, branches: list[Branch]) -> ast.Module:
    """Return a module with probes, and append its branches. An index is a probe's number."""
    tree = _Instrumenter(path, source, branches).visit(ast.parse(source))
    return ast.fix_missing_locations(tree)


def find_missed(branches: list[Branch], entered: set[int]) -> list[Branch]:
    """Return the branches that did not run, without those inside another of them."""
    return [
        branch
        for number, branch in enumerate(branches)
        if number not in entered and (branch.parent is None or branch.parent in entered)
    ]


def _is_constant(statement: ast.stmt) -> bool:
    return isinstance(statement, ast.Expr) and isinstance(statement.value, ast.Constant)


class _Instrumenter(ast.NodeTransformer):
    def __init__(self, path: str, source: str, branches: list[Branch]) -> None:
        self._path = path
        self._source = source.split("\n")
        self._branches = branches
        self._parent: int | None = None

    def visit_FunctionDef(self, node: ast.FunctionDef | ast.AsyncFunctionDef) -> ast.AST:
        if all(map(_is_constant, node.body)):
            return node  # A protocol's method or an overload never runs.
        # The docstring must stay first, because the API reference reads it.
        start = int(_is_constant(node.body[0]))
        node.body[start:] = self._probe_block("never called", node, node.body[start:])
        return node

    def visit_AsyncFunctionDef(self, node: ast.AsyncFunctionDef) -> ast.AST:
        return self.visit_FunctionDef(node)

    def visit_If(self, node: ast.If) -> ast.AST:
        if ast.unparse(node.test) == "TYPE_CHECKING":
            return node
        node.test = self.visit(node.test)
        node.body = self._probe_block("never true", node.test, node.body)
        node.orelse = self._probe_block("never false", node.test, node.orelse)
        return node

    def visit_IfExp(self, node: ast.IfExp) -> ast.AST:
        node.test = self.visit(node.test)
        node.body = self._probe_value("never true", node.test, node.body)
        node.orelse = self._probe_value("never false", node.test, node.orelse)
        return node

    def visit_For(self, node: ast.For | ast.AsyncFor) -> ast.AST:
        node.iter = self.visit(node.iter)
        return self._probe_loop(node, node.iter)

    def visit_AsyncFor(self, node: ast.AsyncFor) -> ast.AST:
        return self.visit_For(node)

    def visit_While(self, node: ast.While) -> ast.AST:
        node.test = self.visit(node.test)
        return self._probe_loop(node, node.test)

    def visit_ExceptHandler(self, node: ast.ExceptHandler) -> ast.AST:
        node.body = self._probe_block("never caught", node, node.body)
        return node

    def visit_match_case(self, node: ast.match_case) -> ast.AST:
        node.body = self._probe_block("never matched", node.pattern, node.body)
        return node

    def _probe_loop(self, node: ast.For | ast.AsyncFor | ast.While, head: ast.expr) -> ast.AST:
        node.body = self._probe_block("never entered", head, node.body)
        if node.orelse:
            node.orelse = self._probe_block("never exhausted", head, node.orelse)
        return node

    def _probe_block(self, verdict: str, head: ast.AST, body: list[ast.stmt]) -> list[ast.stmt]:
        with self._branch(verdict, head, *body) as probe:
            return [ast.Expr(probe), *map(self.visit, body)]

    def _probe_value(self, verdict: str, head: ast.AST, value: ast.expr) -> ast.expr:
        with self._branch(verdict, head, value) as probe:
            return ast.BoolOp(ast.Or(), [probe, self.visit(value)])  # The probe returns False.

    @contextmanager
    def _branch(self, verdict: str, head: ast.AST, *body: ast.AST) -> Iterator[ast.expr]:
        """Register a branch, and yield its probe. It is the parent of those found meanwhile."""
        lines = frozenset(
            line for node in (head, *body) for line in range(node.lineno, node.end_lineno + 1)
        )
        source = self._source[head.lineno - 1].strip()
        parent = self._parent
        number = len(self._branches)
        self._branches.append(Branch(self._path, head.lineno, source, verdict, lines, parent))
        self._parent = number
        trip = ast.Attribute(ast.Name(BUILTIN_NAME, ast.Load()), "trip", ast.Load())
        yield ast.Call(trip, [ast.Constant(number)], [])
        self._parent = parent
