import { expect, test } from "vitest";
import { escapePrefix, matchPrefix } from "./prefixes.ts";

const TAGS = {
  kira: "k:text",
  kai: "K:text",
  spaced: "mo text",
  star: "✨text",
  stars: "✨✨text",
  angle: "<text>",
  tail: "text -z",
};
const CAST = Object.entries(TAGS).map(([name, sample]) => {
  const [prefix = "", suffix = ""] = sample.split("text");
  return { name, tags: [{ prefix, suffix }] };
});

function match(source: string): [string | undefined, string] {
  const { character, text } = matchPrefix(source, CAST);
  return [character?.name, text];
}

test.each([
  ["k: hello\nthere ", "kira", "hello\nthere"],
  ["K:hello", "kai", "hello"],
  ["Mo hello", "spaced", "hello"],
  ["mo ", "spaced", ""],
  ["✨✨hi", "stars", "hi"],
  ["✨hi", "star", "hi"],
  ["<<@12> hi>", "angle", "<@12> hi"],
  ["bye -z", "tail", "bye"],
  ["@silent k: psst", "kira", "@silent psst"],
])("%j is spoken by %s", (source, name, text) => {
  expect(match(source)).toEqual([name, text]);
  expect(match(escapePrefix(source))).toEqual([undefined, source.trim()]);
});

test.each(["", "more", "ok: k: no", "<@12>", "<:wave:12> and <#3>", "<3", "\\*stars*"])("%j has no prefix", (source) => {
  expect(match(source)).toEqual([undefined, source]);
});

test("an escaped tag is sent as it was typed", () => {
  let seed = 111;
  const pick = <T>(list: T[]) => list[(seed = (seed * 48271) % 2147483647) % list.length];
  for (let round = 0; round < 2000; round++) {
    const source = Array.from({ length: 4 }, () => pick(["k:", "mo", " ", "✨", "<", ">", "<@1>", " -z", "x"]))
      .join("")
      .trim();
    if (match(source)[0]) expect(match(escapePrefix(source))).toEqual([undefined, source]);
  }
});
