// @vitest-environment happy-dom
// Notifications of an open page, the offer to turn them on, and the server's identity.
import { createRoot } from "solid-js";
import { afterEach, expect, test, vi } from "vitest";
import { type Decision, listDecisions, renew } from "../src/actions/notifications/push.ts";
import { saveAnswer } from "../src/core/notifications/answer.ts";
import type { Pushed } from "../src/core/notifications/pushed.ts";
import { readIdentity } from "../src/i18n/identity.ts";
import { suggestUsername } from "../src/core/users/account.ts";
import { startAlerts } from "../src/parts/notifications/alerts.ts";
import { answerCall } from "../src/parts/voice/showCall.ts";
import { apply } from "../src/store/index.ts";
import { setWanted } from "../src/store/notifications/alertPrefs.ts";
import { notePreferences, preferences } from "../src/store/notifications/alerts.ts";
import { isOfferDue, snoozeOffer } from "../src/store/notifications/offer.ts";
import { updateIdentity } from "../src/store/shell/identity.ts";
import { connectionIs, myId, tokenIs } from "../src/store/users/session.ts";
import { attention } from "../src/parts/messages/timeline/attention.ts";
import { setCatchingUp } from "../src/store/notifications/catchUp.ts";
import { coverPage } from "../src/ui/cover.ts";
import { navigate } from "../src/ui/router.ts";
import { logIn, message } from "./support/session.ts";

const tray = vi.hoisted(() => new Map<string | undefined, string>());
vi.mock("../src/actions/notifications/push.ts");
vi.mock("../src/actions/users/strangers.ts", () => ({}));
vi.mock("../src/actions/voice/sounds.ts");
vi.mock("../src/parts/voice/showCall.ts");
vi.mock("../src/parts/notifications/leader.ts", () => ({ isLeader: () => true, joinWindows: () => {} }));
vi.mock("../src/actions/shell/worker.ts", () => ({
  worker: () =>
    Promise.resolve({
      active: { postMessage: ({ notification }: Pushed) => tray.set(notification.tag, notification.title) },
      getNotifications: (only?: { tag: string }) => (only ? [{ close: () => tray.delete(only.tag) }] : []),
    }),
}));

afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
});

const CALL = { channel_id: "77", message_id: "78", ringing: [] };

async function trayAfter(name: string, data: object): Promise<string[]> {
  apply(name, { ...CALL, ...data });
  await new Promise((resolve) => setTimeout(resolve));
  return [...tray.values()];
}

function ring(): Promise<string[]> {
  vi.stubGlobal("Notification", { permission: "granted" });
  logIn();
  connectionIs("ready");
  notePreferences({ ...preferences });
  setWanted(true);
  apply("CHANNEL_CREATE", { id: "77", type: 1, recipients: [{ id: "79", username: "eve" }] });
  startAlerts();
  return trayAfter("CALL_UPDATE", { ringing: [myId()] });
}

test("the offer returns after each pause, until the user decides", () => {
  vi.useFakeTimers();
  expect([isOfferDue("default"), isOfferDue("granted"), isOfferDue("denied")]).toEqual([true, true, false]);
  for (const days of [3, 7, 30, 90]) {
    snoozeOffer();
    vi.advanceTimersByTime(days * 86_400_000 - 1000);
    expect(isOfferDue("default")).toBe(false);
    vi.advanceTimersByTime(2000);
    expect(isOfferDue("default")).toBe(true);
  }
  setWanted(false);
  expect(isOfferDue("granted")).toBe(false);
});

test.each(["hang-up", "timeout", "declined"])("a call's notification after: %s", async (ending) => {
  expect(await ring()).toEqual(["eve is calling"]);
  if (ending !== "hang-up") await trayAfter("CALL_UPDATE", { missed: ending === "timeout" ? [myId()] : undefined });
  expect(await trayAfter("CALL_DELETE", {})).toEqual(ending === "declined" ? [] : ["Missed call from eve"]);
  expect(await trayAfter("MESSAGE_ACK", {})).toEqual([]);
  expect(answerCall).not.toHaveBeenCalled();
});

test.each([
  ["sent", []],
  ["never", ["bob", "Missed call from eve"]],
])("a page that thaws shows only what wasn't pushed: %s", async (result, expected) => {
  await ring();
  tray.clear();
  vi.useFakeTimers();
  const loaded = vi.mocked(listDecisions).mockClear();
  loaded.mockResolvedValue([{ channel_id: "77", message_id: "81", result } as Decision]);
  const late = { channel_id: "77", guild_id: undefined, timestamp: new Date(Date.now() - 9000).toISOString() };
  apply("MESSAGE_CREATE", message("80", { ...late, type: 3 }));
  apply("MESSAGE_CREATE", message("81", late));
  apply("CALL_DELETE", CALL);
  await vi.advanceTimersByTimeAsync(2000);
  expect([...tray.values()]).toEqual(expected);
  expect(loaded).toHaveBeenCalledOnce();
  apply("MESSAGE_CREATE", message("82", { channel_id: "77", type: 3 }));
});

test("a conversation under a page or a layer isn't being read", () => {
  vi.spyOn(document, "hasFocus").mockReturnValue(true);
  navigate("/channels/@me");
  const isLooking = createRoot(attention);
  setCatchingUp(true);
  expect(isLooking()).toBe(false);
  setCatchingUp(false);
  const uncover = createRoot((dispose) => {
    coverPage();
    return dispose;
  });
  expect(isLooking()).toBe(false);
  uncover();
  expect(isLooking()).toBe(true);
});

test("a page that the Answer button opens joins the call", async () => {
  let saved: Response | undefined;
  const cache = { put: (_: string, response: Response) => (saved = response) };
  vi.stubGlobal("caches", { open: () => cache, match: () => saved, delete: () => true });
  await saveAnswer("77");
  await ring();
  await vi.waitFor(() => expect(answerCall).toHaveBeenCalledOnce(), 30_000);
});

test("a new token subscribes to push notifications again", () => {
  startAlerts();
  vi.mocked(renew).mockClear();
  tokenIs("replaced");
  expect(renew).toHaveBeenCalled();
});

test("a cached page has the last known identity", () => {
  document.head.innerHTML = `<meta name="identity" content='{"name":"Old"}'>`;
  updateIdentity({ ...readIdentity(), name: "New" });
  expect(readIdentity().name).toBe("Old");
  document.documentElement.dataset.cached = "";
  expect(readIdentity().name).toBe("New");
});

test("a person's name suggests a username", () => {
  const names = ["Ann Lee", "Zoë O'Neil-Weiß", "Ann", "ann", "李明", "a!"];
  expect(names.map(suggestUsername)).toEqual(["ann.lee", "zoe.oneil.weiss", "ann", null, null, null]);
});
