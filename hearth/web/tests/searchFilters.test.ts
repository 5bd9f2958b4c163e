// @vitest-environment happy-dom
// Every typed search filter is understood or questioned.
import { beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { idAt } from "../src/core/api/snowflake.ts";
import { KINDS, queryOf } from "../src/core/messages/search.ts";
import { begunFilter } from "../src/core/messages/searchSyntax.ts";
import { choicesFor, readSearch, wordsOf } from "../src/parts/messages/search/choices.ts";
import { ann, bob, GROUP, GUILD, logIn, M1, member, receive, ROLE, storedChannel, TEXT, user } from "./support/session.ts";

beforeEach(() => {
  logIn();
  receive("GUILD_MEMBER_ADD", member(user("4", "bonnie"), { nick: "Bonnie Lee" }));
});

function outcome(text: string, channelId: string = TEXT): unknown {
  const found = { users: [ann.id, bob.id, "4"].map((id) => ({ id })), isComplete: true };
  const read = readSearch(text, [], storedChannel(channelId), [found, found]);
  if ("question" in read) return read.question;
  const { limit: _, sort_order: __, ...query } = queryOf(read.text, read.filters, "newest");
  return query;
}

const until = (year: number, month: number, day: number) => idAt(new Date(year, month - 1, day).getTime());
const since = (year: number, month: number, day: number) => String(BigInt(until(year, month, day)) - 1n);
const CHRISTMAS = { min_id: since(2026, 12, 25), max_id: until(2026, 12, 26), content: "apple" };

test.each<[string, object]>([
  ["during:2026-12-25 apple", CHRISTMAS],
  ["apple on: Dec 25, 2026", CHRISTMAS],
  ['During:"25 December 2026" apple', CHRISTMAS],
  ["during：２０２６／１２／２５　apple", CHRISTMAS],
  ["after:2026-12-24 apple before:26 dec 2026", CHRISTMAS],
  ["during:2026 the end", { min_id: since(2026, 1, 1), max_id: until(2027, 1, 1), content: "the end" }],
  ["after:2026-11 during:2026", { min_id: since(2026, 12, 1), max_id: until(2027, 1, 1) }],
  ["after:2010 before:2190", {}],
  ["before:2010", { max_id: "1" }],
  ["from: bob pie", { author_id: [bob.id], content: "pie" }],
  ["from:“Bonnie Lee” from:@bob", { author_id: ["4", bob.id] }],
  [`from:<@${M1}> in:${M1}`, { author_id: [M1], channel_id: [M1] }],
  ["ripe In:#general apples", { channel_id: [TEXT], content: "ripe apples" }],
  ["authorType:bot author_type:webhooks", { author_type: ["bot", "webhook"] }],
  ["replyto:me", { replied_to_user_id: [ann.id] }],
  ["mentions:crew", { mentions_role_id: [ROLE] }],
  ["mentions:@everyone", { mention_everyone: "true" }],
  ["has:forward has:photos has:audio has:attachment has:polls", { has: ["snapshot", "image", "sound", "file", "poll"] }],
  ["pinned:true", { pinned: "true" }],
  ["pinned:False", { pinned: "false" }],
  ["site:https://example.org/a", { link_hostname: ["example.org"] }],
  ["filename:a.pdf filetype:.pdf", { attachment_filename: ["a.pdf"], attachment_extension: ["pdf"] }],
])("%s is understood", (text, query) => expect(outcome(text)).toEqual(query));

test.each([
  '"from:bob said" x',
  "https://example.org/a",
  "at 12:30",
  "std::vector",
  "Error: timeout",
  ":smile:",
  "注意：明日",
  'say "hi',
  "C:\\temp",
])("%s is searched for as text", (text) => expect(outcome(text)).toEqual({ content: text }));

test.each([
  ["form:bob", "Did you mean “from:”?"],
  ["befor: 2026", "Did you mean “before:”?"],
  ["mention:bob", "Did you mean “mentions:”?"],
  ["since:2026", "Did you mean “after:”?"],
  ["is:pinned", "Did you mean “pinned:”?"],
  ["label:red", "“label:” isn't a filter. To search for this text, put it in quotes."],
  ["-from:bob", "can't exclude"],
  ["site: from:bob", "“site:” needs a value"],
  ["from:bo pie", "several matches"],
  ["has:s pie", "several matches"],
  ["from:zed", "No match for from:zed"],
  ["pinned:maybe", "No match"],
  ["before:20 pie", "Can't read the date in before:20."],
  ["during:2026-02-30", "Can't read the date"],
  ["after:2026-12-25 14:00", "Can't read the date"],
  ["after:2026-12-25 before:2026-12-26", "No day matches"],
])("%s is questioned", (text, question) => expect(outcome(text)).toContain(question));

test.each(KINDS)("%s: is questioned without a value", (kind) => expect(outcome(`pie ${kind}:`)).toContain("needs a value"));

test("a conversation has no channels to search in", () => expect(outcome("in:general", GROUP)).toContain("No match"));

test("the end of a text may begin a filter", () => {
  expect(begunFilter("kiln From:Bo")).toEqual({ kind: "from", typed: "bo", from: 5 });
  expect(begunFilter("has: ")).toEqual({ kind: "has", typed: "", from: 0 });
  for (const text of ["from:bob ", "infrom:bob", "from", "at:noon", '"far from:bo']) expect(begunFilter(text)).toBeNull();
});

test("dates are suggested, and shown in words", () => {
  const labels = (text: string) =>
    choicesFor(text, storedChannel(TEXT)).map((choice) => choice.filter && wordsOf(choice.filter, GUILD));
  expect(["during:2026", "on:2026-11", "before:2/3/26"].flatMap(labels)).toEqual([
    "during: 2026",
    "during: November 2026",
    "before: February 3, 2026",
  ]);
  for (const text of ["during:", "after:"])
    expect(labels(text).filter((label) => /\d{4}$/.test(label ?? "")).length).toBeGreaterThan(4);
});

test.each([
  ["de", "von:bob während:gestern"],
  ["ru", "от:bob за:вчера"],
  ["ja", "送信者：bob 期間：昨日"],
])("filters have names in %s", async (language, text) => {
  vi.stubGlobal("navigator", { languages: [language] });
  onTestFinished(() => void vi.unstubAllGlobals());
  vi.resetModules();
  const { splitFilters } = await import("../src/core/messages/searchSyntax.ts");
  expect(splitFilters(text, () => false).typed.map(({ kind }) => kind)).toEqual(["from", "during"]);
});
