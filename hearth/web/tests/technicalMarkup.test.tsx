// @vitest-environment happy-dom
// Tasks, issue links, math and quotes in rendered Markdown.
import { cleanup, fireEvent, render, screen } from "@solidjs/testing-library";
import temml from "temml";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { isClearMatch } from "../src/core/messages/editor/completion.ts";
import { nextLine } from "../src/core/messages/editor/format.ts";
import { parse } from "../src/core/messages/markup/markdown.ts";
import { setTask } from "../src/core/messages/markup/tasks.ts";
import { parseTex } from "../src/core/messages/markup/tex.ts";
import { Markdown } from "../src/parts/messages/markup/Markdown.tsx";
import { quoteOf } from "../src/parts/messages/quotes/selectedMarkdown.ts";
import { bob, GUILD, guild, logIn, receive } from "./support/session.ts";

beforeEach(logIn);
afterEach(cleanup);

const TABLE = "| a | b |\n|---|---|\n| 1 | ||2|| |";

test("a task changes only its own box", () => {
  const text = "```\n- [ ] code\n```\n- [ ] one\n  - [X] two\n> 1. [ ] three";
  expect(setTask(text, 0, true)).toBe(text.replace("[ ] one", "[x] one"));
  expect(setTask(text, 1, false)).toBe(text.replace("[X]", "[ ]"));
  expect(setTask(text, 2, true)).toBe(text.replace("[ ] three", "[x] three"));
  expect(setTask(text, 1, true)).toBe(text);
  expect(setTask(text, 3, true)).toBe(text);
});

test("only an editor's boxes take clicks", () => {
  const onTask = vi.fn(() => Promise.resolve());
  render(() => [<Markdown text={"- [x] a\n- [ ] b"} onTask={onTask} />, <Markdown text="- [ ] c" />]);
  fireEvent.click(screen.getByRole("checkbox", { name: "b" }));
  expect(onTask).toHaveBeenCalledExactlyOnceWith(1, true);
  expect(screen.getByRole("checkbox", { name: "c" })).toHaveProperty("disabled", true);
});

test("a new line continues a list of tasks", () => {
  expect(nextLine({ text: "- [x] a", from: 7, to: 7 })?.text).toBe("- [x] a\n- [ ] ");
});

test("issue links follow the community's setting", () => {
  const text = "# Patch #1\n#12 `#3`";
  const { container } = render(() => [
    <Markdown text={text} guildId={GUILD} linksIssues />,
    <Markdown text={text} guildId={GUILD} />,
  ]);
  const links = () => [...container.querySelectorAll("a")].map((link) => link.href);
  receive("GUILD_UPDATE", guild(GUILD, { issue_url: "https://bugs.test/{number}" }));
  expect(links()).toEqual(["https://bugs.test/12"]);
  receive("GUILD_UPDATE", guild(GUILD));
  expect(links()).toEqual([]);
});

test("Enter doesn't complete an issue number to a channel", () => {
  expect(isClearMatch({ sigil: "#", query: "12", from: 0, to: 3 }, ["12-rules"])).toBe(false);
});

test("a preview shows a table in one line, without its spoilers", () => {
  const { container } = render(() => <Markdown form="preview" text={`${TABLE}\n- [x] c`} />);
  expect(container.textContent.replace(/\s+/g, " ").trim()).toBe("a · b 1 · • ☑ c");
});

test("a formula becomes MathML", () => {
  expect(
    parseTex(String.raw`\frac{a}{b}`, false)
      ?.toNode()
      .querySelector("mfrac"),
  ).toBeTruthy();
  expect(parseTex(String.raw`\begin{alignedat}{1} a &= b \end{alignedat}`, true)).toBeDefined();
});

test("a formula is typeset only where it has room, and can't pose as a link's label", async () => {
  const { container } = render(() => [
    <Markdown form="preview" text="$`a`$" />,
    <Markdown text="[$`b`$](https://a.test) $`c`$" />,
  ]);
  const typeset = () => [...container.querySelectorAll("[data-tex]")].map((each) => each.getAttribute("data-tex"));
  await vi.waitFor(() => expect(typeset()).toContain("c"), { timeout: 10_000 });
  expect(typeset()).toEqual(["c"]);
});

test.each([
  String.raw`\char"61`,
  String.raw`\frac{`,
  String.raw`\def\a{xx}\a`,
  String.raw`\href{https://a.test}{x}`,
  String.raw`\includegraphics{https://a.test}`,
  String.raw`x\label{root}`,
  String.raw`\begin{alignedat}{1000} a \end{alignedat}`,
  String.raw`\begin{aligned\relax at}{1000} a \end{alignedat}`,
  String.raw`\pdv{f}{\de f\a{x}\a}`,
  String.raw`\pdv{f}{\be gin{alignedat}{1000} a \end{alignedat}}`,
  String.raw`\set{#1#1}{x}`,
  String.raw`\ce{$#1#1$}{x}`,
  String.raw`\tag{x}\df@tag`,
  "x".repeat(2001),
  `${"\\left(".repeat(50)}x${"\\right)".repeat(50)}`,
])("formula %# stays code", (tex) => expect(parseTex(tex, true)).toBeUndefined());

test.each([
  [String.raw`\mathllap{`, "}"],
  [String.raw`\cancelto{0}{`, "}"],
  [String.raw`\bordermatrix{&a\\b&`, "}"],
])("%s works, but is refused before its nested copies are built", (open, close) => {
  expect(parseTex(`${open}x${close}`, true)).toBeDefined();
  const build = vi.spyOn(temml, "__renderToMathMLTree");
  expect(parseTex(`${open.repeat(12)}x${close.repeat(12)}`, true)).toBeUndefined();
  expect(build).not.toHaveBeenCalled();
  build.mockRestore();
});

test.each([String.raw`\ce{^{14}C + HC#CH -> 2H2O}`, String.raw`\Set{x | x > 0} \tag{1}`, String.raw`\pdv{f}{x,y}`])(
  "%s is typeset",
  (tex) => expect(parseTex(tex, true)).toBeDefined(),
);

test("a matrix is refused before its rows are padded", () => {
  const build = vi.spyOn(temml, "__renderToMathMLTree");
  expect(parseTex(`\\begin{matrix}${"&".repeat(500)}${"\\\\a".repeat(300)}\\end{matrix}`, true)).toBeUndefined();
  expect(build).not.toHaveBeenCalled();
  build.mockRestore();
});

function quote(text: string, narrow?: (range: Range, root: Element) => void): string {
  const { container } = render(() => <Markdown text={text} guildId={GUILD} />);
  const range = document.createRange();
  range.selectNodeContents(container);
  narrow?.(range, container);
  return quoteOf(container, range);
}

test.each([
  ["**a** ~~b~~ `c` 2\\*3\nhttps://a.test/x", "> a ~~b~~ `c` 2\\*3\n> <https://a.test/x>"],
  ["a\n```js\nb\n\nc\n```\nd", "> a\n> ```js\n> b\n> \n> c\n> ```\n> d"],
  ["3. a\n4. [x] b", "> 3. a\n> 4. ☑ b"],
  [TABLE, "> a · b\n> 1 · ||2||"],
])("%j is quoted as %j", (text, expected) => expect(quote(text)).toBe(expected));

test("a quote mentions nobody", () => {
  const quoted = quote(`@everyone <@${bob.id}> \\<\\@${bob.id}> \`\` \`@here \`\` ||@here||`);
  expect(quoted).toContain("everyone");
  expect(JSON.stringify(parse(quoted))).not.toMatch(/"type":"(user|everyone)"/);
});

test("a quoted address mentions nobody", () => {
  const quoted = quote("[HTTPS://a.test/\\@everyone](https://a.test/@everyone)");
  expect(JSON.stringify(parse(quoted))).not.toContain('"type":"everyone"');
});

test("a part of an open spoiler stays a spoiler", () => {
  const selectButler = (range: Range, root: Element) => {
    fireEvent.click(screen.getByRole("button"));
    const text = root.querySelector("[data-spoiler]")?.firstChild as Text;
    range.setStart(text, 4);
    range.setEnd(text, 10);
  };
  expect(quote("so ||the butler did|| it", selectButler)).toBe("> ||butler||");
});
