"""Reads a page with an HTML parser, which must find every element properly closed."""

import json
from html.parser import HTMLParser
from typing import Any
from xml.etree.ElementTree import TreeBuilder


class HtmlPage(HTMLParser):
    def __init__(self, source: str) -> None:
        super().__init__()
        self.source, self._builder = source, TreeBuilder()
        self.feed(source)
        self.close()
        self.root = self._builder.close()

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self._builder.start(tag, {name: value or "" for name, value in attrs})

    def handle_endtag(self, tag: str) -> None:
        assert self._builder.end(tag).tag == tag

    def handle_data(self, data: str) -> None:
        self._builder.data(data)

    def texts(self, path: str) -> list[str]:
        return ["".join(element.itertext()) for element in self.root.iterfind(f".//{path}")]

    def values(self, path: str, attribute: str = "href") -> list[str]:
        return [element.attrib[attribute] for element in self.root.iterfind(f".//{path}")]

    def structured_data(self) -> Any:
        (script,) = self.texts("script")
        return json.loads(script)
