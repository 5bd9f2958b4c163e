import { expect, test, vi } from "vitest";
import vectors from "../../../../tests/vectors/markdown.json" with { type: "json" };
import { countEmoji, onlyEmoji, parse, plain, safeUrl } from "./markdown.ts";

/** Time that this process has computed. Other programs on the machine do not change it. */
const cpuMs = () => process.cpuUsage().user / 1000;

for (const { source, tree } of vectors as { source: string; tree: unknown }[]) {
  test(JSON.stringify(source), () => expect(parse(source)).toEqual(tree));
}

test("what is no link stays text", () => {
  for (const text of ["javascript:alert(1)", "data:text/html,x", "vbscript:x", "//x", "http://"]) {
    expect(safeUrl(text)).toBeNull();
  }
  expect(parse("[x](javascript:alert(1))")).toEqual([{ type: "text", text: "[x](javascript:alert(1))" }]);
});

test("any text is read in linear time", () => {
  const pieces = ["*", "_", "~~", "||", "**a", "`", "``a`", "`a``b```c", "[", "[a](", "[a](https://x", "> ", ">>> ", "<@", "- ", "- a\n - b\n", "# ", "\\", "```", "http://", "https://a.b/)", "*a_b ", "a\n", "😂"];
  // If the time grew with the square of the length, each of these would take minutes.
  for (const piece of pieces) {
    const start = cpuMs();
    parse(piece.repeat(30_000 / piece.length));
    expect(cpuMs() - start, piece).toBeLessThan(3000);
  }
}, 60_000);

test.each(["| a | b |\n|-|-|\n", "| 1 | 2 |\n", "| a | b |\n|-|-|\n| 1 | 2 |\n\n", "|a", "|``", "- [ ] a\n", "$`", "#1 "])(
  "the steps for %j grow linearly",
  (piece) => {
    const steps = (count: number) => {
      const exec = vi.spyOn(RegExp.prototype, "exec");
      parse(`| a | b |\n|-|-|\n${piece.repeat(count)}`);
      const calls = exec.mock.calls.length;
      exec.mockRestore();
      return calls;
    };
    expect(steps(400)).toBeLessThan(5 * steps(100));
  },
);

test("only messages of nothing but a few emoji are large", () => {
  const large = (text: string) => onlyEmoji(parse(text));
  for (const text of ["😂", "❤️ 👍🏽", "👩‍👩‍👧‍👦 1️⃣ 🇩🇪", "<:blob:5>😂", "\n🎉\n", "☺"]) expect(large(text), text).toBe(true);
  for (const text of ["", " ", "1", "😂 no way", `${"😂".repeat(26)} no way`, "😂".repeat(31), "**😂**"]) expect(large(text), text).toBe(false);
  const start = cpuMs();
  expect(large(`${"😂".repeat(100_000)} no way`)).toBe(false);
  expect(countEmoji("❤️".repeat(5) + " ")).toBe(5);
  expect(cpuMs() - start).toBeLessThan(1000);
});

test("addresses end where their author ended them", () => {
  const links = (text: string) => parse(text).flatMap((node) => (node.type === "link" ? [node.children.map((one) => ("text" in one ? one.text : "")).join("")] : []));
  for (const [text, url] of [
    ["https://photos.example/some_name_", "https://photos.example/some_name_"],
    ["见https://example.org/foo，谢谢大家", "https://example.org/foo"],
    ["（https://example.org/bar）です。", "https://example.org/bar"],
    ["「https://example.org/」", "https://example.org/"],
    ["“https://example.org/a”", "https://example.org/a"],
    ["هل رأيت https://example.org/a؟", "https://example.org/a"],
    ["see https://example.org/a_(b)_(c)), ok", "https://example.org/a_(b)_(c)"],
    ["https://example.org/ключ/日本語", "https://example.org/ключ/日本語"],
    ["https://example.org/?q=1&x=*!", "https://example.org/?q=1&x=*"],
  ] as const) {
    expect(links(text), text).toEqual([url]);
  }
});

test("plain text keeps every word", () => {
  const text = "one **two** _three_ `four` ||five|| <@1> six";
  expect(plain(parse(text), () => "@ann")).toBe("one two three four ▒▒▒ @ann six");
  expect(plain(parse("- a\n  - b\n- c"), () => "")).toBe("• a\n• b\n• c");
  expect(plain(parse("# Title\n## Part\n- a\n> quoted\nend"), () => "")).toBe("Title\nPart\n• a\nquoted\nend");
});
