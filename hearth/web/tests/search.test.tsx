// @vitest-environment happy-dom
// The search panel with the real stores and a scripted server.
import { cleanup, fireEvent, render, screen } from "@solidjs/testing-library";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { find } from "../src/actions/messages/search.ts";
import type { Id } from "../src/core/api/types.ts";
import Search from "../src/parts/messages/search/Search.tsx";
import { search, searchIn, setSearch } from "../src/store/messages/search.ts";
import { confirmAge } from "../src/store/moderation/ageConfirmation.ts";
import { connectionIs } from "../src/store/users/session.ts";
import { path } from "../src/ui/router.ts";
import {
  bob,
  GROUP,
  GUILD,
  logIn,
  M1,
  M2,
  message,
  ready,
  receive,
  storedChannel,
  TEXT,
  THREAD,
  user,
} from "./support/session.ts";

const server = vi.fn<(url: string) => Promise<Response>>();
const respond = (body: object, status = 200) => server.mockResolvedValueOnce(new Response(JSON.stringify(body), { status }));
const respondWithPage = (more: object = {}) =>
  respond({ total_results: 1, messages: [[message(M1, { content: "my kiln" })]], ...more });
const respondWithUsers = (...found: object[]) =>
  respond({ users: found.map((one) => ({ user: one, nick: null })), is_complete: true });
const lastUrl = () => new URL(server.mock.lastCall?.[0] ?? "", location.origin);
const lastQuery = () => Object.fromEntries(lastUrl().searchParams);
const answered = () => vi.waitFor(() => expect(search.phase).not.toBe("looking"), 30_000);

async function click(role: "button" | "radio" | "option", name: string | RegExp): Promise<void> {
  fireEvent.click(screen.getByRole(role, { name }));
  await answered();
}

async function searchFrom(channelId?: Id, value = "kiln"): Promise<void> {
  render(() => <Search channel={channelId ? storedChannel(channelId) : undefined} />);
  fireEvent.input(screen.getByRole("combobox"), { target: { value } });
  fireEvent.keyDown(screen.getByRole("combobox"), { key: "Enter" });
  await answered();
}

beforeEach(() => {
  vi.stubGlobal("fetch", server.mockReset());
  logIn();
  searchIn(null);
});

afterEach(async () => {
  vi.useRealTimers();
  cleanup();
  await vi.dynamicImportSettled();
});

test("a search shows the progress of the index, and retries", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout"] });
  respondWithPage({ messages: [], total_results: 0, indexing_ids: [GROUP], documents_indexed: 1234 });
  respondWithPage();
  await searchFrom(GROUP);
  screen.getByText(/1,234 so far/);
  await vi.advanceTimersByTimeAsync(2000);
  await vi.waitFor(() => screen.getByRole("article"), 30_000);
  expect(lastQuery().channel_id).toBe(GROUP);
});

test("a result in a closed DM is readable, and reopens the DM", async () => {
  receive("CHANNEL_UPDATE", { ...storedChannel(TEXT), nsfw: true });
  const dm = { id: "777", type: 1, recipients: [user("9", "zoe")] };
  respondWithPage({ messages: [[message(M2, { channel_id: dm.id, content: "psst" })]], channels: [dm] });
  await searchFrom();
  expect(screen.getByRole("region", { name: "zoe" }).textContent).toContain("psst");
  respond(dm);
  fireEvent.click(screen.getByRole("article"));
  await vi.waitFor(() => expect(path()).toBe(`/channels/@me/777/${M2}`), 30_000);
});

test("chips add filters, which stay when the search widens", async () => {
  confirmAge(GUILD);
  respondWithPage();
  respondWithUsers(bob);
  for (let i = 0; i < 2; i += 1) respondWithPage();
  await searchFrom(TEXT);
  await click("button", "Has");
  await click("button", "From");
  await screen.findByRole("option", {}, { timeout: 30_000 });
  await click("option", /bob/);
  const query = { content: "kiln", author_id: bob.id, nsfw_guild_id: GUILD, limit: "25", sort_order: "desc" };
  expect(lastQuery()).toEqual({ ...query, guild_id: GUILD });
  await click("radio", "Everywhere");
  expect(lastQuery()).toEqual(query);
});

test("a title opens its thread, and results leave with their community", async () => {
  respondWithPage({ titles: [{ ...storedChannel(THREAD), name: "Kiln plans" }] });
  await searchFrom();
  await click("button", /plans/);
  expect(path()).toBe(`/channels/${GUILD}/${THREAD}`);
  receive("GUILD_DELETE", { id: GUILD });
  expect(document.querySelector("[data-result]")).toBeNull();
});

test("a gap is reported on every later page, until the search starts over", async () => {
  respondWithPage({ total_results: 26, next_cursor: "0-5", unavailable_ids: [GUILD, GROUP] });
  respondWithPage();
  respondWithPage();
  await searchFrom();
  await click("button", "Next");
  expect(lastQuery().cursor).toBe("0-5");
  expect(screen.getByRole("status").textContent).toBe("26 messages");
  expect(screen.getByRole("alert").textContent).toMatch(/Couldn't search: \w+ and 1 other/);
  await click("button", "Try again");
  expect([lastQuery().cursor, screen.queryByRole("alert")]).toEqual([undefined, null]);
});

test.each([503, 200])("a community stays searchable when an outage causes a %i", async (status) => {
  respond({ unavailable_ids: [GUILD], code: 0, message: "" }, status);
  for (let i = 0; i < 2; i += 1) respondWithPage({ total_results: 26 });
  await searchFrom(TEXT);
  await click("button", "Next");
  expect([lastUrl().pathname, lastQuery().offset]).toEqual([`/api/v10/guilds/${GUILD}/messages/search`, "25"]);
  expect(screen.getByRole("article").textContent).toContain("my kiln");
});

test("in an outage, a search of everything covers the open community, and names the rest", async () => {
  respondWithPage();
  respond({ code: 0, message: "" }, 503);
  for (let i = 0; i < 2; i += 1) respondWithPage({ total_results: 26 });
  await searchFrom(TEXT);
  await click("radio", "Everywhere");
  await click("button", "Next");
  expect([lastUrl().pathname, lastQuery().offset]).toEqual([`/api/v10/guilds/${GUILD}/messages/search`, "25"]);
  expect(screen.getByRole("alert").textContent).toContain("Couldn't search: Den and 1 other");
});

test("without an open community, it says what still works", async () => {
  respond({ code: 0, message: "" }, 503);
  await searchFrom();
  screen.getByText(/Open a community or conversation/);
});

test("authors of the same name can be told apart", async () => {
  const namesakes = [{ id: "70001", imported: true }, ...["70002", "70003"].map((id) => ({ id, bot: true }))];
  respondWithUsers(bob, ...namesakes.map((author) => ({ ...bob, ...author })));
  render(() => <Search />);
  fireEvent.input(screen.getByRole("combobox"), { target: { value: "from:bob" } });
  const notes = (await screen.findAllByRole("option")).map((option) => option.lastElementChild?.textContent);
  expect(new Set(notes)).toEqual(new Set(["bob", "Imported · bob", "APP · bob · …0002", "APP · bob · …0003"]));
});

const searched = () => vi.waitFor(() => expect(search.phase).toBe("there"), 30_000);

test.each([
  ["from:bo", TEXT, { guild_id: GUILD, mentioned: "false" }, "author_id"],
  ["from:@Bo kiln", undefined, { mentioned: "false" }, "author_id"],
  ["mentions:bo kiln", GROUP, { channel_id: GROUP, mentioned: "true" }, "mentions"],
])("%s waits for the server's users", async (text, channelId, lookup, field) => {
  respondWithUsers(bob, { ...user("70004", "bo"), imported: true });
  respondWithPage();
  await searchFrom(channelId, text);
  await searched();
  expect(Object.fromEntries(new URL(server.mock.calls[0]?.[0] ?? "", location.origin).searchParams)).toMatchObject({
    query: "bo",
    ...lookup,
  });
  expect(lastQuery()[field]).toBe("70004");
});

test("only the server's users are suggested, with their names as text", async () => {
  receive("MESSAGE_CREATE", message(M1, { author: { ...user("70005", "zed"), imported: true } }));
  respond({ users: [{ user: user("70006", "x"), nick: "<i>zed</i>" }], is_complete: true });
  render(() => <Search />);
  fireEvent.input(screen.getByRole("combobox"), { target: { value: "from:zed" } });
  const options = await screen.findAllByRole("option", {}, { timeout: 30_000 });
  expect(options.map((option) => option.querySelector("b")?.textContent)).toEqual(["<i>zed</i>"]);
});

test("a lookup that arrives after more typing starts no search", async () => {
  respondWithUsers(bob);
  render(() => <Search />);
  const box = screen.getByRole<HTMLInputElement>("combobox");
  fireEvent.input(box, { target: { value: "from:bob kiln" } });
  fireEvent.keyDown(box, { key: "Enter" });
  fireEvent.input(box, { target: { value: "glaze" } });
  await new Promise((done) => setTimeout(done, 50));
  expect([box.value, search.phase]).toEqual(["glaze", "idle"]);
});

test("without the lookup, loaded members are found", async () => {
  respond({ code: 0, message: "" }, 404);
  respondWithPage();
  await searchFrom(TEXT, "from:bob kiln");
  await searched();
  expect(lastQuery().author_id).toBe(bob.id);
});

test("after an incomplete lookup, a part of a name needs a choice", async () => {
  for (let i = 0; i < 2; i += 1) respond({ users: [{ user: bob, nick: null }], is_complete: false });
  await searchFrom(TEXT, "from:bo");
  await vi.waitFor(() => expect(server).toHaveBeenCalledTimes(2), 30_000);
  await new Promise((done) => setTimeout(done, 50));
  expect(search.filters).toEqual([]);
  respondWithPage();
  for (const key of ["ArrowDown", "Enter"]) fireEvent.keyDown(screen.getByRole("combobox"), { key });
  await searched();
  expect(lastQuery().author_id).toBe(bob.id);
});

test.each<[string, object]>([
  ["CHANNEL_DELETE", { id: TEXT, guild_id: GUILD }],
  ["THREAD_MEMBERS_UPDATE", { id: THREAD, guild_id: GUILD, member_count: 1, removed_member_ids: [ready().user.id] }],
])("after %s, the results in a lost thread disappear", async (event, payload) => {
  connectionIs("ready");
  onTestFinished(() => connectionIs("waiting"));
  receive("THREAD_UPDATE", { ...storedChannel(THREAD), type: 12 });
  respondWithPage({ messages: [[message(M1, { channel_id: THREAD })]] });
  await searchFrom();
  screen.getByRole("article");
  respond({ code: 50_001, message: "" }, 403);
  respondWithPage({ messages: [], total_results: 0 });
  receive(event, payload);
  await vi.waitFor(() => screen.getByText("No messages"), 5000);
});

test.each<[string, () => object]>([
  ["READY", ready],
  [
    "CHANNEL_UPDATE",
    () => ({ ...storedChannel(TEXT), permission_overwrites: [{ id: GUILD, type: 0, allow: "0", deny: "65536" }] }),
  ],
])("after %s, outdated results are replaced", async (event, payload) => {
  respondWithPage({ messages: [[message(M1, { channel_id: THREAD })]] });
  await searchFrom(TEXT);
  screen.getByRole("article");
  respondWithPage({ messages: [], total_results: 0 });
  receive(event, payload());
  await vi.waitFor(() => screen.getByText("No messages"), 30_000);
  expect(screen.queryByRole("article")).toBeNull();
});

test("a late response doesn't fill a search that was reset", async () => {
  server.mockImplementationOnce(() => {
    searchIn(GROUP);
    return Promise.resolve(Response.json({ total_results: 1, messages: [[message(M1)]] }));
  });
  setSearch({ scope: GUILD });
  await find({ text: "kiln" });
  expect(search.messages).toEqual([]);
});

test.each([
  [{ total_results: 1 }, /there are results in your other/],
  [{ total_results: 0, unavailable_ids: [GROUP] }, "Nothing here matches."],
  [{ total_results: 0 }, /^No results/],
])("a search that finds nothing here, and %j elsewhere, says so", async (elsewhere, expected) => {
  respond({ total_results: 0, messages: [] });
  respond({ messages: [], ...elsewhere });
  await searchFrom(TEXT);
  expect(screen.queryByText(expected)).not.toBeNull();
  expect(lastQuery().guild_id).toBeUndefined();
});
