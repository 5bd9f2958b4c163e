// @vitest-environment happy-dom
// The home list and the first page, with the real stores and a scripted server.
import { cleanup, fireEvent, render, screen, within } from "@solidjs/testing-library";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { HomeList } from "../src/parts/home/HomeList.tsx";
import { landingPath } from "../src/parts/shell/landing.ts";
import { noteGap, place } from "../src/store/messages/messages.ts";
import { draft, leave } from "../src/store/messages/outbox.ts";
import { setPlace } from "../src/store/shell/place.ts";
import { setPlaces } from "../src/store/shell/prefs.ts";
import { connectionIs } from "../src/store/users/session.ts";
import { sayWithUndo } from "../src/ui/undoOffer.tsx";
import { GlobalLayer } from "../src/views/shell/GlobalLayer.tsx";
import {
  ann,
  channel,
  GROUP,
  guild,
  GUILD,
  logIn,
  M1,
  M2,
  message,
  OTHER_GUILD,
  OTHER_TEXT,
  ready,
  receive,
  TEXT,
  THREAD,
  user,
} from "./support/session.ts";

const server = vi.fn<(url: string, init: RequestInit) => Promise<Response>>();
const rowsUnder = (name: string) => within(screen.getByRole("list", { name })).getAllByRole("link");
const idsUnder = (name: string) => rowsUnder(name).map((link) => link.getAttribute("href")?.split("/").at(-1));
const dm = (id: number) => ({ id: String(id), type: 1, last_message_id: M1, recipients: [user(`9${id}`, `friend${id}`)] });

function answerPreviews(_: string, { body }: RequestInit): Promise<Response> {
  const { channels: asked } = JSON.parse(body as string) as { channels: { channel_id: string }[] };
  return Promise.resolve(Response.json(asked.map(({ channel_id }) => ({ channel_id, message: message(M1, { channel_id }) }))));
}

beforeEach(() => {
  vi.stubGlobal("fetch", server.mockReset().mockImplementation(answerPreviews));
  leave();
  logIn();
  connectionIs("ready");
  setPlace({ guild: "@me", channel: null, message: null });
  setPlaces({});
});

afterEach(cleanup);

test("home lists each conversation once, whatever its community", async () => {
  receive("USER_SETTINGS_UPDATE", { favorite_channels: [OTHER_TEXT] });
  draft(TEXT, "half a thought");
  draft(OTHER_TEXT, " ");
  render(() => <HomeList />);
  expect(["Favorites", "Drafts", "Threads", "Direct messages"].map(idsUnder)).toEqual([[OTHER_TEXT], [TEXT], [THREAD], [GROUP]]);
  expect(rowsUnder("Drafts")[0]?.textContent).toContain("Draft: half a thought");
  receive("MESSAGE_CREATE", message(M1, { channel_id: OTHER_TEXT }));
  await screen.findByText("hello", {}, { timeout: 5000 });
  receive("MESSAGE_CREATE", message(M2, { channel_id: OTHER_TEXT, content: "news" }));
  expect(rowsUnder("Favorites")[0]?.textContent).toContain("bob: news");
});

test("a last line doesn't trust a history that has missed events", async () => {
  receive("MESSAGE_CREATE", message(M1, { channel_id: THREAD }));
  place(THREAD, [message(M1, { channel_id: THREAD, content: "before the edit" })], "newest", { atEnd: true });
  noteGap(THREAD);
  render(() => <HomeList />);
  expect(rowsUnder("Threads")[0]?.textContent).toContain("before the edit");
  await screen.findByText("hello", {}, { timeout: 5000 });
});

test("an unavailable preview loads later, and holds up no other", async () => {
  receive("READY", ready({ private_channels: [dm(1000), dm(1001)] }));
  const found = { channel_id: "1000", message: message(M1, { channel_id: "1000", content: "first" }) };
  server.mockResolvedValueOnce(Response.json([found, { channel_id: "1001", message: null, unavailable: true }]));
  render(() => <HomeList />);
  await screen.findByText("first", {}, { timeout: 5000 });
  expect(server).toHaveBeenCalledOnce();
  await screen.findByText("hello", {}, { timeout: 10_000 });
});

test.each([
  ["<:moon:7> <a:wave:8>", "", "img + img"],
  ["**bold** ~~no~~ `*code*`", "bold no *code*", "s"],
  ["a ||secret||", "a", "[role=img]"],
  ["# Plan\n> go\n2. eat\n```js\nrun()```", "Plan go 2. eat run()", "code"],
  ["[site](https://example.org)", "site", "bdi"],
  [`<#${TEXT}> <@${ann.id}> </roll:9>`, "#general @ann /roll", "bdi"],
  ["<t:0:R>", expect.stringContaining("years ago"), "time"],
])("a last line and a draft show %s without its marks", (content, shown, selector) => {
  receive("MESSAGE_CREATE", message(M1, { channel_id: THREAD, content }));
  place(THREAD, [message(M1, { channel_id: THREAD, content })], "newest", { atEnd: true });
  draft(TEXT, content);
  render(() => <HomeList />);
  for (const section of ["Threads", "Drafts"]) {
    const line = rowsUnder(section)[0]?.querySelector("span[dir=auto]");
    expect(line?.textContent.replace(/\s+/g, " ").trim()).toEqual(shown);
    expect(line?.querySelector(selector)).toBeTruthy();
    expect(line?.querySelector("a, button")).toBeNull();
  }
});

test("the open conversation keeps its row while the user types", () => {
  setPlace({ guild: "@me", channel: GROUP, message: null });
  render(() => <HomeList />);
  draft(GROUP, "hi");
  expect(idsUnder("Direct messages")).toEqual([GROUP]);
  setPlace({ guild: "@me", channel: null, message: null });
  expect(idsUnder("Drafts")).toEqual([GROUP]);
});

test("990 DMs take a few rows, and their last lines one request", async () => {
  receive("READY", ready({ private_channels: Array.from({ length: 990 }, (_, index) => dm(1000 + index)) }));
  render(() => <HomeList />);
  const rows = rowsUnder("Direct messages");
  expect(rows.length).toBeLessThan(50);
  await vi.waitFor(() => expect(rows.filter((row) => !row.textContent.includes("hello"))).toEqual([]), 5000);
  expect(server).toHaveBeenCalledOnce();
});

test("Undo opens a closed DM again", async () => {
  receive("READY", ready({ private_channels: [{ ...dm(1000), last_message_id: null }] }));
  server.mockImplementation(() => Promise.resolve(Response.json(dm(1000))));
  render(() => <HomeList />);
  fireEvent.click(screen.getByRole("button", { name: "Close friend1000" }));
  receive("CHANNEL_DELETE", dm(1000));
  fireEvent.click(await screen.findByRole("button", { name: "Undo" }));
  await screen.findByRole("link", { name: /friend1000/ }, { timeout: 10_000 });
});

test("an offer to undo ends with the session, so the next user can neither read nor accept it", () => {
  const { unmount } = render(() => <GlobalLayer />);
  sayWithUndo("The conversation with bob is closed.", () => Promise.resolve());
  const offer = screen.getByText(/with bob/);
  unmount();
  expect(offer.isConnected).toBe(false);
});

test("a device opens where it was, else where the user was, else in the only community", () => {
  expect(landingPath()).toBe("/channels/@me");
  receive("USER_SETTINGS_UPDATE", { last_channel_id: OTHER_TEXT });
  expect(landingPath()).toBe(`/channels/${OTHER_GUILD}/${OTHER_TEXT}`);
  receive("READY", ready({ guilds: [guild(GUILD, { channels: [channel(TEXT)] })] }));
  expect(landingPath()).toBe(`/channels/${GUILD}/${TEXT}`);
  setPlaces({ "": "/channels/@me" });
  expect(landingPath()).toBe("/channels/@me");
});
