// @vitest-environment happy-dom
// An unsent message is stored, or its author knows that it isn't.
import { cleanup, render, screen } from "@solidjs/testing-library";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { PARTS_KEY } from "../src/core/api/early.ts";
import { Pending } from "../src/parts/messages/Pending.tsx";
import { draft, draftOf, enqueue, leave, restore, settle } from "../src/store/messages/outbox.ts";
import { ann, logIn, TEXT } from "./support/session.ts";

const stored = new Map<string, string>();
let isFull: () => boolean;

beforeEach(() => {
  vi.useFakeTimers();
  logIn();
  stored.clear();
  isFull = () => true;
  vi.stubGlobal("localStorage", {
    getItem: (key: string) => stored.get(key) ?? null,
    removeItem: (key: string) => stored.delete(key),
    setItem(key: string, value: string) {
      if (isFull()) throw new DOMException("", "QuotaExceededError");
      stored.set(key, value);
    },
  });
});

afterEach(() => {
  cleanup();
  leave();
  vi.useRealTimers();
  vi.unstubAllGlobals();
});

const asksBeforeClosing = () => !dispatchEvent(new Event("beforeunload", { cancelable: true }));
const warning = () => screen.queryByText(/Keep this page open/);

async function showUnsent(): Promise<void> {
  enqueue({ nonce: "1", channel_id: TEXT, content: "hi", at: 0 });
  render(() => <Pending nonce="1" channelId={TEXT} head reachable onFocus={() => {}} />);
  await vi.advanceTimersByTimeAsync(2000);
}

test("cached communities make room for a message", async () => {
  stored.set(PARTS_KEY, "{}");
  isFull = () => stored.has(PARTS_KEY);
  await showUnsent();
  expect([...stored.keys()]).toEqual([`hearth.outbox.${ann.id}.1`]);
  expect([warning(), asksBeforeClosing()]).toEqual([null, false]);
});

test("a message that can't be stored says so, and guards the page until it's sent", async () => {
  await showUnsent();
  expect(warning()).not.toBeNull();
  expect(asksBeforeClosing()).toBe(true);
  settle("1");
  expect(asksBeforeClosing()).toBe(false);
});

test("a draft that can't be stored guards the page until a logout", () => {
  draft(TEXT, "hi");
  expect(asksBeforeClosing()).toBe(true);
  leave();
  expect(asksBeforeClosing()).toBe(false);
});

test("a new session keeps the part of a draft that the storage has refused", () => {
  // `restore` lists the keys of the storage.
  Object.assign(localStorage, { [`hearth.draft.${ann.id}.${TEXT}`]: "" });
  isFull = () => false;
  draft(TEXT, "hi");
  isFull = () => true;
  draft(TEXT, "hi there");
  restore(ann.id);
  expect(draftOf(TEXT)).toBe("hi there");
});
