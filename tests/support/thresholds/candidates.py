"""Finds the numbers in the server's source that could be size thresholds."""

import ast
import re
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from tests.support.thresholds.lowering import find_constants

SIZES = range(20, 1 << 30)
"""Ordinary tests exceed smaller numbers, and larger ones are the ranges of stored integers."""
MIN_BARE_SIZE = 300
"""Smaller numbers without a name are the lengths of fields in a protocol."""
MIN_BARE_BATCH_SIZE = 100

_SIZE_ARGUMENT = re.compile(r"(\w+_)?(limit|size|keys|rows|entries|maxlen|maxsize)")


class Module(NamedTuple):
    """A source file. Its name is relative to the package."""

    name: str
    source: str
    tree: ast.Module


def parse_package(root: Path) -> list[Module]:
    """Parse the server's modules."""
    files = sorted(set(root.rglob("*.py")) - set(root.glob("web/**/*.py")))
    modules: list[Module] = []
    for file in files:
        name = ".".join(file.relative_to(root).with_suffix("").parts).removesuffix(".__init__")
        source = file.read_text()
        modules.append(Module(name, source, ast.parse(source)))
    return modules


def find_constants_by_name(modules: list[Module]) -> dict[str, int]:
    """Return the value of each integer constant, by its dotted name."""
    return {
        f"{module.name}.{name}": value
        for module in modules
        for name, value in find_constants(module.source).items()
    }


def find_candidates(modules: list[Module]) -> set[str]:
    """Return the dotted names of the constants that could be thresholds."""
    sizes = {name for name, value in find_constants_by_name(modules).items() if value in SIZES}
    used, limits = set[str](), set[str]()
    for module in modules:
        origins = _find_origins(module)
        for node, rejects in _walk(module.tree):
            if name := _resolve(node, module, origins):
                (limits if rejects else used).add(name)
    return (sizes & used) - limits


def _find_origins(module: Module) -> dict[str, str]:
    return {
        alias.asname or alias.name: f"{node.module}.{alias.name}".removeprefix("hearth.")
        for node in module.tree.body
        if isinstance(node, ast.ImportFrom)
        for alias in node.names
    }


def _resolve(node: ast.AST, module: Module, origins: dict[str, str]) -> str | None:
    match node:
        case ast.Name(id=name, ctx=ast.Load()) if name.isupper():
            return origins.get(name, f"{module.name}.{name}")
        case ast.Attribute(value=ast.Name(id=owner), attr=name) if owner in origins:
            return f"{origins[owner]}.{name}"
        case _:
            return None


def _walk(node: ast.AST, rejects: bool = False) -> Iterator[tuple[ast.AST, bool]]:
    """Yield each node, and whether it rejects input. Skip those that compare flags or codes."""
    guard = None
    match node:
        case ast.BinOp(op=ast.BitAnd() | ast.BitOr() | ast.RShift()):
            return
        case ast.Compare(ops=[ast.Eq() | ast.NotEq() | ast.In()]) if not _has_len(node):
            return
        case ast.Raise() | ast.Subscript(value=ast.Name(id="Annotated")):
            rejects = True
        case ast.If(body=[*_, ast.Raise()]):
            guard = node.test
    yield node, rejects
    for child in ast.iter_child_nodes(node):
        yield from _walk(child, rejects or child is guard)


def find_bare_sizes(module: Module) -> Iterator[int]:
    """Yield the lines on which a number without a name limits a length, a batch or a cache."""
    for node, rejects in _walk(module.tree):
        if not rejects and _has_bare_size(node):
            yield node.lineno


def _has_bare_size(node: ast.AST) -> bool:
    match node:
        case ast.Constant(value=str(text)):
            return re.search(r"\bLIMIT \d\d", text) is not None
        case ast.Call(func=ast.Name(id="range"), args=[_, _, step]):
            return _evaluate(step) >= MIN_BARE_BATCH_SIZE
        case ast.Call(func=ast.Name(id="batched" | "islice"), args=[*_, size]):
            return _evaluate(size) >= MIN_BARE_BATCH_SIZE
        case ast.Compare(left=left, comparators=others) if _has_len(node):
            return max(map(_evaluate, [left, *others])) >= MIN_BARE_SIZE
        case ast.keyword(arg=str(name), value=value):
            return _is_bare_argument(name, value)
        case ast.FunctionDef(args=args) | ast.AsyncFunctionDef(args=args):
            positional = zip(reversed(args.args), reversed(args.defaults), strict=False)
            named = zip(args.kwonlyargs, args.kw_defaults, strict=True)
            return any(_is_bare_argument(arg.arg, value) for arg, value in [*positional, *named])
        case _:
            return False


def _is_bare_argument(name: str, value: ast.expr | None) -> bool:
    return _SIZE_ARGUMENT.fullmatch(name) is not None and _evaluate(value) >= MIN_BARE_SIZE


def _evaluate(node: ast.expr | None) -> int:
    """Return the value of arithmetic on integer literals, and 0 for any other expression."""
    if node is None:
        return 0
    return find_constants(f"N = {ast.unparse(node)}").get("N", 0)


def _has_len(node: ast.AST) -> bool:
    return any(isinstance(child, ast.Name) and child.id == "len" for child in ast.walk(node))
