// The server converts Slack's texts to the Markdown in these vectors (tests/unit/webhooks/test_slack_text.py). This checks how it reads.
import { expect, test } from "vitest";
import vectors from "../../../tests/vectors/slack.json" with { type: "json" };
import { type Node, parse } from "../messages/markup/markdown.ts";

function outline(nodes: Node[]): string {
  const one = (node: Node): string => {
    if (node.type === "text") return node.text;
    if (node.type === "link") return `‹link ${node.url}:${outline(node.children)}›`;
    if (node.type === "list") return `‹list:${node.items.map(outline).join("|")}›`;
    if (node.type === "time") return `‹time:${node.style}›`;
    return `‹${node.type}:${"children" in node ? outline(node.children) : "text" in node ? node.text : ""}›`;
  };
  return nodes.map(one).join("").replaceAll("\u200b", "");
}

for (const { markdown, shown } of vectors) {
  test(JSON.stringify(markdown), () => expect(outline(parse(markdown))).toBe(shown));
}
