"""Sans-I/O router that maps a method and path to an operation."""

from collections.abc import Iterable, Mapping
from typing import Any

from hearth.core.errors import METHOD_NOT_ALLOWED, ROUTE_NOT_FOUND, ApiError
from hearth.core.operations import Operation
from hearth.core.serialization import parse_path_id


class _Node:
    """A trie node: its child segments, and the operations that end here by method."""

    __slots__ = ("literal", "methods", "parameter")

    def __init__(self) -> None:
        self.literal: dict[str, _Node] = {}
        self.parameter: tuple[str, _Node] | None = None
        self.methods: dict[str, Operation] = {}


class Router:
    """A trie of all operation paths. Literal segments take precedence over parameters."""

    def __init__(self, operations: Iterable[Operation]) -> None:
        self._root = _Node()
        for operation in operations:
            if not operation.path:
                continue
            node = self._root
            for segment in operation.path.strip("/").split("/"):
                if segment.startswith("{"):
                    if node.parameter is None:
                        node.parameter = segment[1:-1], _Node()
                    node = node.parameter[1]
                else:
                    node = node.literal.setdefault(segment, _Node())
            node.methods[operation.method] = operation

    def find(self, method: str, path: str) -> tuple[Operation, Mapping[str, str]]:
        """Return the operation and the raw path parameters; raise 404 or 405."""
        segments = path.strip("/").split("/")
        matched = self._walk(self._root, segments, 0, [])
        if matched is None:
            raise ApiError(ROUTE_NOT_FOUND)
        node, values = matched
        operation = node.methods.get(method)
        if operation is None:
            raise ApiError(METHOD_NOT_ALLOWED, headers={"Allow": ", ".join(sorted(node.methods))})
        return operation, dict(zip(_param_names(operation.path), values, strict=True))

    def _walk(
        self, node: _Node, segments: list[str], index: int, values: list[str]
    ) -> tuple[_Node, list[str]] | None:
        if index == len(segments):
            return (node, values) if node.methods else None
        segment = segments[index]
        literal = node.literal.get(segment)
        if literal is not None:
            matched = self._walk(literal, segments, index + 1, values)
            if matched is not None:
                return matched
        if node.parameter is not None and segment:
            return self._walk(node.parameter[1], segments, index + 1, [*values, segment])
        return None


def parse_path_params(operation: Operation, values: Mapping[str, str]) -> dict[str, Any]:
    """Convert path parameters to their types. Raises 50035 for invalid IDs."""
    return {
        name: value if is_text_param(operation, name) else parse_path_id(name, value)
        for name, value in values.items()
    }


def is_text_param(operation: Operation, name: str) -> bool:
    """Return whether a path parameter is a string, not an ID. Scopes parse tokens."""
    return operation.parameters.get(name) is str or name.endswith("_token")


def _param_names(path: str) -> list[str]:
    return [part[1:-1] for part in path.split("/") if part.startswith("{")]
