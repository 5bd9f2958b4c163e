// @vitest-environment happy-dom
// The search panel with the real stores and a scripted server.
import { cleanup, fireEvent, render, screen } from "@solidjs/testing-library";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { find } from "../src/actions/messages/search.ts";
import type { Id } from "../src/core/api/types.ts";
import Search from "../src/parts/messages/search/Search.tsx";
import { search, searchIn, setSearch } from "../src/store/messages/search.ts";
import { confirmAge } from "../src/store/moderation/ageConfirmation.ts";
import { path } from "../src/ui/router.ts";
import { bob, GROUP, GUILD, logIn, M1, M2, message, receive, storedChannel, TEXT, THREAD, user } from "./support/session.ts";

const server = vi.fn<(url: string) => Promise<Response>>();
const respond = (body: object, status = 200) => server.mockResolvedValueOnce(new Response(JSON.stringify(body), { status }));
const respondWithPage = (more: object = {}) =>
  respond({ total_results: 1, messages: [[message(M1, { content: "my kiln" })]], ...more });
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
  for (let i = 0; i < 3; i += 1) respondWithPage();
  await searchFrom(TEXT);
  await click("button", "Has");
  await click("button", "From");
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

test.each([404, 503, 200])("a community stays searchable when an older node causes a %i", async (status) => {
  respond({ unavailable_ids: [GUILD], code: 0, message: "" }, status);
  for (let i = 0; i < 2; i += 1) respondWithPage({ total_results: 26 });
  await searchFrom(TEXT);
  await click("button", "Next");
  expect([lastUrl().pathname, lastQuery().offset]).toEqual([`/api/v10/guilds/${GUILD}/messages/search`, "25"]);
  expect(screen.getByRole("article").textContent).toContain("my kiln");
});

test.each([404, 503])("after a %i, a search of everything covers the open community, and names the rest", async (status) => {
  respondWithPage();
  respond({ code: 0, message: "" }, status);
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
  for (const author of namesakes) receive("MESSAGE_CREATE", message(M1, { author: { ...bob, ...author } }));
  render(() => <Search />);
  fireEvent.input(screen.getByRole("combobox"), { target: { value: "from:bob" } });
  const notes = (await screen.findAllByRole("option")).map((option) => option.lastElementChild?.textContent);
  expect(new Set(notes)).toEqual(new Set(["bob", "Imported · bob", "APP · bob · …0002", "APP · bob · …0003"]));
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
