// @vitest-environment happy-dom
// When an open page announces a message, and how the notification then follows the unread messages.
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { playAlert } from "../src/actions/voice/sounds.ts";
import { startAlerts } from "../src/parts/notifications/alerts.ts";
import { setWanted } from "../src/store/notifications/alertPrefs.ts";
import { notePreferences, type Preferences, preferences } from "../src/store/notifications/alerts.ts";
import { connectionIs } from "../src/store/users/session.ts";
import { ann, bob, cat, channel, GUILD, logIn, M1, M2, M3, message, ready, receive, TEXT, VOICE } from "./support/session.ts";

vi.mock("../src/actions/voice/sounds.ts");
vi.mock("../src/actions/voice/autoplay.ts", () => ({ canPlayEffects: () => true }));
vi.mock("../src/actions/shell/worker.ts");
vi.mock("../src/parts/notifications/leader.ts", () => ({ isLeader: () => true, joinWindows: () => {} }));

const HOUR_MS = 3_600_000;
const ALWAYS_QUIET = [{ days: [0, 1, 2, 3, 4, 5, 6], start: "00:00", end: "00:00" }];
const DEFAULTS = { ...preferences, quiet_hours: [], keywords: [], automatic_time_zone: false };

const tray = new Map<string, FakeNotification>();

class FakeNotification {
  static permission = "granted";
  onclose?: () => void;
  options: NotificationOptions;
  constructor(_title: string, options: NotificationOptions) {
    this.options = options;
    tray.set(options.tag ?? "", this);
  }
  close(): void {
    tray.delete(this.options.tag ?? "");
    this.onclose?.();
  }
}

async function shownAfter(ms = 1000): Promise<unknown[]> {
  await vi.advanceTimersByTimeAsync(ms);
  return [...tray.values()].map(({ options }) => options.body);
}

const choose = (change: Partial<Preferences>) =>
  notePreferences(structuredClone({ ...DEFAULTS, allowed_user_ids: [], ...change }));
const post = (id: string, content: string, more = {}) =>
  receive("MESSAGE_CREATE", message(id, { content, timestamp: new Date().toISOString(), ...more }));
const mention = (id: string, content: string, more = {}) => post(id, content, { mentions: [ann], ...more });

beforeEach(() => {
  vi.useFakeTimers();
  vi.stubGlobal("Notification", FakeNotification);
  vi.stubGlobal("fetch", () => Promise.reject(new TypeError("offline")));
  logIn();
  setWanted(true);
  choose({});
  startAlerts();
  vi.mocked(playAlert).mockClear();
});

afterEach(() => connectionIs("waiting"));

test("an edit changes the text without a sound", async () => {
  mention(M1, "at 7");
  expect(await shownAfter(HOUR_MS)).toEqual(["bob: at 7"]);
  receive("MESSAGE_UPDATE", message(M1, { content: "at 9", mentions: [ann] }));
  expect(await shownAfter()).toEqual(["bob: at 9"]);
  expect(playAlert).toHaveBeenCalledOnce();
});

test("an edit doesn't bring back a notification that was dismissed", async () => {
  mention(M1, "at 7");
  await shownAfter();
  for (const notification of tray.values()) notification.close();
  receive("MESSAGE_UPDATE", message(M1, { content: "at 9", mentions: [ann] }));
  expect(await shownAfter()).toEqual([]);
});

test("a voice channel's notification closes with the permission to connect", async () => {
  const allow = (bits: number) =>
    receive(
      "CHANNEL_UPDATE",
      channel(VOICE, { type: 2, permission_overwrites: [{ id: GUILD, type: 0, allow: String(bits), deny: "0" }] }),
    );
  allow(1 << 20);
  mention(M1, "join us", { channel_id: VOICE });
  expect(await shownAfter()).toEqual(["bob: join us"]);
  allow(0);
  expect(await shownAfter()).toEqual([]);
});

test.each([
  ["MESSAGE_DELETE", { channel_id: TEXT, id: M2 }, ["bob: call me"]],
  ["MESSAGE_DELETE", { channel_id: TEXT, id: M1 }, ["cat: tpyo"]],
  ["MESSAGE_DELETE_BULK", { channel_id: TEXT, ids: [M1, M2] }, []],
  ["MESSAGE_ACK", { channel_id: TEXT, message_id: M1 }, ["cat: tpyo"]],
  ["RELATIONSHIP_ADD", { id: cat.id, type: 2, user: cat }, ["bob: call me"]],
  ["USER_GUILD_SETTINGS_UPDATE", { guild_id: GUILD, muted: true, channel_overrides: [] }, []],
  ["CHANNEL_DELETE", channel(TEXT), []],
  ["GUILD_DELETE", { id: GUILD }, []],
  ["READY", ready({ read_state: [{ id: TEXT, last_message_id: M2 }] }), []],
])("the notification follows %s (%#)", async (event, payload, expected) => {
  mention(M1, "call me");
  mention(M2, "tpyo", { author: cat });
  expect(await shownAfter()).toEqual(["cat: tpyo and 1 more"]);
  receive(event, payload);
  expect(await shownAfter()).toEqual(expected);
});

test.each([{}, { mention_everyone: true }])("a message that doesn't name the user waits for the delay: %o", async (more) => {
  choose({ delay_s: 3600 });
  post(M1, "chatter", more);
  expect(await shownAfter(HOUR_MS - 1000)).toEqual([]);
  expect(playAlert).not.toHaveBeenCalled();
  expect(await shownAfter(1000)).toEqual(["bob: chatter"]);
});

test("a mention takes the waiting messages along", async () => {
  post(M1, "chatter");
  mention(M2, "a question");
  expect(await shownAfter()).toEqual(["bob: a question and 1 more"]);
});

test.each([
  ["read", () => receive("MESSAGE_ACK", { channel_id: TEXT, message_id: M1 })],
  ["deleted", () => receive("MESSAGE_DELETE", { channel_id: TEXT, id: M1 })],
  ["overtaken by quiet hours", () => choose({ quiet_hours: ALWAYS_QUIET })],
])("a message that is %s during the delay never notifies", async (_, act) => {
  post(M1, "chatter");
  act();
  expect(await shownAfter(HOUR_MS)).toEqual([]);
  expect(playAlert).not.toHaveBeenCalled();
});

test("a busy channel is due with its first message", async () => {
  for (let index = 0n; index < 120n; index += 1n) {
    post(String(BigInt(M3) + index), "chatter");
    await vi.advanceTimersByTimeAsync(499);
  }
  expect(await shownAfter(200)).toEqual(["bob: chatter and 119 more"]);
});

test.each([
  [{ quiet_hours: ALWAYS_QUIET }, []],
  [{ quiet_hours: ALWAYS_QUIET, allowed_user_ids: [bob.id] }, ["bob: a secret"]],
  [{ show_text: false }, [""]],
])("a message waits for preferences that failed to load: %#", async (saved, expected) => {
  // The preferences on the page are those of the user who was logged in before.
  receive("READY", ready({ user: cat }));
  choose({});
  receive("READY", ready({ session_id: JSON.stringify(saved) }));
  connectionIs("ready");
  mention(M1, "a secret");
  expect(await shownAfter()).toEqual([]);
  vi.stubGlobal("fetch", (url: string) =>
    Promise.resolve(Response.json(url.endsWith("-preferences") ? { ...DEFAULTS, ...saved } : [])),
  );
  expect(await shownAfter(30_000)).toEqual(expected);
});
