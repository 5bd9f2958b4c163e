// @vitest-environment happy-dom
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
import { noteGap } from "../../../store/messages/messages.ts";
import { noteRead, reads } from "../../../store/notifications/reads.ts";
import { connectionIs } from "../../../store/users/session.ts";
import type { Place } from "./rows.ts";
import { spotIn } from "./spots.ts";
import { Timeline } from "./Timeline.tsx";

vi.hoisted(() => vi.useFakeTimers());
vi.mock("./attention.ts", () => ({ attention: () => () => true }));
vi.mock("./Beginning.tsx", () => ({ Beginning: () => null }));
vi.mock("./Row.tsx", () => ({
  Row(props: { key: string; place?: Place; afterGap: boolean }) {
    const row = document.createElement("div");
    row.dataset.key = props.key;
    insert(row, () => (props.afterGap ? "gap " : "") + (props.place?.fresh ? `divider ${props.key}` : ""));
    return row;
  },
}));

/** Show the channel, and return the function that leaves it. Without a layout, every row is in view. */
async function open(id: string = TEXT): Promise<() => void> {
  const leave = render(() => createComponent(Timeline, { channel: storedChannel(id), name: "" }), document.body);
  onTestFinished(leave);
  await vi.advanceTimersByTimeAsync(100);
  return leave;
}

beforeEach(() => {
  vi.stubGlobal("fetch", () => Promise.reject(new TypeError("offline")));
  logIn();
  connectionIs("ready");
  setConfirmedFocus({ [GUILD]: { channels: [] } });
  noteRead(TEXT, M1);
  loadHistory(message(M1), message(M2));
});

test.each([
  ["a late unread mark adds the divider", [], true],
  ["a message that arrives in view adds none", [TEXT], false],
])("%s", async (_, channels, hasDivider) => {
  setConfirmedFocus({ [GUILD]: { channels } });
  await open();
  setLastMessage(TEXT, M2);
  expect(document.body.textContent.includes(`divider ${M2}`)).toBe(hasDivider);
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
