// @vitest-environment happy-dom
// The search of an encrypted conversation, which runs on the device.
import { cleanup, fireEvent, render, screen } from "@solidjs/testing-library";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { find } from "../src/actions/messages/search.ts";
import { compare, idAt } from "../src/core/api/snowflake.ts";
import type { Filter } from "../src/core/messages/search.ts";
import { messageMatcher } from "../src/core/messages/searchMatch.ts";
import Search from "../src/parts/messages/search/Search.tsx";
import { search, searchIn, setSearch } from "../src/store/messages/search.ts";
import { ann, bob, GROUP, logIn, M1, message, receive, storedChannel } from "./support/session.ts";

const HOUR_MS = 3_600_000;
const NEWEST_MS = new Date(2026, 5, 30, 12).getTime();
const server = vi.fn<(url: string) => Promise<Response>>();
const urls = () => server.mock.calls.map(([url]) => url);
const settled = () => vi.waitFor(() => expect(search.scan).toMatch(/paused|complete/), 30_000);

/** Serve one message for each hour, the newest first. They predate the encryption, so they need no key. */
function serveHistory(count: number, changes: Record<number, object>): void {
  const history = Array.from({ length: count }, (_, age) =>
    message(idAt(NEWEST_MS - age * HOUR_MS), { channel_id: GROUP, guild_id: undefined, ...changes[age] }),
  );
  server.mockImplementation((url) => {
    const { pathname, searchParams } = new URL(url, location.origin);
    if (pathname.endsWith("/search")) return Promise.resolve(Response.json({ total_results: 0, messages: [] }));
    const before = searchParams.get("before");
    return Promise.resolve(Response.json(history.filter(({ id }) => !before || compare(id, before) < 0).slice(0, 100)));
  });
}

function type(value: string): void {
  fireEvent.input(screen.getByRole("combobox"), { target: { value } });
  fireEvent.keyDown(screen.getByRole("combobox"), { key: "Enter" });
}

function searchFor(value: string): void {
  render(() => <Search channel={storedChannel(GROUP)} />);
  type(value);
}

beforeEach(() => {
  vi.stubGlobal("fetch", server.mockReset());
  logIn();
  receive("CHANNEL_UPDATE", { id: GROUP, type: 3, recipients: [bob], roster: "abc" });
  searchIn(null);
});

afterEach(async () => {
  cleanup();
  await vi.dynamicImportSettled();
});

const file = (filename: string, content_type: string) => ({ attachments: [{ id: "1", filename, content_type }] });

test.each<[string, Filter[], object, boolean]>([
  ["CAFE kiln", [], { content: "The kiln by the café" }, true],
  ["kiln glaze", [], { content: "the kiln" }, false],
  ["gla", [], { content: "glaze" }, true],
  ["gla kiln", [], { content: "glaze kiln" }, false],
  ["laze", [], { content: "glaze" }, false],
  ['"red kiln"', [], { content: "a Red, kiln" }, true],
  ['"red kiln"', [], { content: "kiln, red" }, false],
  ["東京", [], { content: "明日東京へ" }, true],
  ["🎉", [], { content: "no" }, false],
  ["plan", [], file("kiln_plan.pdf", "application/pdf"), true],
  ["hello", [], { sealed: { status: "locked" } }, false],
  ["", [{ kind: "from", value: ann.id }], {}, false],
  [
    "",
    [
      { kind: "from", value: ann.id },
      { kind: "from", value: bob.id },
    ],
    {},
    true,
  ],
  [
    "",
    [
      { kind: "from", value: bob.id },
      { kind: "pinned", value: "yes" },
    ],
    {},
    false,
  ],
  ["", [{ kind: "has", value: "image" }], file("a.png", "image/png"), true],
  ["", [{ kind: "has", value: "sound" }], file("a.png", "image/png"), false],
  ["", [{ kind: "has", value: "link" }], { content: "https://a.example" }, true],
  ["", [{ kind: "site", value: "a.example" }], { content: "https://www.a.example/b" }, true],
  ["", [{ kind: "filetype", value: "*.png" }], file("A.PNG", "image/png"), true],
  ["", [{ kind: "mentions", value: "1" }], { content: "<@12>" }, false],
])("%j with %j in %j: %s", (text, filters, fields, isFound) => {
  expect(messageMatcher(text, filters)(message(M1, fields))).toBe(isFound);
});

test("a search says how far it got, continues on request, and sends no word or name", async () => {
  serveHistory(2100, { 3: { content: "new kiln" }, 4: { content: "my kiln", author: ann }, 2050: { content: "old kiln" } });
  searchFor("from:bob kiln");
  await settled();
  expect(screen.getAllByRole("article")).toHaveLength(1);
  screen.getByText(/back to April 8, 2026/);
  fireEvent.click(screen.getByRole("button", { name: "Search older messages" }));
  await screen.findByText(/No older messages match/, {}, { timeout: 30_000 });
  expect(search.messages.map(({ content }) => content)).toEqual(["new kiln", "old kiln"]);
  expect(urls().filter((url) => !/\/channels\/15\/messages\?(before=\d+&)?limit=100$/.test(url))).toEqual([]);
});

test("dates limit the pages that are loaded", async () => {
  serveHistory(2000, {});
  searchFor("during:2026-06-01");
  await settled();
  expect([search.scan, search.total, urls().length]).toEqual(["complete", 24, 1]);
});

test("closing the panel stops the search", async () => {
  serveHistory(2000, {});
  searchFor("kiln");
  cleanup();
  await new Promise((done) => setTimeout(done, 300));
  expect([search.scan, urls().length]).toEqual(["paused", 1]);
});

test("a failed page keeps the results and the position", async () => {
  serveHistory(150, { 0: { content: "kiln" }, 120: { content: "kiln" } });
  server.mockImplementationOnce(server.getMockImplementation() as (url: string) => Promise<Response>);
  server.mockResolvedValueOnce(Response.json({ code: 0, message: "No." }, { status: 400 }));
  searchFor("kiln");
  await settled();
  expect([search.scan, search.total]).toEqual(["paused", 1]);
  fireEvent.click(screen.getByRole("button", { name: "Search older messages" }));
  await settled();
  expect([search.scan, search.total]).toEqual(["complete", 2]);
});

test("searching everywhere drops the words, and says what it leaves out", async () => {
  serveHistory(1, {});
  searchFor("kiln");
  await settled();
  fireEvent.click(screen.getByRole("radio", { name: "Everywhere" }));
  screen.getByText(/Encrypted conversations aren't included/);
  type("glaze");
  await vi.waitFor(() => expect(urls().join()).toContain("glaze"), 30_000);
  expect(urls().join()).not.toContain("kiln");
});

test("an earlier search of everything doesn't set the scope", async () => {
  serveHistory(1, {});
  setSearch({ everywhere: true, phase: "there", text: "glaze" });
  searchFor("kiln");
  await settled();
  expect(urls().join()).not.toContain("kiln");
});

test("a search that is restored before its conversation has loaded stays on the device", async () => {
  serveHistory(1, {});
  searchIn("99");
  await find({ text: "kiln" });
  expect(urls().join()).not.toContain("kiln");
});
