import { expect, test } from "vitest";
import { findLanguage, LANGUAGES } from "./languages.ts";
import { type Token, tokenize } from "./tokenize.ts";

function tokensOf(text: string, name: string): Promise<Token[]> {
  const language = findLanguage(name);
  if (!language) throw new Error(`Unknown language: ${name}`);
  return tokenize(text, language);
}

test.each([
  ["js", "let a = `x ${1}` // no", "‹keyword let› a = ‹string `x ›${‹number 1›}‹string `› ‹comment // no›"],
  ["TS", "fire(new Kiln('a\\'b'), 0x1F)", "‹call fire›(‹keyword new› ‹type Kiln›(‹string 'a\\'b'›), ‹number 0x1F›)"],
  ["py", 'def f(x): # "no"\n  """doc\n"""', '‹keyword def› ‹call f›(x): ‹comment # "no"›\n  ‹string """doc\n"""›'],
  ["rust", "fn f<'a>(c: char) { 'x' }", "‹keyword fn› ‹call f›<'a>(c: ‹keyword char›) { ‹string 'x'› }"],
  ["sql", "SELECT a -- b", "‹keyword SELECT› a ‹comment -- b›"],
  ["bash", "echo ${a#b} # c", "‹type echo› ${a#b} ‹comment # c›"],
  ["json", '{"a": "b", "c": null}', '{‹type "a"›: ‹string "b"›, ‹type "c"›: ‹keyword null›}'],
  ["yaml", "a: b\n  c-d: 2 # e", "‹type a›: b\n  ‹type c-d›: ‹number 2› ‹comment # e›"],
  ["toml", "[a]\nb = \"\"\"c\nd\"\"\"", '[‹type a›]\n‹type b› = ‹string """c\nd"""›'],
  ["html", '<a href="x">b</a>', '‹type <a href›‹string ="x"›‹type >›b‹type </a>›'],
  ["diff", "@@ 1 @@\n+a\n-b\n c", "‹comment @@ 1 @@›\n‹added +a\n›‹removed -b\n› c"],
  ["c", "/* open", "‹comment /* open›"],
])("%s", async (language, text, expected) => {
  const tokens = await tokensOf(text, language);
  expect(tokens.map(([piece, kind]) => (kind ? `‹${kind} ${piece}›` : piece)).join("")).toBe(expected);
});

test("unknown languages have no grammar", () => {
  expect(findLanguage("klingon")).toBeUndefined();
  expect(findLanguage("constructor")).toBeUndefined();
});

test.each(Object.values(LANGUAGES).flat())("%s keeps the text of malformed code", async (names) => {
  const parts = ['"', "'", "`", "/*", "<!--", "[[", "--[[", "\\", "\t ", "- ", "a-", "<", "1_", "{-", "é", "🔥", '"""', "a: "];
  for (const text of [parts.join(""), ...parts.map((part) => part.repeat(50))]) {
    const tokens = await tokensOf(text, names.split(" ").at(-1) ?? "");
    expect(tokens.map(([piece]) => piece).join("")).toBe(text);
  }
});
