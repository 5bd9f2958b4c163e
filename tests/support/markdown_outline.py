"""Describes the structure of a text as the client and the archive render it, for comparison."""

from xml.etree.ElementTree import XML, Element

from hearth.core.text.markdown_html import HtmlRenderer
from tests.support.javascript import map_in_node

_CLIENT_OUTLINE = """(text) => (function outline(nodes, inHeading) {
    return nodes.map((node) => {
        const { type, children } = node;
        if (type === "text" || (type === "issue" && inHeading)) return node.text;
        if (type === "codeblock") return `{pre {code ${node.text}}}`;
        if (type === "task") return node.done ? "{span ☑ }" : "{span ☐ }";
        const name = {
            bold: "strong", italic: "em", underline: "u", strike: "s", quote: "blockquote",
            subtext: "small", heading: `h${node.level + 1}`, link: "a", user: "bdi", emoji: "img",
            list: node.ordered ? "ol" : "ul", everyone: "bdi", issue: "a", math: "code", row: "tr",
            cell: (node.isHeader ? "th" : "td") + node.alignment?.replace("start", ""),
        }[type] ?? type;
        const inside = (nodes) => outline(nodes, inHeading || type === "heading");
        const items = node.items?.map((item) => `{li ${inside(item)}}`).join("");
        const inner = name === "bdi" ? "" : items ?? node.text ?? inside(children ?? []);
        if (type === "italic" && inner === " ") return inner;
        return type === "spoiler" ? `{span {span ${inner}}}` : `{${name} ${inner}}`;
    }).join("");
})(client.parse(text))"""


def client_outlines(texts: list[str]) -> list[str]:
    """Return the outlines of the client's trees, in a community that links issue numbers."""
    trees = map_in_node(_CLIENT_OUTLINE, texts, "messages/markup/markdown.ts")
    return [f"{{p {tree}}}" for tree in trees]


def server_outline(renderer: HtmlRenderer, text: str) -> str:
    """Return the outline of the archive's HTML."""
    return _outline(XML(f"<p>{renderer.render(text).html}</p>"))


def _outline(element: Element) -> str:
    if element.tag == "br":
        return "\n"
    if element.tag == "code":  # Highlighting isn't structure.
        return f"{{code {''.join(element.itertext())}}}"
    inner = (element.text or "") + "".join(_outline(each) + (each.tail or "") for each in element)
    name = element.tag + element.get("data-align", "")
    return f"{{{name} {'' if name in ('bdi', 'time') else inner}}}"
