import { expect, test, vi } from "vitest";
import { emojiNamed, findEmoji, GROUPS, nameOf, takesTone, withTone } from "./index.ts";
import { hasNames, namesToEmoji } from "./names.ts";

test("Discord's short names are known", () => {
  const names = { tada: "🎉", "+1": "👍", thumbsup: "👍", "100": "💯", smile: "😄", joy: "😂", heart: "❤️", fire: "🔥", slight_smile: "🙂", flag_de: "🇩🇪" };
  for (const [name, text] of Object.entries(names)) expect(emojiNamed(name), name).toBe(text);
  expect([emojiNamed("wave_tone3"), emojiNamed("point_up_tone1")]).toEqual(["👋🏽", "☝🏻"]);
  expect([emojiNamed("nothing"), emojiNamed("fire_tone3"), emojiNamed("constructor")]).toEqual([undefined, undefined, undefined]);
});

test("common emoji come first", () => {
  const first = { smi: "😄", "+1": "👍", "100": "💯", thumbs: "👍", hear: "❤️", tad: "🎉", fir: "🔥", jo: "😂", "thumbs up": "👍", "hot fire": "🔥", "party pop": "🎉" };
  for (const [query, text] of Object.entries(first)) expect(findEmoji(query, 8)[0]?.text, query).toBe(text);
});

test("each emoji stands in one group once", () => {
  const all = GROUPS.flatMap(([, list]) => list.map((one) => one.text));
  expect(new Set(all).size).toBe(all.length);
  expect(all.length).toBeGreaterThan(1800);
});

test("names in a text become emoji, except in code, links and other tags", () => {
  const find = (name: string) => ({ tada: "🎉", blobby: "<:blobby:5>", "100": "💯" })[name];
  const cases = {
    "well done :tada: all": "well done 🎉 all",
    ":tada::tada:": "🎉🎉",
    "a:tada:b :nothing:tada:": "a🎉b :nothing🎉",
    "look :blobby: there": "look <:blobby:5> there",
    "`:tada:` ```\n:tada:\n``` :tada:": "`:tada:` ```\n:tada:\n``` 🎉",
    "<:tada:7> https://a.example/:tada: \\:tada:": "<:tada:7> https://a.example/:tada: \\:tada:",
    "at 1:100:2, :100:": "at 1:100:2, 💯",
  };
  for (const [text, wanted] of Object.entries(cases)) expect(namesToEmoji(text, find), text).toBe(wanted);
  expect([hasNames("a :b: c"), hasNames("a : b")]).toEqual([true, false]);
});

test("one person or hand takes a skin tone", () => {
  expect(["👋", "☝️", "🧑‍🚀", "👨‍👩‍👧", "🤼", "🔥"].map(takesTone)).toEqual([true, true, true, false, false, false]);
  expect(["👋", "☝️", "🧑‍🚀", "🔥"].map((text) => withTone(text, 5))).toEqual(["👋🏿", "☝🏿", "🧑🏿‍🚀", "🔥"]);
  expect([withTone("👋", 0), nameOf("👋🏿")]).toEqual(["👋", "wave"]);
});

test.each([
  ["ru", { Огонь: "🔥", самолет: "✈️", "красное яблоко": "🍎", tada: "🎉" }],
  ["ja", { 寿司: "🍣", ぴざ: "🍕", ケーキ: "🍰" }],
  ["pl", { zolw: "🐢" }],
  ["pt-BR", { foguete: "🚀" }],
  ["tlh", { tada: "🎉" }],
])("a search finds emoji in %s", async (language, expected) => {
  vi.resetModules();
  const table = await import("./index.ts");
  await table.loadKeywords(language);
  for (const [query, text] of Object.entries(expected)) expect(table.findEmoji(query, 4).map((one) => one.text), query).toContain(text);
});
