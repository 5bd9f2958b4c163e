// Every English catalog uses American spelling and standard terms, and makes no false privacy promises.
import { expect, test } from "vitest";
import { english, type Message } from "./index.ts";

// Loading a catalog registers its texts in `english`.
import.meta.glob(["./**/*.ts", "!./**/*.test.ts"], { eager: true });

const RULES: [pattern: RegExp, replacement: string][] = [
  [/(col|fav|behavi|neighb|hon|flav|hum)our/i, "-or"],
  [/(recogn|author|organ|custom|synchron|minim|maxim|optim|categor|personal|initial)is(e|ing|ation)/i, "-ize"],
  [/(cancel|label|travel|signal)l(ed|ing)/i, "a single l"],
  [/\b(cosy|grey|centre|licence|catalogue|dialogue|analyse|whilst|afterwards|tick)[ds]?\b/i, "American English"],
  [/\be-mail|\bmails\b/i, "email"],
  [/\blog-in/i, "login"],
  [/\bany more[.,]/i, "anymore"],
  [/\bslow mode/i, "slowmode"],
  [/\b[Aa]utomod\b/, "AutoMod"],
  [/\bguilds?\b/i, "community"],
  [/(?<!picture.in.)\bpictures?\b(?!.in.picture)/i, "image, avatar or icon"],
  [/\bnewcomer/i, "new member"],
  [/\bpresent members/i, "existing members"],
  [/\brights\b/i, "permissions"],
  [/\bprocessor\b/i, "CPU"],
  [/\bsettings file/i, "config file"],
  [/\bsecond factor/i, "two-factor authentication"],
  [/\bperson who runs/i, "server operator"],
  [/\bvanity address/i, "custom invite link"],
  [/\b(raid|the) alarm/i, "raid mode"],
  [/\bfor good\b/i, "permanently"],
  [/\bby itself\b/i, "automatically"],
  [/\bcall(ed)? off\b/i, "cancel"],
  [/\bbring(ing)? (it|a community) over/i, "import"],
  [/\b(doesn't|isn't) answer/i, "can't reach"],
  [/\bcounts? (at once|(only )?after)/i, "take effect"],
  [/\bwithout a question/i, "without confirmation"],
  [/\bseveral answers/i, "multiple answers"],
  [/\bdeleted things/i, "deleted content"],
  [/\bvolume for you\b/i, "user volume"],
  [/\b(nickname|profile|messages?|roles) of \{name\}/i, "{name}'s …"],
  // The operator can read everything that the server stores or relays.
  [/only the two of you|(only you|(no one|nobody) else) can (read|hear)|stays private/i, "no privacy promise"],
];

function suggestions(text: string): string[] {
  // Readers never see the names of placeholders.
  const visible = text.replace(/\{\w+\}/g, "{name}");
  return RULES.filter(([pattern]) => pattern.test(visible)).map(([, replacement]) => replacement);
}

function violations(message: Message, path: string[] = []): string[] {
  if (typeof message === "string") {
    return suggestions(message).map((replacement) => `${path.join(".")}: use ${replacement} in "${message}"`);
  }
  return Object.entries(message).flatMap(([key, child]) => violations(child, [...path, key]));
}

test.each([
  ["Favourite GIFs", ["-or"]],
  ["The log-in was cancelled.", ["a single l", "login"]],
  ["Nickname of {member}", ["{name}'s …"]],
  ["Only the two of you can read it.", ["no privacy promise"]],
  ["Picture-in-picture", []],
  ["Your favorites in {guild}", []],
])("%s gets the suggestions %j", (text, expected) => {
  expect(suggestions(text)).toEqual(expected);
});

test("all catalogs follow the wording rules", () => {
  expect(Object.keys(english)).toContain("composer");
  // Keywords are what users type instead of our terms, and are never shown as labels.
  const { keywords: _, ...shown } = english;
  expect(violations(shown)).toEqual([]);
});
