"""Wraps every clause of a module's conditions and SQL, so that `switches` can drop it.

A dropped clause no longer affects its condition: it is true beside `and`, and false beside `or`.
"""

import ast
import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import NamedTuple

from tests.mutation.guards import Instrumenter, Mutant
from tests.mutation.switches import mark_sql

_EXITS = ast.Raise, ast.Continue, ast.Break, ast.Return
_VALUE = "\0"
"""Stands for an f-string's `{value}` while its text is split."""

_IS_SQL = re.compile(r"\b(WHERE|AND|OR)\b|^[\w.]+ = \?$")
_SQL_TOKEN = re.compile(
    r"'[^']*'|[()]|$|\b(WHERE|HAVING|ON CONFLICT|ON|WHEN|AND|OR|BETWEEN|SELECT|FROM|SET|THEN"
    r"|(LEFT |CROSS )?JOIN|ORDER|GROUP|LIMIT|UNION|EXCEPT|RETURNING|DO)\b"
)
_STARTS_CONDITION = "WHERE", "HAVING", "ON", "WHEN"


class SqlClause(NamedTuple):
    """A clause's position in its text."""

    start: int
    end: int
    is_alternative: bool


@dataclass
class _Level:
    """The clause that is being read at one level of parentheses."""

    start: int
    keyword: str = ""
    is_between: bool = False


def find_sql_clauses(text: str) -> Iterator[SqlClause]:
    """Yield the clauses of a statement or of a fragment of one."""
    is_bare_condition = bool(re.match(r"[\w.]+ = \?$", text))
    levels = [_Level(start=0, keyword="WHERE" if is_bare_condition else "")]
    for token in _SQL_TOKEN.finditer(text):
        word = token[0]
        level = levels[-1]
        if word.startswith("'"):
            continue
        if word == "(":
            levels.append(_Level(start=token.end()))
            continue
        if word == "BETWEEN" or (word == "AND" and level.is_between):
            level.is_between = word == "BETWEEN"
            continue
        neighbors = {level.keyword, word}
        is_clause = level.keyword in _STARTS_CONDITION or neighbors & {"AND", "OR"}
        if is_clause and text[level.start : token.start()].strip():
            is_alternative = "OR" in neighbors and "AND" not in neighbors
            yield SqlClause(level.start, token.start(), is_alternative)
        if word == ")" and len(levels) > 1:
            levels.pop()
        else:
            levels[-1] = _Level(start=token.end(), keyword=word)


def instrument(path: str, source: str, mutants: list[Mutant]) -> ast.Module:
    """Return a module with switches, and append its mutants. An index is a switch's number."""
    tree = _ClauseInstrumenter(path, mutants).visit(ast.parse(source))
    return ast.fix_missing_locations(tree)


def _is_condition(node: ast.expr) -> bool:
    """Tell a condition from a default value, such as `name or "Unknown"`."""
    if not isinstance(node, ast.BoolOp):
        return isinstance(node, ast.Compare | ast.UnaryOp)
    return isinstance(node.op, ast.And) or any(map(_is_condition, node.values))


class _ClauseInstrumenter(Instrumenter, ast.NodeTransformer):
    _returns_bool = False

    def visit_FunctionDef(self, node: ast.FunctionDef | ast.AsyncFunctionDef) -> ast.AST:
        outer = self._function, self._returns_bool
        self._function = node.name
        self._returns_bool = node.returns is not None and ast.unparse(node.returns) == "bool"
        self.generic_visit(node)
        self._function, self._returns_bool = outer
        return node

    def visit_AsyncFunctionDef(self, node: ast.AsyncFunctionDef) -> ast.AST:
        return self.visit_FunctionDef(node)

    def visit_If(self, node: ast.If) -> ast.AST:
        if self._function:
            # Without its only clause, an early exit is never taken, and any other block always is.
            node.test = self._drop(node.test, never=isinstance(node.body[-1], _EXITS))
        return self.generic_visit(node)

    def visit_IfExp(self, node: ast.IfExp) -> ast.AST:
        if isinstance(node.test, ast.BoolOp):
            node.test = self._drop(node.test, never=False)
        return self.generic_visit(node)

    def visit_comprehension(self, node: ast.comprehension) -> ast.AST:
        if self._function:
            node.ifs = [self._drop(test, never=False) for test in node.ifs]
        return self.generic_visit(node)

    def visit_Return(self, node: ast.Return) -> ast.AST:
        if self._returns_bool and isinstance(node.value, ast.BoolOp):
            node.value = self._drop(node.value, never=False)
        return self.generic_visit(node)

    def visit_BoolOp(self, node: ast.BoolOp) -> ast.AST:
        if self._function and _is_condition(node):
            self._drop(node, never=False)
        return self.generic_visit(node)

    def visit_Expr(self, node: ast.Expr) -> ast.AST:
        is_docstring = isinstance(node.value, ast.Constant)
        return node if is_docstring else self.ignore_check(node)

    def visit_Constant(self, node: ast.Constant) -> ast.AST:
        if not isinstance(node.value, str):
            return node
        return ast.copy_location(ast.Constant(self._mark(node, node.value, values=[])), node)

    def visit_JoinedStr(self, node: ast.JoinedStr) -> ast.AST:
        values = [part for part in node.values if isinstance(part, ast.FormattedValue)]
        text = "".join(_VALUE if part in values else part.value for part in node.values)
        first, *others = self._mark(node, text, values).split(_VALUE, len(values))
        node.values = [ast.Constant(first)]
        for value, piece in zip(values, others, strict=True):
            node.values += [value, ast.Constant(piece)]
        return node

    def _drop(self, test: ast.expr, *, never: bool) -> ast.expr:
        """Add a switch to each clause of `test`. A single clause then is never `never`."""
        if getattr(test, "has_switches", False):
            return test
        if isinstance(test, ast.UnaryOp) and isinstance(test.op, ast.Not):
            test.operand = self._drop(test.operand, never=not never)
        elif isinstance(test, ast.BoolOp):
            is_or = isinstance(test.op, ast.Or)
            test.values = [self._drop(value, never=is_or) for value in test.values]
        else:
            change = f"`{ast.unparse(test)}` is {'never' if never else 'always'} true"
            test = self._switch("clause", test, change, test, ast.Constant(never))
        test.has_switches = True
        return test

    def _mark(self, node: ast.expr, text: str, values: list[ast.FormattedValue]) -> str:
        """Return `text` with comments around each clause, if it is SQL."""
        if not _IS_SQL.search(text):
            return text
        marks: list[tuple[int, str]] = []
        for start, end, is_alternative in find_sql_clauses(text):
            clause = text[start:end].strip()
            for value in values[text.count(_VALUE, 0, start) :]:
                clause = clause.replace(_VALUE, f"{{{ast.unparse(value.value)}}}", 1)
            change = f"SQL `{clause}` is {'never' if is_alternative else 'always'} true"
            opening, closing = mark_sql(self._add_mutant(node, change), is_alternative)
            marks += [(start, opening), (end, closing)]
        for position, mark in sorted(marks, reverse=True):
            text = text[:position] + mark + text[position:]
        return text
