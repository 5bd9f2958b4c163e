// Push notifications of this device: the service worker, the subscription, and the devices that the server knows.
import { unwrap } from "solid-js/store";
import { request } from "../../api/client.ts";
import { browserOf } from "../../core/shell/browser.ts";
import { isApplePhone } from "../../core/shell/ios.ts";
import { keepPerson, type Person } from "../../core/notifications/person.ts";
import { deviceNow } from "../../core/time/serverClock.ts";
import type { Id } from "../../core/api/types.ts";
import { notifications as text } from "../../i18n/notifications.ts";
import { reached, setReached, setWanted, wanted } from "../../store/notifications/alertPrefs.ts";
import { notePreferences, preferenceChanges, type Preferences, preferences } from "../../store/notifications/alerts.ts";
import { myId, session, token } from "../../store/users/session.ts";
import { fresh } from "../shell/fresh.ts";
import { inTurn } from "../shell/inTurn.ts";
import { applyChange, type Change, rebase } from "../shell/rebase.ts";
import { startWorker, worker } from "../shell/worker.ts";
import { ringing } from "../../i18n/ringing.ts";
import { messages } from "../../i18n/messages.ts";
import { isEncrypted, keyState } from "../../store/e2ee/keys.ts";
import { privateList } from "../../store/guilds/channels.ts";
import { nameIn } from "../../store/guilds/guilds.ts";

/** Why this device cannot show notifications. `home`: iPhones need the app on the Home Screen first. */
export type Obstacle = "insecure" | "home" | "browser" | "denied";

/** Maximum wait for the push service. Some browsers wait for it without an end. */
const MOST_WAIT_MS = 15_000;
/** Maximum wait for turning notifications off. */
const MOST_LEAVE_MS = 5000;

/** The pause before a device registers again: after a success, and after a failure. */
const RENEW_MS = 86_400_000;
const RETRY_MS = 60_000;

const sleep = (ms: number) => new Promise<void>((end) => setTimeout(end, ms));

interface Devices {
  vapid_key: string;
  devices: Device[];
}

export interface Device {
  id: Id;
  provider: string;
  name: string;
  created_at: string;
  last_sent_at: string | null;
  /** Why the last notification did not arrive. */
  fault: string | null;
  fault_name: string | null;
}

const getPreferences = () => request<Preferences>("GET", "/users/@me/notification-preferences");

/** Load the person's notification preferences. */
export async function loadPreferences(): Promise<void> {
  hearPreferences(await fresh(getPreferences, preferenceChanges));
}

const send = inTurn();

/** Changes without an answer yet, the oldest first. */
const pending: Partial<Preferences>[] = [];

/** Take over preferences that the gateway reports. Newer changes of this window stay. */
export function hearPreferences(heard: Preferences): void {
  notePreferences(structuredClone(Object.assign({}, heard, ...pending)));
}

/** Change preferences. They apply at once, and return to the old ones if the server refuses. */
export async function changePreferences(edit: Change<Preferences>): Promise<void> {
  const before = structuredClone(unwrap(preferences));
  const change = applyChange(edit, before);
  // The store takes ownership of what it gets, and later changes it in place.
  notePreferences(structuredClone({ ...before, ...change }));
  pending.push(change);
  try {
    const next = await send(async () => {
      const body = await rebase(edit, change, getPreferences);
      return request<Preferences>("PATCH", "/users/@me/notification-preferences", { body });
    });
    if (next) notePreferences(next);
  } catch (error) {
    const kept = Object.keys(change).map((name) => [name, before[name as keyof Preferences]]);
    notePreferences({ ...unwrap(preferences), ...Object.fromEntries(kept) });
    throw error;
  } finally {
    pending.splice(pending.indexOf(change), 1);
  }
}

export const listDevices = (): Promise<Devices> => request<Devices>("GET", "/users/@me/devices");

interface Tested {
  result: string;
  reason: string;
  reason_name: string | null;
}

/** Send a test notification to all devices. Return the results of those that did not get it. */
export async function testDevices(): Promise<Tested[]> {
  const results = await request<Tested[]>("POST", "/users/@me/devices/test", { body: {} });
  return results.filter((one) => one.result !== "sent");
}

export interface Decision {
  message_id: Id;
  channel_id: Id;
  guild_id: Id | null;
  at: string;
  result: "sent" | "waiting" | "digest" | "never" | "failed";
  way: string | null;
  rule: string;
  until?: string;
  /** A sentence about a failure, and its name. */
  detail?: string;
  detail_name?: string;
}

/** Return why the person was or was not notified of the last messages, newest first. */
export const listDecisions = (): Promise<Decision[]> => request<Decision[]>("GET", "/users/@me/notification-decisions");

/** Return what keeps this device from showing notifications, or null. */
export function obstacle(): Obstacle | null {
  if (!isSecureContext) return "insecure";
  if (!("Notification" in window)) return isApplePhone(navigator.userAgent, navigator.maxTouchPoints) ? "home" : "browser";
  return Notification.permission === "denied" ? "denied" : null;
}

/** Ask for permission, and register this device. Call this in the handler of a click only. Throws the reason for a refusal. */
export async function turnOn(): Promise<void> {
  // Without a recent tap, WebKit answers "denied" even if it has the permission.
  if (Notification.permission !== "granted" && (await Notification.requestPermission()) !== "granted") throw new Error(text.here.refused);
  setWanted(true);
  await renew();
}

/** The address that this page has registered, and when it last tried. */
let endpoint: string | undefined;
let renewedAt = 0;

/** Register again if the subscription is gone, or never worked. iOS revokes one without an event, and an app stays open for weeks. */
export async function checkSubscription(): Promise<void> {
  if (!wanted()) return;
  const subscription = await (await worker())?.pushManager?.getSubscription().catch(() => null);
  const isLost = reached() && subscription?.endpoint !== endpoint;
  if (isLost || Math.abs(deviceNow() - renewedAt) > (reached() ? RENEW_MS : RETRY_MS)) await renew();
}

/** Tell the server the present address of this device. Push services change addresses without a word. */
export async function renew(): Promise<void> {
  const current = token();
  if (!current || !wanted() || obstacle() || Notification.permission !== "granted") return void setReached(null);
  renewedAt = deviceNow();
  // Notifications of an open page work without a push service.
  const done = register(current).then(() => setReached(true), () => setReached(false));
  await Promise.race([done, sleep(MOST_WAIT_MS).then(() => reached() ?? setReached(false))]);
}

async function register(current: string): Promise<void> {
  const running = await startWorker();
  // Somebody may have logged out while the browser started the worker.
  if (token() !== current) return;
  await sharePerson();
  await subscribe(running);
}

function describeEncryption(): Person["e2ee"] {
  const keys = keyState();
  const listed = privateList().filter(({ id }) => isEncrypted(id));
  if (!keys.dmKey && !listed.length) return undefined;
  const members = [myId(), ...listed.flatMap((channel) => channel.recipient_ids ?? [])];
  return {
    user: myId(),
    keys,
    channels: [...listed.map(({ id }) => id), ...Object.keys(keys.contacts.conversations)],
    names: Object.fromEntries(members.map((id) => [id, nameIn(undefined, id)])),
    brief: { voice: messages.brief.voice, files: messages.brief.files },
  };
}

/** Give the service worker what it needs for notifications. Run this in an effect to keep that current. */
export async function sharePerson(): Promise<void> {
  const current = token();
  // Until the user is known, their encrypted conversations would count as plain.
  if (!current || !wanted() || !session.me) return;
  const words = { ...text.worker, answer: ringing.answer, decline: ringing.decline };
  await keepPerson({ token: current, words, e2ee: describeEncryption() }).catch(() => {});
}

/** Subscribe to pushes with the server's key, and register the address. */
async function subscribe(running: ServiceWorkerRegistration): Promise<void> {
  const { vapid_key: key } = await listDevices();
  let subscription = await running.pushManager.getSubscription();
  if (subscription && keyOf(subscription) !== key) {
    await subscription.unsubscribe();
    subscription = null;
  }
  subscription ??= await running.pushManager.subscribe({ userVisibleOnly: true, applicationServerKey: key });
  const { keys } = subscription.toJSON();
  const name = text.devices.device(browserOf(navigator.userAgent));
  await request("POST", "/users/@me/devices", { body: { provider: "web_push", token: subscription.endpoint, keys, name } });
  endpoint = subscription.endpoint;
}

/** Return the server key of a subscription in base64url. */
function keyOf(subscription: PushSubscription): string {
  const bytes = new Uint8Array(subscription.options.applicationServerKey ?? new ArrayBuffer());
  return btoa(String.fromCharCode(...bytes)).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}

/** Stop notifications on this device. */
export async function turnOff(): Promise<void> {
  setWanted(false);
  setReached(null);
  await Promise.race([unsubscribe(), sleep(MOST_LEAVE_MS)]);
}

/** End the subscription, and close what the device still shows. */
export async function unsubscribe(): Promise<void> {
  const running = await worker();
  await keepPerson(null).catch(() => {});
  for (const one of (await running?.getNotifications()) ?? []) one.close();
  const subscription = await running?.pushManager?.getSubscription().catch(() => null);
  if (!subscription) return;
  const body = { provider: "web_push", token: subscription.endpoint };
  // If the server does not hear this, the push service tells it at the next notification.
  if (token()) await request("DELETE", "/users/@me/devices", { body }).catch(() => {});
  await subscription.unsubscribe().catch(() => {});
}
