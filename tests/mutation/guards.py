"""Finds the guards of a module, and wraps each way to weaken one in a call to `switches`.

A guard is one of these:

- an `if` that raises;
- a statement that calls `require_…`, `check_…` or the like;
- an early exit, filter or predicate that decides about access;
- any condition in the permission rules.
"""

import ast
import re
from collections import Counter
from typing import NamedTuple

from tests.mutation.switches import BUILTIN_NAME

FOLDERS = "hearth/actions", "hearth/runtime"
PERMISSION_RULES = (
    "hearth/core/permissions.py",
    "hearth/core/visibility.py",
    "hearth/core/bots/commands/permissions.py",
    "hearth/core/guilds/audit_log_access.py",
    "hearth/core/voice/permissions.py",
)

_CHECK = re.compile(r"\b_?(require|check|validate|verify|reject|authorize)(_\w+)?$")
_ACCESS = re.compile(
    r"\bP\.[A-Z]|\b_?(can_\w+|has_permission|has_message_access|outranks|is_blocked|is_visible"
    r"|is_read_only|is_suspended|matches_token)\b"
)
_RESTRICTION = re.compile(r"_?is_(blocked|full|read_only|suppressed|suspended)$")
"""Predicates that deny by returning True."""
_TIME = re.compile(r"_m?s\b|\b(wall|now)\b", re.IGNORECASE)
"""Moving a deadline by one tick weakens nothing, so these comparisons are only dropped."""
_EXPLANATION = re.compile(r"trace is not None|explain_|_describe_")


class Mutant(NamedTuple):
    """One weakened guard."""

    path: str
    line: int
    function: str
    change: str
    occurrence: int

    @property
    def key(self) -> str:
        """An identifier that stays the same when lines move."""
        return f"{self.path} {self.function} {self.change} {self.occurrence}"

    def __str__(self) -> str:
        return f"{self.path}:{self.line} {self.function}: {self.change}"


def instrument(path: str, source: str, mutants: list[Mutant]) -> ast.Module:
    """Return a module with switches, and append its mutants. An index is a switch's number."""
    return ast.fix_missing_locations(_GuardInstrumenter(path, mutants).visit(ast.parse(source)))


def _is_denial(statement: ast.stmt) -> bool:
    """Return whether a statement skips an item, or returns an empty result."""
    return isinstance(statement, ast.Continue | ast.Return) and bool(
        re.fullmatch(r"continue|return( (None|False|0|\[]|\(\)))?", ast.unparse(statement))
    )


class Instrumenter(ast.NodeTransformer):
    """Numbers a module's mutants, and builds the calls of their switches."""

    def __init__(self, path: str, mutants: list[Mutant]) -> None:
        self._path = path
        self._mutants = mutants
        self._seen: Counter[tuple[str, str]] = Counter()
        self._function = ""

    def ignore_check(self, node: ast.Expr) -> ast.AST:
        """Add a switch that ignores the error of a statement such as `require_…()`."""
        call = node.value.value if isinstance(node.value, ast.Await) else node.value
        if not (isinstance(call, ast.Call) and _CHECK.search(ast.unparse(call.func))):
            return self.generic_visit(node)
        switch = self._switch("trip", call, f"ignore `{ast.unparse(call)}`")
        reraise = ast.If(ast.UnaryOp(ast.Not(), switch), [ast.Raise()], [])
        handler = ast.ExceptHandler(ast.Name("Exception", ast.Load()), None, [reraise])
        return ast.copy_location(ast.Try([node], [handler], [], []), node)

    def _add_mutant(self, node: ast.expr, change: str) -> int:
        self._seen[self._function, change] += 1
        occurrence = self._seen[self._function, change]
        self._mutants.append(Mutant(self._path, node.lineno, self._function, change, occurrence))
        return len(self._mutants) - 1

    def _switch(self, name: str, node: ast.expr, change: str, *args: ast.expr) -> ast.expr:
        number = ast.Constant(self._add_mutant(node, change))
        function = ast.Attribute(ast.Name(BUILTIN_NAME, ast.Load()), name, ast.Load())
        return ast.copy_location(ast.Call(function, [number, *args], []), node)


class _GuardInstrumenter(Instrumenter, ast.NodeTransformer):
    _in_rule = False
    _in_predicate = False

    def visit_FunctionDef(self, node: ast.FunctionDef | ast.AsyncFunctionDef) -> ast.AST:
        outer = self._function, self._in_rule, self._in_predicate
        returns_bool = node.returns is not None and ast.unparse(node.returns) == "bool"
        self._function = node.name
        self._in_rule = self._path in PERMISSION_RULES and not _EXPLANATION.match(node.name)
        self._in_predicate = returns_bool and (self._in_rule or bool(_ACCESS.match(node.name)))
        self.generic_visit(node)
        self._function, self._in_rule, self._in_predicate = outer
        return node

    def visit_AsyncFunctionDef(self, node: ast.AsyncFunctionDef) -> ast.AST:
        return self.visit_FunctionDef(node)

    def visit_If(self, node: ast.If) -> ast.AST:
        text, last = ast.unparse(node.test), node.body[-1]
        if isinstance(last, ast.Raise) or (
            _is_denial(last) and (self._in_predicate or _ACCESS.search(text))
        ):
            node.test = self._weaken(node.test, denies=True)
        elif self._in_rule and not _EXPLANATION.match(text):
            is_conjunction = isinstance(node.test, ast.BoolOp) and isinstance(node.test.op, ast.And)
            node.test = self._weaken(node.test, denies=not is_conjunction)
        return self.generic_visit(node)

    def visit_comprehension(self, node: ast.comprehension) -> ast.AST:
        node.ifs = [
            self._weaken(test, denies=False)
            if self._in_rule or _ACCESS.search(ast.unparse(test))
            else test
            for test in node.ifs
        ]
        return self.generic_visit(node)

    def visit_Return(self, node: ast.Return) -> ast.AST:
        if self._in_predicate and node.value and not isinstance(node.value, ast.Constant):
            node.value = self._weaken(node.value, denies=bool(_RESTRICTION.match(self._function)))
        return self.generic_visit(node)

    def visit_Expr(self, node: ast.Expr) -> ast.AST:
        return self.ignore_check(node)

    def _weaken(self, test: ast.expr, *, denies: bool, drop: bool = True) -> ast.expr:
        """Add switches that keep `test` from having the truth value `denies`."""
        if isinstance(test, ast.UnaryOp) and isinstance(test.op, ast.Not):
            test.operand = self._weaken(test.operand, denies=not denies, drop=drop)
            return test
        text, weakened = ast.unparse(test), test
        if isinstance(test, ast.BoolOp):
            # If only all clauses together deny, dropping any of them is the same mutant.
            each_denies = isinstance(test.op, ast.Or) == denies
            test.values = [self._weaken(v, denies=denies, drop=each_denies) for v in test.values]
            if each_denies:
                return test
        elif isinstance(test, ast.Compare) and len(test.ops) == 1 and not _TIME.search(text):
            weakened = self._shift(test, denies)
        if not drop:
            return weakened
        change = f"`{text}` is {'never' if denies else 'always'} true"
        return self._switch("clause", test, change, weakened, ast.Constant(denies))

    def _shift(self, test: ast.Compare, denies: bool) -> ast.expr:
        name = {ast.Lt: "lt", ast.LtE: "le", ast.Gt: "gt", ast.GtE: "ge"}.get(type(test.ops[0]))
        if name is None:
            return test
        operands = test.left, ast.Constant(name), test.comparators[0], ast.Constant(denies)
        return self._switch("bound", test, f"`{ast.unparse(test)}` is off by one", *operands)
