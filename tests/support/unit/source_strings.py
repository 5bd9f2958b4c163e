"""Extracts the string literals from the server's source, for tests that check their wording."""

import ast
from collections.abc import Iterator
from functools import cache
from typing import NamedTuple

from tests.support.paths import ROOT


class SourceString(NamedTuple):
    line: int
    text: str
    is_logged: bool


def find_strings(source: str) -> Iterator[SourceString]:
    """Yield every string except docstrings. Each f-string field becomes `{}`."""
    pending: list[tuple[ast.AST, bool]] = [(ast.parse(source), False)]
    while pending:
        node, is_logged = pending.pop()
        match node:
            case ast.Expr(ast.Constant()):
                pass
            case ast.Constant(str(text)):
                yield SourceString(node.lineno, text, is_logged)
            case ast.JoinedStr(values):
                parts = [str(v.value) if isinstance(v, ast.Constant) else "{}" for v in values]
                yield SourceString(node.lineno, "".join(parts), is_logged)
            case ast.Call(ast.Attribute(ast.Name("logger")), args):
                pending.extend((arg, True) for arg in args)
            case _:
                pending.extend((child, is_logged) for child in ast.iter_child_nodes(node))


@cache
def server_strings() -> list[tuple[str, SourceString]]:
    """Return the strings in `hearth/`, each with its file's path."""
    package = ROOT / "hearth"
    files = list(package.glob("*.py"))
    for folder in package.iterdir():
        if folder.is_dir() and folder.name != "web":
            files.extend(folder.rglob("*.py"))
    return [
        (file.relative_to(ROOT).as_posix(), string)
        for file in sorted(files)
        for string in find_strings(file.read_text("utf-8"))
    ]
