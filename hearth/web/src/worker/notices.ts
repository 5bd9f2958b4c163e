// Shows the notifications of pushes and pages, and acts on a click.
import { makeNonce } from "../core/api/snowflake.ts";
import type { Channel } from "../core/api/types.ts";
import type { Call } from "../core/e2ee/types.ts";
import { type Person, storedPerson } from "../core/notifications/person.ts";
import { messageOf, pathOf, type Pushed } from "../core/notifications/pushed.ts";
import { createRequester } from "./api.ts";
import type { ClickEvent, Scope, Shown } from "./types.ts";
import { saveAnswer } from "../core/notifications/answer.ts";

const RING_VIBRATION_MS = [600, 300, 600, 300, 600, 300, 600];

/** WebKit ends a subscription after three pushes that show nothing in time, so no step may hold one up for longer. */
const MAX_WAIT_MS = 2000;

/** Return the result of some work, or null if it fails or hangs. */
export function unlessStuck<T>(work: Promise<T>): Promise<T | null> {
  return Promise.race([work.catch(() => null), new Promise<null>((done) => setTimeout(done, MAX_WAIT_MS, null))]);
}

/** The last message that was shown. An idle page and a push can both tell of it. */
let lastShown = "";

/**
 * Show the notification of a push.
 *
 * A push that only says that everything was read is shown without a sound, and closed at once. Browsers count it as a
 * silent push all the same, so the server sends few of them, and names the other read tags in the next push.
 */
export async function show(scope: Scope, text: string | undefined): Promise<void> {
  const here = scope.registration.scope;
  const pushed = read(text);
  const told: Partial<Pushed["notification"]> = pushed?.notification ?? {};
  const path = pathOf(told.navigate, here);
  // Both steps share one wait.
  const loading = storedPerson();
  const [person, opened] = await Promise.all([unlessStuck(loading), unlessStuck(openBody(scope, loading, told, path))]);
  const done = told.data?.kind === "read";
  const isRepeat = messageOf(path) !== null && lastShown === `${told.tag} ${path}`;
  lastShown = `${told.tag} ${path}`;
  const silent = done || isRepeat || told.silent === true;
  const at = told.timestamp ?? Date.now();
  const options: Shown = {
    body: opened ?? told.body ?? (told.title ? "" : person?.words.news),
    tag: told.tag ?? "",
    icon: told.icon ? pathOf(told.icon, here) : "/icon-192.png",
    badge: "/badge-96.png",
    silent,
    // Without this, a notification that replaces another one makes no sound. It needs a tag.
    renotify: !silent && Boolean(told.tag),
    timestamp: at,
    data: { path, at, encrypted: told.data?.encrypted },
  };
  if (told.data?.kind === "call") {
    options.requireInteraction = true;
    // Browsers reject a silent notification that vibrates.
    if (!silent) options.vibrate = RING_VIBRATION_MS;
    const { answer, decline } = person?.words ?? {};
    if (answer && decline) options.actions = [{ action: "answer", title: answer }, { action: "decline", title: decline }];
  } else if (person && messageOf(path) && !done && told.data?.kind !== "missed_call") {
    const { reply, write, read: seen } = person.words;
    const typed = "reply" in ((globalThis as { NotificationEvent?: { prototype: object } }).NotificationEvent?.prototype ?? {});
    options.actions = [
      typed ? { action: "reply", title: reply, type: "text", placeholder: write } : { action: "reply", title: reply },
      { action: "read", title: seen },
    ];
  }
  await scope.registration.showNotification(told.title || (person?.words.app ?? new URL(here).host), options);
  if (done) await close(scope, options.tag as string);
  // On iOS, a tag replaces nothing. Workers can't tell an iPad from a Mac.
  if (told.tag && /iPhone|iPad|Macintosh/.test(navigator.userAgent)) await close(scope, told.tag, at - 1);
  for (const [tag, readAt] of Object.entries(told.data?.dismiss ?? {})) await close(scope, tag, readAt);
  await badge(pushed?.app_badge);
}

/** Return a push's body with the text of its encrypted message, or null if that must not or can't be shown. */
async function openBody(scope: Scope, loading: Promise<Person | null>, told: Partial<Pushed["notification"]>, path: string): Promise<string | null> {
  const { body = "", data: { placeholder } = {} } = told;
  const about = messageOf(path);
  const person = await loading;
  if (!placeholder || !body.includes(placeholder) || !about || !person?.e2ee) return null;
  const text = await scope.e2ee?.readText(person.e2ee, createRequester(person.token), about.channel, about.message);
  // In a group, the sender's name comes first, and it could contain the same words.
  const at = body.lastIndexOf(placeholder);
  return text ? body.slice(0, at) + text + body.slice(at + placeholder.length) : null;
}

/** Return the body of a push, or null if it has another form. */
function read(text: string | undefined): Pushed | null {
  try {
    const pushed = JSON.parse(text ?? "") as Pushed | null;
    return typeof pushed?.notification === "object" ? pushed : null;
  } catch {
    return null;
  }
}

/** Close the notifications with a tag, except those of messages after the time `until`. */
async function close(scope: Scope, tag: string, until = Infinity): Promise<void> {
  for (const one of await scope.registration.getNotifications({ tag })) {
    if (((one.data as { at?: number } | null)?.at ?? 0) <= until) one.close();
  }
}

/** Set the badge of the installed app, where there is one. */
async function badge(count: number | undefined): Promise<void> {
  if (count === undefined || !("setAppBadge" in navigator)) return;
  await (count > 0 ? navigator.setAppBadge(count) : navigator.clearAppBadge()).catch(() => {});
}

/** Open the page of a notification, or do what its button says. */
export async function clicked(scope: Scope, event: ClickEvent): Promise<void> {
  const { notification, action, reply } = event;
  const data = notification.data as { path?: string; hasReply?: boolean } | null;
  if (!data?.hasReply) notification.close();
  const path = String(data?.path ?? "/");
  const dm = /^\/channels\/@me\/(\d+)/.exec(path)?.[1];
  if (dm && action === "decline") return tell(scope, notification, (call) => call("POST", `/channels/${dm}/call/stop-ringing`, {}));
  if (dm && action === "answer") await saveAnswer(dm).catch(() => {});
  const about = messageOf(path);
  if (about && action === "read") return tell(scope, notification, (call) => call("POST", `/channels/${about.channel}/messages/${about.message}/ack`, { token: null }));
  if (about && reply?.trim()) return tell(scope, notification, (call, person) => postReply(scope, person, call, notification, reply), reply);
  await open(scope, path, action === "reply");
}

/** Post a reply. It goes out as plain text only if neither this device nor the server knows of an encryption. */
async function postReply(scope: Scope, person: Person, call: Call, about: Notification, content: string): Promise<unknown> {
  const { path, encrypted } = about.data as { path: string; encrypted?: boolean };
  const { channel, message } = messageOf(path) as { channel: string; message: string };
  const message_reference = { message_id: message, fail_if_not_exists: false };
  const nonce = makeNonce(Date.now(), Math.random);
  const body = { content, message_reference, archive_consent: false, nonce, enforce_nonce: true, last_read_id: message };
  let isEncrypted = encrypted || person.e2ee?.channels.includes(channel);
  // Somebody may have encrypted the conversation since a page was last open.
  if (!isEncrypted && path.startsWith("/channels/@me/")) isEncrypted = Boolean((await call<Channel>("GET", `/channels/${channel}`)).roster);
  if (!isEncrypted) return call("POST", `/channels/${channel}/messages`, body);
  if (!scope.e2ee || !person.e2ee) throw new Error("this device has no DM key");
  return scope.e2ee.reply(person.e2ee, call, channel, body);
}

/** Do what a button says. If that fails, show the notification again, with the text that the person wrote. */
async function tell(scope: Scope, about: Notification, work: (call: Call, person: Person) => Promise<unknown>, written?: string): Promise<void> {
  const person = await storedPerson();
  if (!person && !written) return open(scope, String(about.data.path), false);
  const isDone = person && (await work(createRequester(person.token), person).then(() => true, () => false));
  if (isDone) return;
  const failed = [person?.words.failed, written].filter(Boolean).join("\n");
  // This is the only copy of a reply, so nothing replaces or closes it but its author.
  const hasReply = Boolean(written);
  const tag = hasReply ? "" : about.tag;
  await scope.registration.showNotification(about.title, { body: failed, tag, icon: about.icon, data: { ...about.data, hasReply } });
}

/** Show a path in a window that is open, or in a new one. */
async function open(scope: Scope, path: string, reply: boolean): Promise<void> {
  const pages = await scope.clients.matchAll({ type: "window", includeUncontrolled: true });
  const page = pages.find((one) => one.focused) ?? pages[0];
  if (!page) return void (await scope.clients.openWindow(path));
  page.postMessage({ open: path, reply });
  await page.focus().catch(() => {});
}
