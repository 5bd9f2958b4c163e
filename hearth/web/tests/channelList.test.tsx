// @vitest-environment happy-dom
// A long channel list draws only the rows near the view, and keeps every link.
import { cleanup, fireEvent, render } from "@solidjs/testing-library";
import { afterEach, expect, test, vi } from "vitest";
import { ChannelType } from "../src/core/api/types.ts";
import { ChannelTree } from "../src/parts/guilds/channels/ChannelTree.tsx";
import { channel, GUILD, guild, ready, receive } from "./support/session.ts";

vi.mock("../src/voice/dave/loader.ts", () => ({ preloadWorker() {} }));

const ROW_PX = 35;
const VISIBLE_ROWS = 20;

const room = (number: number) => channel(String(1000 + number), { name: `room-${number}`, position: number });
const list = () => document.querySelector("nav") as HTMLElement;
const links = () => [...list().querySelectorAll("a")];
const link = (number: number) => list().querySelector(`[data-place="${1000 + number}"] a`) as HTMLElement;
const drawn = () => links().flatMap((one, index) => (one.textContent ? [index] : []));
const range = (from: number, to: number) => Array.from({ length: to - from + 1 }, (_, index) => from + index);
const nextFrame = () => new Promise((done) => setTimeout(() => requestAnimationFrame(done)));

async function show(count: number, isLaidOut = () => true): Promise<void> {
  vi.spyOn(HTMLElement.prototype, "clientHeight", "get").mockImplementation(() => (isLaidOut() ? VISIBLE_ROWS * ROW_PX - 1 : 0));
  vi.spyOn(Element.prototype, "getBoundingClientRect").mockImplementation(function (this: Element) {
    if (!isLaidOut() || !this.matches("li")) return new DOMRect();
    const index = [...(this.parentElement?.children ?? [])].indexOf(this);
    return new DOMRect(0, index * ROW_PX - list().scrollTop, 200, ROW_PX);
  });
  receive("READY", ready({ guilds: [guild(GUILD, { channels: range(0, count - 1).map(room) })] }));
  render(() => <ChannelTree guildId={GUILD} />);
  await nextFrame();
}

function scrollTo(row: number): void {
  list().scrollTop = row * ROW_PX;
  fireEvent.scroll(list());
}

afterEach(() => {
  cleanup();
  vi.restoreAllMocks();
});

test("a list is drawn whole until it grows long, and keeps its elements then", async () => {
  await show(100);
  expect(drawn()).toEqual(range(0, 99));
  const last = link(99);
  receive("CHANNEL_CREATE", room(100));
  await nextFrame();
  expect(drawn()).toEqual(range(0, 29));
  expect(link(99)).toBe(last);
  expect(last.getAttribute("aria-label")).toBe("room-99");
});

test("rows are drawn as they come near, and only the most recent ones stay", async () => {
  await show(200);
  scrollTo(100);
  expect(drawn()).toEqual([...range(0, 29), ...range(90, 129)]);
  scrollTo(180);
  expect(drawn()).toEqual([...range(0, 9), ...range(90, 129), ...range(170, 199)]);
});

test("the focused row is drawn, and outlasts any scrolling", async () => {
  await show(200);
  link(50).focus();
  const more = link(50).nextElementSibling as HTMLElement;
  more.focus();
  for (const row of [100, 140, 180]) scrollTo(row);
  expect(document.activeElement).toBe(more);
});

test("rows that move into view without scrolling are drawn", async () => {
  await show(120);
  for (const number of range(0, 4)) receive("CHANNEL_DELETE", room(number));
  await nextFrame();
  expect(drawn()).toEqual(range(0, 29));
});

test("a list that was hidden draws its first rows when it appears", async () => {
  let isLaidOut = false;
  await show(200, () => isLaidOut);
  await nextFrame();
  isLaidOut = true;
  scrollTo(0);
  expect(drawn()).toEqual(expect.arrayContaining(range(0, 29)));
});

test("a distant channel is drawn while somebody is in its call", async () => {
  await show(200);
  receive("CHANNEL_CREATE", { ...room(200), type: ChannelType.VOICE });
  await nextFrame();
  expect(drawn()).not.toContain(200);
  receive("VOICE_STATE_UPDATE", { guild_id: GUILD, channel_id: room(200).id, user_id: "77", session_id: "s" });
  expect(drawn()).toContain(200);
});
