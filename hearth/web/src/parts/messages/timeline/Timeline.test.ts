// @vitest-environment happy-dom
import { createSignal } from "solid-js";
import { createComponent, insert, render } from "solid-js/web";
import { beforeEach, expect, onTestFinished, test, vi } from "vitest";
import {
  GROUP,
  GUILD,
  loadHistory,
  logIn,
  M1,
  M2,
  M3,
  message,
  receive,
  storedChannel,
  TEXT,
} from "../../../../tests/support/session.ts";
import { setLastMessage } from "../../../store/guilds/channels.ts";
import { setConfirmedFocus } from "../../../store/messages/focus.ts";
import { noteGap, outdate } from "../../../store/messages/messages.ts";
import { isBeingRead, noteRead, reads } from "../../../store/notifications/reads.ts";
import { setPlace } from "../../../store/shell/place.ts";
import { connectionIs } from "../../../store/users/session.ts";
import type { Place } from "./rows.ts";
import { spotIn } from "./spots.ts";
import { Timeline } from "./Timeline.tsx";

vi.hoisted(() => vi.useFakeTimers());
const [isLooking, setLooking] = createSignal(true);
/** How many of the last rows fit on the screen. */
let fitting: number;
vi.mock("./attention.ts", () => ({ attention: () => isLooking }));
vi.mock("./progress.ts", async (original) => ({
  ...(await original<object>()),
  visibleRows: (timeline: Element) => [...timeline.querySelectorAll("[data-key]")].slice(-fitting),
}));
vi.mock("./Beginning.tsx", () => ({ Beginning: () => null }));
vi.mock("./Row.tsx", () => ({
  Row(props: { key: string; place?: Place; afterGap: boolean }) {
    const row = document.createElement("div");
    row.dataset.key = props.key;
    insert(row, () => (props.afterGap ? "gap " : "") + (props.place?.fresh ? `divider ${props.key}` : ""));
    return row;
  },
}));

/** Show the channel, and return the function that leaves it. */
async function open(id: string = TEXT): Promise<() => void> {
  const leave = render(() => createComponent(Timeline, { channel: storedChannel(id), name: "" }), document.body);
  onTestFinished(leave);
  await vi.advanceTimersByTimeAsync(100);
  return leave;
}

beforeEach(() => {
  vi.stubGlobal("fetch", () => Promise.reject(new TypeError("offline")));
  logIn();
  fitting = Infinity;
  setLooking(true);
  setPlace({ guild: GUILD, channel: TEXT, message: null });
  connectionIs("ready");
  setConfirmedFocus({ [GUILD]: { channels: [] } });
  noteRead(TEXT, M1);
  loadHistory(message(M1), message(M2));
});

test("a late unread mark adds the divider", async () => {
  await open();
  setLastMessage(TEXT, M2);
  expect(document.body.textContent).toContain(`divider ${M2}`);
});

const M4 = "1100000000000000004";
const goLive = () => setConfirmedFocus({ [GUILD]: { channels: [TEXT] } });
const arrive = () => [M3, M4].forEach((id) => receive("MESSAGE_CREATE", message(id)));

test("messages that arrive in view are read at once, and add no divider", async () => {
  goLive();
  noteRead(TEXT, M2);
  await open();
  arrive();
  expect(reads[TEXT]?.last).toBe(M4);
  await vi.advanceTimersByTimeAsync(100);
  expect(document.body.textContent).not.toContain("divider");
});

/** The ways in which the end of a channel comes into view, without its reader scrolling there. */
const WAYS_TO_THE_END: Record<string, () => Promise<void>> = {
  async "while the reader is away"() {
    await open();
    setLooking(false);
    arrive();
    await vi.advanceTimersByTimeAsync(100);
    setLooking(true);
  },
  async "when a session resumes"() {
    await open();
    connectionIs("waiting");
    arrive();
    connectionIs("ready");
  },
  async "before their unread mark"() {
    vi.stubGlobal("fetch", () => Promise.resolve(Response.json([M4, M3, M2, M1].map((id) => message(id)))));
    setConfirmedFocus({ [GUILD]: { channels: [] } });
    outdate(TEXT);
    await open();
    goLive();
  },
  async "by a link that overtakes them"() {
    vi.stubGlobal("fetch", () => Promise.resolve(Response.json([M4, M3, M2, M1].map((id) => message(id)))));
    setPlace({ guild: GUILD, channel: TEXT, message: M4 });
    await open();
    arrive();
  },
};

test.each(Object.entries(WAYS_TO_THE_END))("messages that arrive %s are read only if all are in view", async (_, reachEnd) => {
  goLive();
  setLastMessage(TEXT, M2);
  noteRead(TEXT, M2);
  fitting = 1;
  await reachEnd();
  await vi.advanceTimersByTimeAsync(3000);
  expect([reads[TEXT]?.last, document.querySelector("[data-news]")?.getAttribute("data-news")]).toEqual([M2, "2"]);
  fitting = 2;
  document.querySelector("[data-timeline]")?.dispatchEvent(new Event("scroll"));
  expect([reads[TEXT]?.last, isBeingRead(TEXT)]).toEqual([M4, true]);
});

test.each([
  ["before the focus is confirmed", "ready", M2],
  ["before their unread mark arrives", "ready", M1],
  ["offline", "waiting", M2],
  ["offline, while newer ones are missing", "waiting", M3],
] as const)("the messages in view are read %s", async (_, connection, head) => {
  connectionIs(connection);
  setLastMessage(TEXT, head);
  await open();
  expect(reads[TEXT]?.last).toBe(M2);
  expect(document.body.textContent).not.toContain("Jump to present");
  expect(document.body.textContent.includes("Newer messages")).toBe(head === M3);
});

test("a gap is shown offline, and stays unread until it has loaded", async () => {
  receive("MESSAGE_CREATE", message(M3));
  noteGap(TEXT);
  connectionIs("waiting");
  await open();
  expect([reads[TEXT]?.last, document.body.textContent.includes("gap")]).toEqual([M2, true]);
  vi.stubGlobal("fetch", () => Promise.resolve(Response.json([message(M3), message(M2), message(M1)])));
  connectionIs("ready");
  await vi.advanceTimersByTimeAsync(100);
  expect([reads[TEXT]?.last, document.body.textContent.includes("gap")]).toEqual([M3, false]);
});

test("leaving before the messages have loaded saves no position", async () => {
  setLastMessage(TEXT, M3);
  noteGap(TEXT);
  const leave = await open();
  leave();
  expect([spotIn(TEXT), reads[TEXT]?.last]).toEqual([undefined, M2]);
});

test("offline, a channel without a copy says so until it loads", async () => {
  connectionIs("waiting");
  await open(GROUP);
  const state = () => [document.querySelector("[data-idle]") !== null, document.body.textContent.includes("when you reconnect")];
  expect(state()).toEqual([true, true]);
  vi.stubGlobal("fetch", () => new Promise(() => {}));
  connectionIs("ready");
  expect(state()).toEqual([false, false]);
});
