// @vitest-environment happy-dom
// Selecting several messages: ranges, permissions, the requests of a deletion, and the order of a forward.
import { cleanup, fireEvent, render, screen } from "@solidjs/testing-library";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { sendUnfinished } from "../src/actions/messages/unfinished.ts";
import { idAt } from "../src/core/api/snowflake.ts";
import type { Message } from "../src/core/api/types.ts";
import { Forward } from "../src/parts/messages/copies/Forward.tsx";
import { choose } from "../src/parts/messages/selection/choose.ts";
import SelectionBar from "../src/parts/messages/selection/SelectionBar.tsx";
import { isLeaving, keepMessage, UNDO_MS, withoutHidden } from "../src/parts/messages/undo.ts";
import { dialog, question } from "../src/parts/shell/dialogs.ts";
import { selectedMessages, startSelection } from "../src/store/messages/selection.ts";
import { keep, readAll } from "../src/store/shell/kept.ts";
import { connectionIs } from "../src/store/users/session.ts";
import { ann, GROUP, GUILD, loadHistory, logIn, message, receive, TEXT } from "./support/session.ts";

vi.hoisted(() => vi.useFakeTimers());

const DAY_MS = 86_400_000;

interface Body {
  messages?: string[];
  message_reference?: { message_id: string };
}

let requests: { path: string; body: Body; ms: number }[];
let refusedId: string | undefined;
let refusal: { status: number; code: number };

const idsOf = (list: Message[]) => list.map(({ id }) => id);
const forwardedIds = () => requests.map(({ body }) => body.message_reference?.message_id);
const deletedIds = () => requests.map(({ path, body }) => body.messages ?? path.split("/").at(-1));

function history(count: number, more: object = {}, ageMs = DAY_MS): Message[] {
  return Array.from({ length: count }, (_, index) => message(idAt(Date.now() - ageMs + index), more));
}

/** Select all messages with one range, from the newest to the oldest. */
function selectAll(list: Message[]): void {
  const first = list[0] as Message;
  loadHistory(first, ...list.slice(1));
  startSelection(list.at(-1) as Message);
  choose(first, true);
  render(() => <SelectionBar channelId={first.channel_id} />);
}

async function confirmDeletion(): Promise<void> {
  fireEvent.click(screen.getByText("Delete"));
  await question()?.run();
}

async function submitForward(waitMs: number): Promise<void> {
  fireEvent.submit(document.querySelector("form") as HTMLFormElement);
  await vi.advanceTimersByTimeAsync(waitMs);
}

/** Open the dialog, and choose a destination. */
function openForward(list: Message[]): void {
  cleanup();
  render(() => <Forward messages={list} onClose={() => {}} />);
  fireEvent.click(screen.getAllByText("general")[0] as HTMLElement);
}

beforeEach(() => {
  requests = [];
  refusedId = undefined;
  refusal = { status: 403, code: 50013 };
  localStorage.clear();
  HTMLElement.prototype.showPopover = () => {};
  vi.stubGlobal("fetch", (path: string, init: RequestInit) => {
    const body = JSON.parse((init.body as string | undefined) ?? "{}") as Body;
    requests.push({ path, body, ms: performance.now() });
    if (refusedId && (body.message_reference?.message_id ?? path.split("/").at(-1)) === refusedId)
      return Promise.resolve(Response.json({ code: refusal.code }, { status: refusal.status }));
    return Promise.resolve(Response.json(message("5", { author: ann })));
  });
  logIn();
  connectionIs("ready");
});

afterEach(cleanup);

test("a range ends at the limit, and loses the messages that others delete", () => {
  const list = history(102);
  selectAll(list);
  expect(idsOf(selectedMessages())).toEqual(idsOf(list.slice(2)));
  receive("MESSAGE_DELETE", { channel_id: TEXT, id: list[50]?.id });
  screen.getByText("99 selected");
});

test("a moderator deletes messages of any age with one request, which is one undo", async () => {
  receive("GUILD_UPDATE", { id: GUILD, owner_id: ann.id });
  const old = history(2, {}, 15 * DAY_MS);
  const recent = history(30);
  selectAll([...old, ...history(1, { type: 21 }, 2 * DAY_MS), ...recent]);
  await confirmDeletion();
  await vi.advanceTimersByTimeAsync(UNDO_MS + 100);
  expect(deletedIds()).toEqual([idsOf([...old, ...recent])]);
});

test.each([TEXT, GROUP])("in channel %s, a member deletes only their own messages, five a second", async (channel_id) => {
  const own = history(7, { channel_id, author: ann });
  selectAll([...history(2, { channel_id }, 2 * DAY_MS), ...own]);
  await confirmDeletion();
  expect([question()?.title, question()?.text]).toEqual(["Delete 7 messages?", expect.stringContaining("will stay (2)")]);
  await vi.advanceTimersByTimeAsync(UNDO_MS + 900);
  expect(requests).toHaveLength(5);
  await vi.advanceTimersByTimeAsync(200);
  expect(deletedIds()).toEqual(idsOf(own));
});

test.each([
  [UNDO_MS - 100, 0],
  [UNDO_MS + 100, 5],
])("an undo after %i ms keeps all that are left", async (afterMs, deleted) => {
  const own = history(7, { author: ann });
  selectAll(own);
  await confirmDeletion();
  await vi.advanceTimersByTimeAsync(afterMs);
  keepMessage(own[6]?.id ?? "");
  await vi.advanceTimersByTimeAsync(UNDO_MS);
  expect([requests.length, idsOf(own).some(isLeaving)]).toEqual([deleted, false]);
});

test("a closing page sends the rest of a deletion, and nothing twice", async () => {
  const own = history(7, { author: ann });
  selectAll(own);
  await confirmDeletion();
  await vi.advanceTimersByTimeAsync(UNDO_MS + 100);
  dispatchEvent(new Event("pagehide"));
  expect(deletedIds()).toEqual(idsOf(own));
  await vi.advanceTimersByTimeAsync(UNDO_MS);
  expect(requests).toHaveLength(7);
});

test("one toast takes the place of the messages, and restores them all", async () => {
  const own = history(3, { author: ann });
  selectAll(own);
  await confirmDeletion();
  expect(question()?.text).toContain("Forwarded copies");
  expect(withoutHidden(idsOf(own))).toEqual([]);
  fireEvent.click(screen.getByText("Undo"));
  await vi.advanceTimersByTimeAsync(UNDO_MS + 100);
  expect([withoutHidden(idsOf(own)), requests, readAll("unfinished.")]).toEqual([idsOf(own), [], {}]);
});

test("the next page finishes a deletion that a page had no time for", async () => {
  receive("GUILD_UPDATE", { id: GUILD, owner_id: ann.id });
  const list = history(3);
  selectAll(list);
  await confirmDeletion();
  const stored = readAll<object>("unfinished.");
  keepMessage(list[0]?.id ?? "");
  for (const [name, change] of Object.entries(stored)) keep(`unfinished.${name}`, change);
  const sending = sendUnfinished(() => {});
  // Another tab can't tell whether the page is gone.
  await vi.advanceTimersByTimeAsync(UNDO_MS - 100);
  expect(requests).toEqual([]);
  await vi.advanceTimersByTimeAsync(200);
  await sending;
  expect([deletedIds(), readAll("unfinished.")]).toEqual([idsOf(list), {}]);
});

test("a deletion waits for the connection", async () => {
  const own = history(2, { author: ann });
  selectAll(own);
  connectionIs("waiting");
  await confirmDeletion();
  await vi.advanceTimersByTimeAsync(60_000);
  expect([requests, withoutHidden(idsOf(own))]).toEqual([[], []]);
  connectionIs("ready");
  await vi.advanceTimersByTimeAsync(1200);
  expect(deletedIds()).toEqual(idsOf(own));
});

test("a deletion stays stored if its request fails as the page closes", async () => {
  receive("GUILD_UPDATE", { id: GUILD, owner_id: ann.id });
  selectAll(history(3));
  await confirmDeletion();
  vi.stubGlobal("fetch", () => Promise.reject(new TypeError("offline")));
  dispatchEvent(new Event("pagehide"));
  await vi.advanceTimersByTimeAsync(0);
  expect(Object.keys(readAll("unfinished."))).toHaveLength(3);
  expect(screen.queryByText("Undo")).toBeNull();
});

test("a moderator without the required two-factor authentication deletes their own messages", async () => {
  receive("GUILD_UPDATE", { id: GUILD, owner_id: ann.id, mfa_level: 1 });
  const others = history(2, {}, 2 * DAY_MS);
  const own = history(3, { author: ann });
  refusedId = others[0]?.id;
  selectAll([...others, ...own]);
  await confirmDeletion();
  await vi.advanceTimersByTimeAsync(UNDO_MS + 2000);
  expect([deletedIds(), readAll("unfinished.")]).toEqual([[...idsOf(own), refusedId], {}]);
});

test("a forward keeps the order and the rate limit, skips polls, and resumes after a failure", async () => {
  const list = history(8);
  selectAll([...history(1, { author: ann, poll: { question: { text: "?" } } }, 2 * DAY_MS), ...list]);
  fireEvent.click(screen.getByText("Forward"));
  const asked = dialog();
  openForward(asked?.kind === "forward" ? asked.messages : []);
  refusedId = list[6]?.id;
  await submitForward(6000);
  refusedId = undefined;
  await submitForward(6000);
  expect(forwardedIds()).toEqual(idsOf([...list.slice(0, 7), ...list.slice(6)]));
  expect((requests[5]?.ms ?? 0) - (requests[0]?.ms ?? 0)).toBeGreaterThanOrEqual(5000);
});

test("a forward names a refused message, which the user can skip", async () => {
  const list = history(3, { content: "See **you**" });
  openForward(list);
  refusedId = list[1]?.id;
  await submitForward(100);
  expect(screen.getByRole("alert", { hidden: true }).textContent).toContain("message 2 of 3 (“See you”)");
  fireEvent.click(screen.getByText("Skip this message"));
  await vi.advanceTimersByTimeAsync(100);
  expect(forwardedIds()).toEqual(idsOf(list));
});

test("a forward goes on past a message whose earlier attempt has arrived", async () => {
  const list = history(3);
  openForward(list);
  refusedId = list[1]?.id;
  refusal = { status: 409, code: 990401 };
  await submitForward(100);
  expect(forwardedIds()).toEqual(idsOf(list));
});

test("closing the dialog stops a forward, the next one sends the rest, and a third one repeats it", async () => {
  const list = history(8);
  openForward(list);
  await submitForward(1000);
  cleanup();
  await vi.advanceTimersByTimeAsync(20_000);
  expect(requests).toHaveLength(5);
  for (const expected of [list, [...list, ...list]]) {
    openForward(list);
    await submitForward(6000);
    expect(forwardedIds()).toEqual(idsOf(expected));
  }
});
