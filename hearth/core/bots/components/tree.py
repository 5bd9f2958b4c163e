"""Walks and prunes a tree of components. No other module knows how they nest.

A node is a component, or a part of one that has no `type`: an item of a collapsible or a gallery,
or a group of an overflow menu.
"""

from collections.abc import Callable, Iterator, Sequence
from typing import Any

from hearth.core.bots.components.forms import Component, Path

Json = dict[str, Any]

_Reader = Callable[[Any, str, None], Any]
"""Returns a field of a node, or the default."""

_LIST_KEYS = ("components", "items", "groups")
_SINGLE_KEYS = ("accessory", "component")


def walk_components(
    components: Sequence[Component], path: Path = ()
) -> Iterator[tuple[Path, Component]]:
    """Yield all components of a request with their paths, parents first."""
    nodes = _walk(components, path, getattr)
    return ((at, node) for at, node in nodes if isinstance(node, Component))


def walk_stored(components: Sequence[Json]) -> Iterator[tuple[Path, Json]]:
    """Yield all stored components with their paths, parents first."""
    return ((at, node) for at, node in walk_nodes(components) if "type" in node)


def walk_nodes(components: Sequence[Json]) -> Iterator[tuple[Path, Json]]:
    """Yield all stored components and their parts with their paths, parents first."""
    return _walk(components, ("components",), lambda node, key, default: node.get(key, default))


def is_collapsible_item(path: Path, node: Json) -> bool:
    """Return whether a node from `walk_nodes` is an item that readers expand."""
    return path[-2] == "items" and "components" in node


def walk_with_spoilers(components: Sequence[Json]) -> Iterator[tuple[Path, Json, bool]]:
    """Yield all stored nodes with their paths, and whether a spoiler container covers them."""
    spoilers = {index for index, top in enumerate(components) if top.get("spoiler")}
    for path, node in walk_nodes(components):
        yield path, node, path[1] in spoilers  # Containers are never nested.


def _walk(nodes: Sequence[Any], path: Path, read: _Reader) -> Iterator[tuple[Path, Any]]:
    for index, node in enumerate(nodes):
        yield from _walk_one(node, (*path, index), read)


def _walk_one(node: Any, path: Path, read: _Reader) -> Iterator[tuple[Path, Any]]:
    yield path, node
    for key in _LIST_KEYS:
        if children := read(node, key, None):
            yield from _walk(children, (*path, key), read)
    for key in _SINGLE_KEYS:
        if child := read(node, key, None):
            yield from _walk_one(child, (*path, key), read)


def prune_nodes(nodes: Sequence[Json], is_removed: Callable[[Json], bool]) -> list[Json]:
    """Return stored components without some nodes, and without whatever that leaves empty."""
    kept: list[Json] = []
    for node in nodes:
        children = {key: prune_nodes(node[key], is_removed) for key in _LIST_KEYS if key in node}
        if is_removed(node) or not all(children.values()):
            continue
        if "accessory" not in node:
            kept.append(node | children)
        elif accessories := prune_nodes([node["accessory"]], is_removed):
            kept.append(node | children | {"accessory": accessories[0]})
        else:
            kept += children["components"]  # A section needs its accessory, but its text stays.
    return kept
