// @vitest-environment happy-dom
// A hidden timeline does nothing, and a revisited one equals a freshly opened one.
import { globSync, readFileSync } from "node:fs";
import { cleanup, fireEvent, render, screen } from "@solidjs/testing-library";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { timelines } from "../src/parts/messages/timeline/controls.ts";
import { focusNextRegion } from "../src/parts/shell/keyboard/focus.ts";
import { channels } from "../src/store/guilds/channels.ts";
import { noteGap, stretches, view } from "../src/store/messages/messages.ts";
import { draft } from "../src/store/messages/outbox.ts";
import { setEditing } from "../src/store/messages/targets.ts";
import { isBeingRead, noteRead, reads } from "../src/store/notifications/reads.ts";
import { place, setPlace } from "../src/store/shell/place.ts";
import { connectionIs } from "../src/store/users/session.ts";
import { Conversations } from "../src/views/shell/Conversations.tsx";
import { channel, GROUP, GUILD, loadHistory, logIn, M1, M2, M3, message, ready, receive, TEXT } from "./support/session.ts";

vi.hoisted(() => vi.useFakeTimers());
vi.mock("../src/parts/messages/timeline/attention.ts", () => ({ attention: () => () => true }));
// Preloading would compile most of the client.
vi.mock("../src/store/shell/settled.ts", async (original) => ({ ...(await original()), whenSettled() {} }));

let historyRequests = 0;
const settle = () => vi.advanceTimersByTimeAsync(100);
const row = (id: string) => document.querySelector(`[data-key="${id}"]`);
const mount = () =>
  render(() => (
    <main>
      <Conversations channel={channels[place().channel ?? ""]} />
    </main>
  ));

async function go(id: string | null): Promise<void> {
  setPlace({ guild: channels[id ?? ""]?.guild_id ?? "@me", channel: id, message: null });
  await settle();
}

function addChannels(count: number): string[] {
  return Array.from({ length: count }, (_, index) => {
    const id = String(100 + index);
    receive("CHANNEL_CREATE", channel(id));
    loadHistory(message(`${M1.slice(0, -3)}${id}`, { channel_id: id }));
    return id;
  });
}

beforeEach(async () => {
  historyRequests = 0;
  vi.stubGlobal("fetch", (url: string) => {
    if (!url.includes(`/${TEXT}/messages?`)) return Promise.reject(new TypeError("offline"));
    historyRequests += 1;
    return Promise.resolve(Response.json([message(M3, { content: "missed" }), message(M2), message(M1)]));
  });
  logIn();
  connectionIs("ready");
  loadHistory(message(M1), message(M2, { content: "||secret||" }));
  noteRead(TEXT, M2);
  await go(TEXT);
  mount();
  await settle();
});

afterEach(async () => {
  cleanup();
  setEditing(TEXT, null);
  await vi.dynamicImportSettled();
});

test.each([GROUP, null])("a timeline that is hidden for %s reads and announces nothing, and keeps its rows", async (next) => {
  const kept = row(M1);
  await go(next);
  receive("MESSAGE_CREATE", message(M3, { content: "unseen" }));
  await settle();
  expect([reads[TEXT]?.last, isBeingRead(TEXT), timelines.has(TEXT)]).toEqual([M2, false, false]);
  expect(kept?.closest("[data-hidden-view]")?.textContent).not.toContain("unseen");
  expect([kept?.isConnected, screen.queryByRole("article")]).toEqual([true, null]);
  await go(TEXT);
  expect(row(M1)).toBe(kept);
  expect([reads[TEXT]?.last, document.querySelector("[data-announcer]")?.textContent]).toEqual([M3, ""]);
});

test("each visit has its own unread divider", async () => {
  await go(GROUP);
  receive("MESSAGE_CREATE", message(M3));
  await go(TEXT);
  expect(row(M3)?.textContent).toContain("New");
  await go(GROUP);
  await go(TEXT);
  expect(row(M3)?.textContent).not.toContain("New");
});

test.each<[string, () => void]>([
  ["an edit", () => receive("MESSAGE_UPDATE", message(M1, { content: "changed" }))],
  ["a deletion", () => receive("MESSAGE_DELETE", message(M1))],
  ["missed events", () => noteGap(TEXT)],
  ["a new session", () => receive("READY", ready({ session_id: "second" }))],
  ["a draft from another tab", () => draft(TEXT, "unsent")],
])("after %s, a revisited channel equals a freshly opened one", async (_, change) => {
  const state = () => [document.querySelector("[data-timeline]")?.textContent, document.querySelector("textarea")?.value];
  const before = state();
  await go(GROUP);
  change();
  await settle();
  expect(historyRequests).toBe(0);
  await go(TEXT);
  const revisited = state();
  cleanup();
  mount();
  await settle();
  expect(revisited).toEqual(state());
  expect(revisited).not.toEqual(before);
});

test.each(["click", "contextMenu", "focusIn", "play"] as const)("a row loses its state after a %s", async (event) => {
  fireEvent[event](row(M2) as Element);
  await go(GROUP);
  expect(row(M2)).toBeNull();
  await go(TEXT);
  expect(row(M1)?.nextElementSibling?.getAttribute("data-key")).toBe(M2);
});

test("only the shown conversation has fields", async () => {
  await go(GROUP);
  setEditing(TEXT, M1);
  await vi.dynamicImportSettled();
  expect(document.querySelectorAll("textarea")).toHaveLength(1);
});

test("F6 stops at the messages of the shown timeline", async () => {
  const [other = ""] = addChannels(1);
  await go(other);
  focusNextRegion("[data-region]", 1);
  expect(document.activeElement?.closest("[data-timeline]")?.getAttribute("data-timeline")).toBe(other);
});

/** Return the selectors with which the client searches the whole page directly, as literals or constants. */
function pageWideSelectors(): string[] {
  const files = globSync(`${import.meta.dirname}/../src/**/*.{ts,tsx}`).filter((file) => !file.includes(".test."));
  return files.flatMap((file) => {
    const source = readFileSync(file, "utf8");
    const queries = source.matchAll(/\b(?:document|body|main|shell)\.querySelector(?:All)?(?:<\w+>)?\((?:(["'])(.+?)\1|(\w+))/g);
    return [...queries].flatMap(
      ([, , literal, name]) => literal ?? new RegExp(`const ${name} = "(.+)";`).exec(source)?.[1] ?? [],
    );
  });
}

test("no search of the whole page finds a part of a hidden timeline", async () => {
  const content = `# Title\n<#${TEXT}> https://example.org\n- item\n\`\`\`\ncode\n\`\`\``;
  receive("MESSAGE_CREATE", message(M3, { content }));
  await settle();
  await go(GROUP);
  const findsHidden = (selector: string) =>
    [...document.querySelectorAll(selector)].some((element) => element.closest("[data-hidden-view]"));
  const selectors = pageWideSelectors();
  expect(selectors).toContain("[data-composer]");
  expect(["article", "a[href]", "button"].every(findsHidden)).toBe(true);
  expect(selectors.filter(findsHidden), "Use queryShown for these selectors").toEqual([]);
});

test("a hidden timeline shares no ID with a second view of its channel", async () => {
  await go(GROUP);
  render(() => <Conversations channel={channels[TEXT]} />);
  await settle();
  expect(document.querySelectorAll(`[data-key="${M1}"]`)).toHaveLength(2);
  const ids = [...document.querySelectorAll("[id]")].map((element) => element.id);
  expect(ids).toEqual([...new Set(ids)]);
});

const denying = (bit: number) =>
  channel(TEXT, { permission_overwrites: [{ id: GUILD, type: 0, allow: "0", deny: String(1 << bit) }] });

test.each([
  ["its channel", "CHANNEL_DELETE", channel(TEXT)],
  ["its community", "GUILD_DELETE", { id: GUILD }],
  ["the permission to view it", "CHANNEL_UPDATE", denying(10)],
  ["the permission to read its history", "CHANNEL_UPDATE", denying(16)],
  ["a new age restriction", "CHANNEL_UPDATE", channel(TEXT, { nsfw: true })],
])("a hidden timeline goes with %s", async (_, name, payload) => {
  await go(GROUP);
  expect(row(M1)).not.toBeNull();
  receive(name, payload);
  expect(row(M1)).toBeNull();
});

test("only recent timelines and histories are kept", async () => {
  const ids = addChannels(45);
  for (const id of ids.slice(0, 5)) await go(id);
  expect([row(M1), document.querySelectorAll("[data-hidden-view]").length]).toEqual([null, 4]);
  for (const id of ids.slice(5)) view(id, false);
  expect(Object.keys(stretches)).toEqual(ids.slice(4));
});
