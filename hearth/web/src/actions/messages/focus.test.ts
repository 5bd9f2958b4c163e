// @vitest-environment happy-dom
import { beforeEach, expect, test, vi } from "vitest";
import { GUILD, guild, logIn, M1, M2, M3, message, receive, TEXT } from "../../../tests/support/session.ts";
import { isLive } from "../../store/guilds/channels.ts";
import { setDormant } from "../../store/messages/focus.ts";
import { moment, place, stretches } from "../../store/messages/messages.ts";
import { notePreferences, preferences } from "../../store/notifications/alerts.ts";
import { setPanel, setPlace } from "../../store/shell/place.ts";
import { connectionIs } from "../../store/users/session.ts";
import { startFocus } from "./focus.ts";
import { around } from "./messages.ts";

const command = vi.hoisted(() => {
  vi.useFakeTimers();
  return vi.fn<(op: number, d: { focus: { nonce: number; guilds: object } }) => void>();
});
const replaceSession = vi.hoisted(() => vi.fn<() => void>());
vi.mock("../users/session.ts", () => ({ command, connection: { replaceSession } }));

const sent = () => command.mock.lastCall?.[1].focus;
const go = (channel: string | null) => setPlace({ guild: GUILD, channel, message: null });
const load = (since?: number) => place(TEXT, [message(M1)], "newest", { atEnd: true }, false, since);

function answer(quietMs = 0): void {
  vi.advanceTimersByTime(1000);
  receive("FOCUS_UPDATE", { nonce: sent()?.nonce, quiet_ms: { [TEXT]: quietMs } });
}

startFocus();

beforeEach(() => {
  logIn();
  go(null);
  setPanel("none");
  connectionIs("ready");
  notePreferences({ ...preferences, keywords: ["kiln"] });
  load();
  receive("GUILD_CREATE", guild(GUILD, { member_count: 251 }));
  answer();
});

test("the focus follows notification settings, a hidden page and the inbox", () => {
  expect(sent()).toMatchObject({ keywords: ["kiln"], guilds: { [GUILD]: { channels: [], notify: true } } });
  receive("USER_GUILD_SETTINGS_UPDATE", { guild_id: GUILD, muted: true, channel_overrides: [] });
  answer();
  go(TEXT);
  answer();
  expect(sent()?.guilds).toEqual({ [GUILD]: { channels: [TEXT], notify: false, exceptions: [] } });
  for (const state of ["hidden", "visible"] as const) {
    vi.spyOn(document, "visibilityState", "get").mockReturnValue(state);
    document.dispatchEvent(new Event("visibilitychange"));
    vi.advanceTimersByTime(30_000);
    answer();
    expect(isLive(TEXT)).toBe(state === "visible");
  }
  setPanel("inbox");
  answer();
  expect(sent()?.guilds).toEqual({});
});

test.each([
  [60_000, false],
  [500, true],
])("a cached history that was quiet for %i ms is stale: %s", (quietMs, stale) => {
  go(TEXT);
  answer(quietMs);
  expect(stretches[TEXT]?.stale).toBe(stale);
});

test("a page that was requested before a missed event is stale", () => {
  go(TEXT);
  const since = moment();
  answer(10);
  load(since);
  expect(stretches[TEXT]?.stale).toBe(true);
});

test("a mention stays readable offline, after a gap that the next page closes", () => {
  receive("MESSAGE_CREATE", message(M3));
  expect(stretches[TEXT]).toMatchObject({ ids: [M1, M3], gapAfter: M1, stale: true });
  load();
  expect([stretches[TEXT]?.ids, stretches[TEXT]?.gapAfter]).toEqual([[M1], undefined]);
});

test("a resume repeats a lost command, and a recovered session ends the focus", () => {
  const confirmed = sent()?.nonce ?? 0;
  go(TEXT);
  vi.advanceTimersByTime(2000);
  receive("RESUMED", { focus: confirmed });
  expect(sent()?.nonce).toBe(confirmed + 2);
  receive("RESUMED", {});
  expect([isLive(TEXT), stretches[TEXT]?.stale]).toEqual([true, true]);
});

test("a page that lost its last large guild while hidden reports its return", () => {
  setDormant(true);
  answer();
  receive("GUILD_DELETE", { id: GUILD });
  answer();
  setDormant(false);
  answer();
  expect(sent()).toMatchObject({ hidden: false });
});

test("a page without a large guild reports that it is hidden", () => {
  logIn();
  command.mockClear();
  vi.advanceTimersByTime(1000);
  expect(sent()).toBeUndefined();
  setDormant(true);
  expect(sent()).toMatchObject({ hidden: true, guilds: {} });
  setDormant(false);
});

test.each([true, false])("a page that has missed presences logs in anew unless they arrive: %s", (arrive) => {
  replaceSession.mockClear();
  setDormant(true);
  vi.advanceTimersByTime(1000);
  receive("FOCUS_UPDATE", { nonce: sent()?.nonce, quiet_ms: {}, presences_paused: true });
  setDormant(false);
  if (arrive) receive("PRESENCES_UPDATE", { presences: [], guild_ids: [] });
  answer();
  expect(replaceSession).toHaveBeenCalledTimes(arrive ? 0 : 1);
});

test("an open inbox lifts an outdated focus that a resume has restored", () => {
  const outdated = sent()?.nonce ?? 0;
  setPanel("inbox");
  answer();
  receive("RESUMED", { focus: outdated });
  answer();
  expect([sent()?.nonce, sent()?.guilds]).toEqual([outdated + 2, {}]);
});

test.each([
  [3, true],
  [25, false],
])("with an outdated head, %i unread messages reach the end: %s", async (length, atEnd) => {
  receive("CHANNEL_HEADS_UPDATE", { [TEXT]: M2 });
  const unread = Array.from({ length }, (_, i) => message(String(BigInt(M1) + BigInt(length - i))));
  vi.stubGlobal("fetch", () => Promise.resolve(Response.json([...unread, message(M1)])));
  await around(TEXT, M1);
  expect(stretches[TEXT]?.atEnd).toBe(atEnd);
});
