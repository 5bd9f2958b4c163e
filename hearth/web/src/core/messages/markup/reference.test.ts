// Compares the parser with discord-markdown-parser, an independent implementation built on simple-markdown.
import { parse as parseReference } from "discord-markdown-parser";
import { expect, test } from "vitest";
import { bullet, type Node, parse } from "./markdown.ts";

const ID = "123456789012345678";
const WORDS = [
  "kiln", "42", "año", "ığdır", "отчёт", "λόγος", "报告", "ねこ", "한글", "हिन्दी", "น้ำ", "مرحبا", "שלום", "👩‍🚀",
];
const ATOMS = [
  `<@${ID}>`, `<@!${ID}>`, `<@&${ID}>`, `<#${ID}>`, `<:blob:${ID}>`, `<a:wave:${ID}>`, `</помощь all:${ID}>`,
  "<t:1800000000>", "<t:-5:R>", "@everyone", "@here", "`код`", "``a`b``", "```js\nlet 猫\n```",
  "<https://a.test/x>", "(see https://a.test/ключ).", "[текст](https://a.test/)", '[[a] b](https://a.test/ "title")',
  "\\*a", "\\_a", "\\\\a", "1 < 2", "a|b", "~5",
];
const MARKS = ["**", "*", "__", "_", "~~", "||"];
const STYLES: Record<string, string> = {
  strong: "bold", em: "italic", strikethrough: "strike", blockQuote: "quote", inlineCode: "code",
  codeBlock: "codeblock", url: "link", autolink: "link", here: "everyone", timestamp: "time", slashCommand: "command",
};

interface ReferenceNode {
  type: string;
  content?: string | ReferenceNode[];
  name?: string;
}

/** Return each visible character with its styles, so that the order of nesting makes no difference. */
function styled(text: string, styles: string[]): string[] {
  const names = [...new Set(styles)].filter((name) => name !== "text").toSorted();
  const characters = text.replace(/\s/g, "").split("");
  return characters.map((character) => `${character}${names.join("+")}`);
}

function readOurs(node: Node, outer: string[]): string[] {
  if (node.type === "list") {
    const items = node.items.flatMap((item, index): Node[] => [{ type: "text", text: bullet(node, index) }, ...item]);
    return items.flatMap((child) => readOurs(child, outer));
  }
  // An issue number is text, unless the community has a tracker.
  const styles = [...outer, node.type === "issue" ? "text" : node.type];
  if ("children" in node) return node.children.flatMap((child) => readOurs(child, styles));
  return styled("text" in node && node.type !== "everyone" ? node.text : "@", styles);
}

function readTheirs(node: ReferenceNode, outer: string[]): string[] {
  if (node.type === "br" || node.type === "newline") return [];
  if (node.type === "twemoji") return styled(node.name ?? "", outer);
  const styles = [...outer, STYLES[node.type] ?? node.type];
  if (Array.isArray(node.content)) return node.content.flatMap((child) => readTheirs(child, styles));
  return styled(node.content ?? "@", styles);
}

const ours = (text: string) => parse(text).flatMap((node) => readOurs(node, []));
const theirs = (text: string) => parseReference(text, "extended").flatMap((node) => readTheirs(node, []));
const differs = (text: string) => ours(text).join(" ") !== theirs(text).join(" ");

type Pick = <T>(choices: T[]) => T;

/** Return the shortest generated texts that the two parsers read differently. */
function differences(generate: (pick: Pick) => string): string[] {
  let seed = 1;
  const pick: Pick = (choices) => {
    seed = (seed * 48_271) % 2_147_483_647;
    const choice = choices[seed % choices.length];
    if (choice === undefined) throw new RangeError("no choices");
    return choice;
  };
  const texts = Array.from({ length: 3000 }, () => generate(pick));
  return [...new Set(texts.filter(differs))].toSorted((a, b) => a.length - b.length).slice(0, 10);
}

function phrase(pick: Pick, marks: string[], atoms: string[]): string {
  const parts = Array.from({ length: pick([1, 1, 2, 3]) }, () => {
    if (!marks.length || pick([true, false])) return pick(pick([WORDS, WORDS, atoms]));
    const mark = pick(marks);
    const remaining = marks.filter((other) => other[0] !== mark[0]);
    return mark + phrase(pick, remaining, atoms) + mark;
  });
  return parts.join(pick([" ", ", ", " — "]));
}

test("nested markup in many scripts reads the same", () => {
  expect(differences((pick) => phrase(pick, [...MARKS, "***"], ATOMS))).toEqual([]);
});

test("blocks read the same, also inside other markup", () => {
  const generate = (pick: Pick) => {
    const mark = pick(["", "", "||", "**", "~~"]);
    const line = () => pick(["", "> ", "# ", "## ", "### ", "#### ", "-# ", "#"]) + phrase(pick, ["_", "__"], WORDS);
    return `${mark}${pick(WORDS)}\n${line()}\n${pick(WORDS)}\n${line()}${mark}`;
  };
  expect(differences(generate)).toEqual([]);
});

test("unbalanced marks read the same", () => {
  const generate = (pick: Pick) => {
    const marks = ["", "", pick(["*", "**"]), "__", "~~", "||"];
    return Array.from({ length: pick([2, 3, 5]) }, () => pick(marks) + pick(WORDS) + pick(marks)).join(" ");
  };
  expect(differences(generate)).toEqual([]);
});

test.each([
  "¯\\_(ツ)_/¯", "5*3 is *fifteen*", " > indented", "```word\n```", "** **", "_ _", "~~   ~~", "||a||||b||",
  "*a **b** c*", "**a *b***", "***a** b*", "***a* b**", "___a___", "*a **b***", "**a****b**", "*a**b*", "**a***b*",
])("%j reads the same", (text) => expect(ours(text)).toEqual(theirs(text)));

test.each([
  "$5 and $10", "$$ or $$$", "$x$ and $$y$$", "$`a` or `b`$", "a | b", "a | b\n--|--\nc | d", "| a | b |\n| c | d |",
  "[ ] a\n[x] b", "||a|| | ||b||\n|-|-|\n|c|d|", "|a|b|\n|-|-|\n|c|||d|\ne||", "we're #1, in #123456",
  "+---+---+\n| a | b |\n|---|---|\n| c | d |\n+---+---+", "| X | O |\n|---|---|\n| O | X |\n|---|---|\n| X | O |",
  "|   |   |\n|---|---|\n| o | o |", "| sign |\n|------|\n| here |", "```\n| a | b |\n|---|---|\n| c | d |\n```",
])("%j is no table, task or formula", (text) => expect(ours(text)).toEqual(theirs(text)));

test.each([
  ["отчёт_за_май", "underscores inside words are text in every script, not only in ASCII"],
  ["_snake_case_", "an underscore inside a word does not end italics"],
  ["_a _", "an underscore beside a space is text, like an asterisk"],
  ["f*** this s***", "an asterisk before a space never opens italics"],
  ["C:\\Игры", "a backslash escapes only ASCII punctuation, so paths survive"],
  ["https://a.test/x，谢谢", "East Asian punctuation ends a URL"],
  ["https://a.test/a_(b)", "a URL keeps balanced parentheses"],
  ["||a `||` b||", "marks in code close nothing"],
  ["[a](ftp://a.test)", "only web and email links are safe"],
  ["- a", "the reference has no lists"],
  ["<t:1:S> <id:guide>", "the reference lacks these tags"],
  ["<@1>", "IDs may have any length"],
])("%j differs on purpose: %s", (text) => expect(differs(text)).toBe(true));
