import { expect, test } from "vitest";
import type { Member } from "../api/types.ts";
import type { ModeratorCommand } from "../messages/editor/shorthand.ts";
import { type CommandArguments, matchMember, parseArguments } from "./commandArguments.ts";

const ID = "1453211870913495040";

test.each<[ModeratorCommand, string, Partial<CommandArguments>]>([
  ["ban", "@", {}],
  ["ban", "<@7> posts spam", { userId: "7", reason: "posts spam" }],
  ["ban", `@${ID} 3 days of spam`, { userId: ID, reason: "3 days of spam" }],
  ["kick", "@bob rude", { name: "bob", reason: "rude" }],
  ["kick", "bob", { name: "bob" }],
  ["timeout", "<@7> 1h30m calm down", { userId: "7", seconds: 5400, reason: "calm down" }],
  ["timeout", "10 Minutes bob", { name: "bob", seconds: 600 }],
  ["timeout", "fay 30 spam", { name: "fay", seconds: 1800, reason: "spam" }],
  ["timeout", `5 ${ID} 3 strikes`, { userId: ID, seconds: 300, reason: "3 strikes" }],
  ["timeout", "<@7> 1h 3 strikes", { userId: "7", seconds: 3600, reason: "3 strikes" }],
  ["purge", "20", { count: 20 }],
  ["purge", "20 <@7>", { count: 20, userId: "7" }],
  ["purge", `${ID} 5`, { count: 5, userId: ID }],
])("/%s %s", (command, text, expected) => {
  expect(parseArguments(command, text, false)).toEqual({ reason: "", ...expected });
});

test.each([
  ["2 months", 60 * 86_400],
  ["1.5h", 5400],
  ["1,5 hours", 5400],
  [".5d", 43_200],
  ["1h30", 5400],
  ["1h30 min", 5400],
  ["1 hour and 30 minutes", 5400],
  ["1 hr, 30 mins.", 5400],
  ["an hour and a half", 5400],
  ["2 and a half hours", 9000],
  ["half an hour", 1800],
  ["for two days", 172_800],
  ["2 wks:", 1_209_600],
  ["10-minute", 600],
])("a timeout of %s", (typed, seconds) => {
  expect(parseArguments("timeout", `bob ${typed} spam`, false)).toEqual({ name: "bob", seconds, reason: "spam" });
});

test.each(["2 huors", "5 minuts spam", "10x", "1:30", "1/2 hour", "1.5", "-5m", "1,000s", "1h 30", "1h 30 minuts", "2d4"])(
  "a timeout of %s is unclear",
  (typed) => expect(parseArguments("timeout", `bob ${typed}`, false).hasUnclearDuration).toBe(true),
);

test.each(["1 1/2 hours", "2 or 3 days", "2 - 3 days"])("%s doesn't start with minutes", (typed) => {
  expect(parseArguments("timeout", `bob ${typed}`, false).hasUnclearDuration).toBe(true);
});

test.each(["2nd offense", "a second offense", "for spamming", "a troll"])("%s is a reason", (reason) => {
  expect(parseArguments("timeout", `2pac ${reason}`, false)).toEqual({ name: "2pac", reason });
});

test("in a reply, only a mention names somebody else", () => {
  expect(parseArguments("ban", "spam bot", true)).toEqual({ reason: "spam bot" });
  expect(parseArguments("ban", "@bob spam", true)).toEqual({ name: "bob", reason: "spam" });
});

test("a purge by number has no reason, so a word in a reply is a name", () => {
  expect(parseArguments("purge", "20 bob", true)).toEqual({ count: 20, name: "bob", reason: "" });
});

test.each([
  ["John", "spam", "john"],
  ["John", "Smith spam", undefined],
  ["bob", "", undefined],
  ["eve", "", "eve"],
  ["Annie", "", "ann"],
  ["jo", "", undefined],
])("the name %s before %j means %s", (name, reason, username) => {
  const nicks = { john: null, js: "John Smith", bob: null, eve: "Bob", ann: "Annie" };
  const members = Object.entries(nicks).map(([username, nick]) => ({ nick, user: { username } }) as Member);
  expect(matchMember(members, name, reason)?.user.username).toBe(username);
});
