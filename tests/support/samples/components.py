"""Components of every type, as bots send them."""

from typing import Any

Json = dict[str, Any]

V2 = 1 << 15


def button(custom_id: str = "b", **more: Any) -> Json:
    """Return a button that sends an interaction."""
    return {"type": 2, "style": 1, "custom_id": custom_id, "label": custom_id} | more


def link(url: str = "https://docs.example/", **more: Any) -> Json:
    """Return a link button."""
    return {"type": 2, "style": 5, "url": url, "label": "Docs"} | more


def row(*components: Json, **more: Any) -> Json:
    """Return an action row."""
    return {"type": 1, "components": list(components)} | more


def options(*values: str) -> list[Json]:
    """Return options with these values."""
    return [{"label": value.title(), "value": value} for value in values]


def select(custom_id: str = "s", kind: int = 3, **more: Any) -> Json:
    """Return a select of this type. A string select offers tea, milk and juice."""
    offered = {"options": options("tea", "milk", "juice")} if kind == 3 else {}
    return {"type": kind, "custom_id": custom_id} | offered | more


def text(content: str = "Hello", **more: Any) -> Json:
    """Return a text display."""
    return {"type": 10, "content": content} | more


def section(accessory: Json, *texts: Json) -> Json:
    """Return a section."""
    return {"type": 9, "components": list(texts) or [text()], "accessory": accessory}


def thumbnail(url: str, **more: Any) -> Json:
    """Return a thumbnail."""
    return {"type": 11, "media": {"url": url}} | more


def gallery(*urls: str) -> Json:
    """Return a gallery."""
    return {"type": 12, "items": [{"media": {"url": url}} for url in urls]}


def file(url: str, **more: Any) -> Json:
    """Return a file display."""
    return {"type": 13, "file": {"url": url}} | more


def container(*components: Json, **more: Any) -> Json:
    """Return a container."""
    return {"type": 17, "components": list(components)} | more


def text_input(custom_id: str = "t", **more: Any) -> Json:
    """Return a text input of one line."""
    return {"type": 4, "custom_id": custom_id, "style": 1} | more


def label(component: Json, name: str = "Name", **more: Any) -> Json:
    """Return a label around an input."""
    return {"type": 18, "label": name, "component": component} | more


def modal(*components: Json, title: str = "Form") -> Json:
    """Return a modal."""
    return {"custom_id": "form", "title": title, "components": list(components)}


def error_codes(errors: Json, path: str = "") -> dict[str, str]:
    """Return the first code of each wrong field of a form error, by its path with dots."""
    if "_errors" in errors:
        return {path[1:]: errors["_errors"][0]["code"]}
    return {k: v for key in errors for k, v in error_codes(errors[key], f"{path}.{key}").items()}


def menu_item(custom_id: str = "edit", **more: Any) -> Json:
    """Return an item of an overflow menu."""
    return {"type": 26, "custom_id": custom_id, "label": custom_id} | more


def overflow_menu(*items: Json, **more: Any) -> Json:
    """Return an overflow menu with one group."""
    return {"type": 25, "groups": [{"components": items} | more]}


def collapsible(*components: Json, label: str = "More", **more: Any) -> Json:
    """Return a collapsible with one item."""
    return {"type": 24, "items": [{"label": label, "components": list(components)} | more]}
