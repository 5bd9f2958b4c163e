import { describe, expect, test } from "vitest";
import { toggle } from "./toggle.ts";
import {
  diff,
  type Doc,
  EMOJI_PLACEHOLDER,
  fromWire,
  loadWire,
  masked,
  plainDoc,
  reformat,
  slice,
  splice,
  toPlain,
  toWire,
  wholeTokens,
} from "./document.ts";
import { highlight } from "./highlight.ts";
import { DocHistory } from "./history.ts";
import { createDirectory, memberQueries, resolveTyped } from "./mentions.ts";

const LABELS: Record<string, string> = {
  "<@9001>": "@Sam",
  "<@9002>": "@Sam",
  "<@!9003>": "@Ann Lee",
  "<@9004>": "@**`x`\\ 🦊",
  "<@9005>": "@Unknown user",
  "<@9006>": "@everyone",
  "<@9007>": "@<@1> @ann",
  "<@9008>": "@سلمى",
  "<@&9009>": "@deleted-role",
  "<#9010>": "#general",
  "<:blob:9011>": EMOJI_PLACEHOLDER,
  "<a:foreign:9012>": ":foreign:",
  "<t:9013:R>": "in 2 hours",
  "</kiln fire:9014>": "/kiln fire",
};
const TAGS = Object.keys(LABELS);
const NAMES = ["@ann", "@Sam", "#general", "a@ann.org", "https://a.b/@ann"];
const PROSE = [...TAGS, ...NAMES, " ", " ", "\n", "x", "猫", "🔸", "**"];
const ANYTHING = [...PROSE, "`", "``", "```", "\\", "<", ">", "@", ":", "_", "||", "\ufffc"];

const directory = createDirectory(
  [
    ["@ann", "<@1>"],
    ["@ann.lee", "<@2>"],
  ],
  [
    ["@Sam", "<@9001>"],
    ["@Sam", "<@9002>"],
    ["@Ann", "<@3>"],
    ["@Ann Lee", "<@2>"],
    ["@Zoë 🦊", "<@4>"],
    ["@everyone", "<@9006>"],
    ["@Night Owls", "<@&5>"],
    ["#general", "<#6>"],
  ],
);

const label = (wire: string) => LABELS[wire] ?? "@somebody";
const sent = (doc: Doc) => toWire(resolveTyped(doc, directory));
const mentions = (doc: Doc) => resolveTyped(doc, directory).tokens.map((token) => token.wire);

function generator(seed: number) {
  let state = seed;
  const below = (limit: number) => (state = (state * 48271) % 2147483647) % limit;
  const text = (pieces: string[]) => Array.from({ length: below(14) }, () => pieces[below(pieces.length)]).join("");
  const range = (doc: Doc) => {
    const from = below(doc.text.length + 1);
    return { from, to: from + below(doc.text.length - from + 1) };
  };
  return { text, range };
}

describe.each([1, 2, 3])("random texts with seed %i", (seed) => {
  function property(name: string, pieces: string[], check: (wire: string, from: number, to: number) => void): void {
    test(name, () => {
      const random = generator(seed);
      for (let round = 0; round < 500; round += 1) {
        const wire = random.text(pieces);
        const { from, to } = random.range(loadWire(wire, label));
        check(wire, from, to);
      }
    });
  }

  property("loading and saving changes nothing", ANYTHING, (wire) => {
    expect(sent(loadWire(wire, label))).toBe(wire);
  });

  property("no ID is displayed outside code", PROSE, (wire) => {
    expect(loadWire(wire, label).text).not.toMatch(/90\d\d/);
  });

  property("the mirror has exactly the textarea's text", ANYTHING, (wire) => {
    const doc = resolveTyped(fromWire(wire, label), directory);
    expect(highlight(doc).reduce((text, segment) => text + segment.text, "")).toBe(doc.text);
  });

  property("an edit keeps the other mentions and adds none", ANYTHING, (wire, from, to) => {
    const doc = loadWire(wire, label);
    const change = diff(doc.text, `${doc.text.slice(0, from)}, ${doc.text.slice(to)}`, from, from + 2);
    const kept = doc.tokens.filter((token) => token.to <= from || token.from >= to).map((token) => token.wire);
    expect(mentions(splice(doc, change, plainDoc(change.text)))).toEqual(kept);
  });

  property("cutting and pasting back keeps every token", PROSE, (wire, from, to) => {
    const doc = loadWire(wire, label);
    const range = wholeTokens(doc, { from, to });
    const cut = splice(doc, range, plainDoc(""));
    expect(toWire(splice(cut, { from: range.from, to: range.from }, slice(doc, range.from, range.to)))).toBe(wire);
  });

  property("formatting keeps the mentions", PROSE, (wire, from, to) => {
    const doc = loadWire(wire, label);
    const edit = toggle({ text: masked(doc), ...wholeTokens(doc, { from, to }) }, "strike");
    const formatted = reformat(doc, edit.text);
    expect(sent(formatted).replace(/~~|\\/g, "")).toBe(wire.replaceAll("\\", ""));
    expect(toWire(reformat(formatted, masked(doc)))).toBe(wire);
  });
});

test.each([
  ["@ann are you there", "<@1> are you there"],
  ["(@ANN), @ann's, @ann.", "(<@1>), <@1>'s, <@1>."],
  ["@ann.lee and @Ann Lee", "<@2> and <@2>"],
  ["@ann/@ann.lee", "<@1>/<@2>"],
  ["**@ann** _@ann_", "**<@1>** _<@1>_"],
  ["ねえ@annさん ❤️@ann", "ねえ<@1>さん ❤️<@1>"],
  ["@zoe\u0308 🦊!", "<@4>!"],
  ["@night owls in #general", "<@&5> in <#6>"],
])("typed %s resolves", (typed, wire) => expect(sent(plainDoc(typed))).toBe(wire));

test.each([
  "@Sam",
  "@everyone",
  "@anna @ann_ @ann.b @ann-marie #general-2",
  "me@ann.org @ann@social.example @ann/package",
  "https://a.b/?u=@ann#general video.example/@ann",
  "`@ann` ```\n#general\n```",
  "\\@ann \\#general # general",
])("typed %s stays text", (typed) => expect(sent(plainDoc(typed))).toBe(typed));

test("the caret decides which of two equal names was deleted", () => {
  const doc = loadWire("<@9001> <@9002> ", label);
  const afterDeleting = (from: number) => sent(splice(doc, diff(doc.text, "@Sam ", from, from), plainDoc("")));
  expect([afterDeleting(0), afterDeleting(5)]).toEqual(["<@9002> ", "<@9001> "]);
});

test("finishing a name in a restored draft mentions the member", () => {
  expect(sent(splice(loadWire("@an", label), { from: 3, to: 3 }, plainDoc("n")))).toBe("<@1>");
});

test("code and other programs get names", () => {
  const doc = loadWire("<@9001> <:blob:9011>", label);
  expect(toPlain(doc)).toBe("@Sam :blob:");
  expect(sent(reformat(doc, `\`${masked(doc)}\``))).toBe("`@Sam :blob:`");
});

test("undo and redo tell equal names apart", () => {
  const [first, second] = [fromWire("<@9001>", label), fromWire("<@9002>", label)];
  const history = new DocHistory(first);
  for (const doc of [plainDoc("@"), plainDoc("@S"), second]) history.record(doc);
  expect(history.travel(-1, "@Sam")).toBe(first);
  expect(history.travel(1, "@Sam")).toBe(second);
  expect(history.travel(1, "@Sam")).toBeUndefined();
});

test("only typed names are searched for", () => {
  expect(memberQueries(plainDoc("@Kim. @kim @a.b `@c` d@e.org <@1> @here #f"))).toEqual(["kim", "a.b"]);
});

test.each([
  "example.org/users/@ann",
  "Https://example.org/u/@ann",
  "www.example.org/docs/#general",
  "[@ann](https://example.org/ann)",
  "snake_case by @ann_",
])("%s mentions nobody", (text) => expect(mentions(plainDoc(text))).toEqual([]));

test.each(["example.org/a @ann", "bob/@ann", "[@ann] hi", "@ann [a](https://example.org)", "__hi @ann__"])(
  "%s mentions ann",
  (text) => expect(mentions(plainDoc(text))).toEqual(["<@1>"]),
);
