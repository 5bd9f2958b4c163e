import { expect, test } from "vitest";
import { GROUPS, withTone } from "../emoji/index.ts";
import { parse, plain } from "../markup/markdown.ts";
import { parseAction, parseMessage } from "./shorthand.ts";
import { substitute } from "./substitute.ts";

test.each([
  ["/shrug oh well", "oh well ¯\\_(ツ)_/¯"],
  ["/unflip", "┬─┬ノ( º _ ºノ)"],
  ["/me likes snake_case", "likes snake_case"],
])("%s is rendered whole", (text, rendered) => {
  expect(plain(parse(parseMessage(text, true).content), () => "")).toBe(rendered);
});

test.each([
  ["/me waves :)", "_waves 🙂_"],
  ["/me", ""],
  ["/spoiler a\nb", "||a\nb||"],
  ["<3 :D", "❤️ 😄"],
])("%j sends %j", (text, content) => expect(parseMessage(text, true)).toEqual({ content, silent: false }));

test.each(["/meow", "/s", "a /shrug", "@silently", "`a :) b` \\:) f(a:) x<3 :DD", "+1", "s/he said", "s/a/b/c/d"])(
  "%s is an ordinary message",
  (content) => {
    expect(parseAction(content)).toBeUndefined();
    expect(parseMessage(content, true)).toEqual({ content, silent: false });
  },
);

test("@silent combines with commands, and emoticons can be off", () => {
  expect(parseMessage("@silent /spoiler :)", false)).toEqual({ content: "||:)||", silent: true });
});

test.each([
  ["+:tada:", { kind: "react", emoji: ":tada:" }],
  ["+👍🏾 ", { kind: "react", emoji: "👍🏾" }],
  ["+<a:blob:1>", { kind: "react", emoji: "<a:blob:1>" }],
  ["s/a\\/b/c/", { kind: "replace", search: "a/b", replacement: "c" }],
  ["s/very /", { kind: "replace", search: "very ", replacement: "" }],
  ["/nick", { kind: "nick", name: "" }],
  ["/Ban <@7> spam", { kind: "moderate", command: "ban", text: "<@7> spam" }],
  ["/kick@bob", { kind: "moderate", command: "kick", text: "@bob" }],
])("%s is an action", (text, action) => expect(parseAction(text)).toEqual(action));

test("every emoji of the picker works as a reaction", () => {
  const glyphs = GROUPS.flatMap(([, group]) => group.flatMap(({ text }) => [text, withTone(text, 3)]));
  expect(glyphs.filter((glyph) => parseAction(`+${glyph}`)?.kind !== "react")).toEqual([]);
});

test("a substitution is literal and never changes an ID", () => {
  expect(substitute("<@15> at 5, 5", "5", "$&")).toBe("<@15> at $&, 5");
  expect(substitute("hi <@1>", "<@1>", "<@2>")).toBe("hi <@2>");
  expect(substitute("abc", ".", "x")).toBeUndefined();
});
