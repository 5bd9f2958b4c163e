// @vitest-environment happy-dom
// The media grid and the viewer, with the real stores and a scripted server.
import { cleanup, fireEvent, render, screen, within } from "@solidjs/testing-library";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { Id, Message } from "../src/core/api/types.ts";
import Gallery from "../src/parts/messages/gallery/Gallery.tsx";
import { viewInTimeline } from "../src/parts/messages/media/pictures.ts";
import { setViewing } from "../src/parts/messages/media/viewer.ts";
import { ViewerHost } from "../src/parts/messages/media/ViewerHost.tsx";
import { connectionIs } from "../src/store/users/session.ts";
import { path } from "../src/ui/router.ts";
import {
  bob,
  cat,
  channel,
  GUILD,
  loadHistory,
  logIn,
  M1,
  M2,
  M3,
  message,
  ready,
  receive,
  storedChannel,
  TEXT,
} from "./support/session.ts";

// Lazy imports are compiled on first use, which is slow on a busy machine.
const SLOW = { timeout: 30_000 };
const NO_HISTORY = { permission_overwrites: [{ id: GUILD, type: 0, allow: "0", deny: String(1 << 16) }] };

const server = vi.fn<(url: string) => Promise<Response>>();
const json = (body: object, status = 200) => new Response(JSON.stringify(body), { status });
const page = (found: Message[], more = {}) => json({ messages: found.map((one) => [one]), total_results: found.length, ...more });
const respond = (response: Response) => server.mockResolvedValueOnce(response);

const urlOf = (name: string, expiry = "ffffffff") => `/cdn/attachments/${TEXT}/${name.length}/${name}?ex=${expiry}&is=0&hm=0`;
function file(name: string, more = {}) {
  const content_type = name.endsWith(".mp4") ? "video/mp4" : "image/png";
  return { id: name, filename: name, url: urlOf(name), content_type, width: 4000, height: 3000, size: 5e6, ...more };
}
const post = (id: Id, name: string, more = {}) => message(id, { attachments: [file(name)], ...more });

const tiles = () => screen.queryAllByRole("listitem").map((item) => item.firstElementChild?.getAttribute("aria-label"));
const expectTiles = (...names: string[]) => vi.waitFor(() => expect(tiles()).toEqual(names.map((name) => `Open ${name}`)), SLOW);
const click = (name: string) => fireEvent.click(screen.getByRole("button", { name }));
const viewer = () => screen.getByRole("dialog");
const image = () => viewer().querySelector("[aria-hidden=false] img");
const viewed = () => image()?.getAttribute("alt");
const press = (key: string) => fireEvent.keyDown(viewer(), { key });

function show(): void {
  render(() => [<Gallery channel={storedChannel(TEXT)} />, <ViewerHost />]);
}

async function open(name: string): Promise<void> {
  fireEvent.click(await screen.findByRole("button", { name: `Open ${name}` }, SLOW));
  await screen.findByRole("dialog", {}, SLOW);
}

beforeEach(() => {
  vi.stubGlobal("fetch", server.mockReset().mockReturnValue(new Promise(() => {})));
  logIn();
  connectionIs("ready");
});

afterEach(async () => {
  setViewing(null);
  // The panel remembers its tab.
  screen.queryByRole("radio", { name: "Images", hidden: true })?.click();
  cleanup();
  await vi.dynamicImportSettled();
});

test("the grid waits for the index, and loads small copies page by page", async () => {
  respond(json({ retry_after: 0.05 }, 202));
  respond(page([post(M3, "c.png"), post(M2, "b.mp4")], { total_results: 26 }));
  show();
  await screen.findByText(/still being indexed/, {}, SLOW);
  await expectTiles("c.png", "b.mp4");
  const sources = [...document.querySelectorAll("[src]")].map((element) => element.getAttribute("src"));
  expect(sources).toEqual([expect.stringMatching(/c\.png.*width=256/)]);
  respond(page([post(M1, "a.png")], { doing_deep_historical_index: true }));
  click("Show more");
  await expectTiles("c.png", "b.mp4", "a.png");
  expect(server.mock.lastCall?.[0]).toContain(`/channels/${TEXT}/messages/search?has=image&has=video&max_id=${M2}`);
  screen.getByText(/may be missing/);
});

test("a failed page can be tried again", async () => {
  respond(json({ message: "No.", code: 0 }, 400));
  respond(page([post(M1, "a.png")]));
  show();
  fireEvent.click(await screen.findByRole("button", { name: "Try again" }, SLOW));
  await expectTiles("a.png");
});

test("a spoiler downloads nothing until it's revealed, in the grid and in the viewer", async () => {
  const secret = file("SPOILER_end.png", { description: "the butler" });
  respond(page([post(M2, "b.png"), message(M1, { attachments: [secret] })]));
  show();
  await open("b.png");
  press("ArrowRight");
  expect(document.body.innerHTML).not.toMatch(/SPOILER_end|butler/);
  click("Show");
  expect(viewed()).toBe("the butler");
});

test("the viewer loads ahead, follows changes, and jumps to its message", async () => {
  respond(page([post(M2, "b.png")], { total_results: 26 }));
  respond(page([message(M1, { author: cat, attachments: [file("a.png"), file("aa.png"), file("aaa.png")] })]));
  show();
  await open("b.png");
  await within(viewer()).findByText("1 of 4", {}, SLOW);
  press("ArrowRight");
  within(viewer()).getByText("cat");
  const shown = image();
  receive("MESSAGE_CREATE", post(M3, "c.png"));
  receive("MESSAGE_DELETE", { id: M2, channel_id: TEXT });
  expect(viewed()).toBe("a.png");
  expect(image()).toBe(shown);
  receive("MESSAGE_UPDATE", { id: M1, channel_id: TEXT, attachments: [file("aa.png"), file("aaa.png")] });
  expect(viewed()).toBe("aa.png");
  receive("MESSAGE_UPDATE", { id: M1, channel_id: TEXT, attachments: [file("aa.png", { flags: 8 })] });
  expect(viewed()).toBeUndefined();
  click("Jump to message");
  expect([screen.queryByRole("dialog"), path()]).toEqual([null, `/channels/${GUILD}/${TEXT}/${M1}`]);
});

test.each(["grid", "timeline"])(
  "a spoiler that takes the chosen file's place in the %s while the viewer loads stays hidden",
  async (from) => {
    const posts = [post(M1, "SPOILER_a.png"), post(M2, "b.png"), post(M3, "SPOILER_c.png")] as const;
    loadHistory(...posts);
    respond(page(posts.toReversed()));
    render(() => <Gallery channel={storedChannel(TEXT)} />);
    const tile = await screen.findByRole("button", { name: "Open b.png" }, SLOW);
    if (from === "grid") fireEvent.click(tile);
    else viewInTimeline(M2, "b.png");
    receive("MESSAGE_DELETE", { id: M2, channel_id: TEXT });
    render(() => <ViewerHost />);
    await screen.findByRole("dialog", {}, SLOW);
    expect(viewed()).toBeUndefined();
  },
);

test("events overtake a slow page", async () => {
  const { promise, resolve } = Promise.withResolvers<Response>();
  server.mockReturnValueOnce(promise);
  show();
  receive("MESSAGE_DELETE_BULK", { ids: [M2], channel_id: TEXT });
  receive("MESSAGE_DELETE", { id: M1, channel_id: "77" }); // It was moved here.
  receive("MESSAGE_CREATE", post(M3, "c.png"));
  resolve(page([post(M2, "b.png"), post(M1, "a.png")]));
  await expectTiles("c.png", "a.png");
});

test("an edit that adds a file adds its tile, within the loaded pages", async () => {
  respond(page([post(M2, "b.png")], { total_results: 26 }));
  show();
  await expectTiles("b.png");
  receive("MESSAGE_UPDATE", post(M3, "c.png"));
  receive("MESSAGE_UPDATE", post(M1, "a.png"));
  receive("MESSAGE_UPDATE", post(`${M3}0`, "ephemeral.png", { flags: 64 }));
  await expectTiles("c.png", "b.png");
});

test("a new session checks every loaded page", async () => {
  respond(page([post(M3, "c.png"), post(M2, "b.png"), post(M1, "a.png")]));
  show();
  await expectTiles("c.png", "b.png", "a.png");
  respond(page([post(M3, "c.png")], { total_results: 26 }));
  respond(page([post(M1, "a.png")]));
  receive("READY", ready());
  await expectTiles("c.png", "a.png");
});

test.each<[string, string, object]>([
  ["the history is denied", "CHANNEL_UPDATE", channel(TEXT, NO_HISTORY)],
  ["the channel is age-restricted", "CHANNEL_UPDATE", channel(TEXT, { nsfw: true })],
  ["the channel is lost", "CHANNEL_DELETE", channel(TEXT)],
  ["the author is blocked", "RELATIONSHIP_ADD", { id: bob.id, type: 2, user: bob }],
  ["the message is deleted", "MESSAGE_DELETE", { id: M1, channel_id: TEXT }],
])("the grid and its viewer let go when %s", async (_, name, payload) => {
  respond(page([post(M1, "a.png")]));
  const shown = storedChannel(TEXT);
  render(() => [<Gallery channel={shown} />, <ViewerHost />]);
  await open("a.png");
  receive(name, payload);
  expect(document.body.innerHTML).not.toContain("a.png");
});

test("the grid leaves out a forward from an age-restricted channel, and a bot's layout", async () => {
  receive("CHANNEL_CREATE", channel("77", { nsfw: true }));
  const forward = (id: Id, name: string, source: Id) =>
    message(id, {
      message_snapshots: [{ message: post(id, name) }],
      message_reference: { type: 1, guild_id: GUILD, channel_id: source },
    });
  respond(page([forward(M3, "c.png", "77"), forward(M2, "b.png", TEXT), post(M1, "a.png", { flags: 1 << 15 })]));
  show();
  await expectTiles("b.png");
});

test("an expired URL is renewed, and an expired file is explained", async () => {
  respond(page([message(M1, { attachments: [file("a.png", { url: location.origin + urlOf("a.png", "1") })] })]));
  respond(
    json({ refreshed_urls: [{ original: location.origin + urlOf("a.png", "1"), refreshed: location.origin + urlOf("a.png") }] }),
  );
  show();
  await vi.waitFor(() => expect(document.querySelector("img")?.src).toContain("ex=ffffffff"), SLOW);
  await open("a.png");
  respond(Response.json({ code: 0 }, { status: 404 }));
  fireEvent.error(within(viewer()).getByAltText("a.png"));
  await screen.findByText("This file is no longer available.", {}, SLOW);
});

test("the timeline's viewer moves across the loaded messages, past blocked users", async () => {
  loadHistory(post(M1, "a.png"), post(M2, "b.png", { author: cat }), post(M3, "c.png"));
  receive("RELATIONSHIP_ADD", { id: cat.id, type: 2, user: cat });
  render(() => <ViewerHost />);
  viewInTimeline(M3, "c.png");
  await screen.findByRole("dialog", {}, SLOW);
  press("ArrowLeft");
  expect(viewed()).toBe("a.png");
  receive("CHANNEL_DELETE", channel(TEXT));
  expect(screen.queryByRole("dialog")).toBeNull();
});

const pdf = (name: string) => file(name, { content_type: "application/pdf", width: undefined, height: undefined });
const choose = (name: string) => fireEvent.click(screen.getByRole("radio", { name }));

function showTab(name: string, found: Message[], scope = "This channel"): void {
  show();
  choose("Files");
  choose(scope);
  choose("Images");
  respond(page(found));
  choose(name);
}

test.each<[string, string, object]>([
  ["the history is denied", "CHANNEL_UPDATE", channel("77", NO_HISTORY)],
  ["the channel is age-restricted", "CHANNEL_UPDATE", channel("77", { nsfw: true })],
  ["the channel is lost", "CHANNEL_DELETE", channel("77")],
  ["the author is blocked", "RELATIONSHIP_ADD", { id: bob.id, type: 2, user: bob }],
  ["the message is deleted", "MESSAGE_DELETE", { id: M1, channel_id: "77" }],
])("a community's files let go when %s", async (_, name, payload) => {
  receive("CHANNEL_CREATE", channel("77"));
  showTab("Files", [message(M1, { channel_id: "77", attachments: [file("a.png"), pdf("rules.pdf")] })], "This community");
  await screen.findByText("rules.pdf", {}, SLOW);
  expect(server.mock.lastCall?.[0]).toContain(`/guilds/${GUILD}/messages/search?has=document`);
  expect(screen.getAllByRole("listitem")).toHaveLength(1);
  receive(name, payload);
  expect(document.body.innerHTML).not.toContain("rules.pdf");
});

test("links keep their spoilers, show their real target, and ask if they had a label", async () => {
  showTab("Links", [message(M1, { content: "||https://end.example|| [bank](https://other.example/a) `https://code.example`" })]);
  const link = await screen.findByRole("link", { name: /^other.example\/a/ }, SLOW);
  expect(document.body.innerHTML).not.toMatch(/end\.example|bank|code\.example/);
  click("Show spoiler");
  screen.getByRole("link", { name: /^end.example/ });
  fireEvent.click(link);
  await screen.findByRole("dialog", {}, SLOW);
});
