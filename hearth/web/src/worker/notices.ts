// Shows the notifications of pushes and pages, and acts on a click.
import { responderOf } from "../core/api/responder.ts";
import { makeNonce } from "../core/api/snowflake.ts";
import { storedPerson } from "../core/notifications/person.ts";
import { messageOf, pathOf, type Pushed } from "../core/notifications/pushed.ts";
import type { ClickEvent, Scope, Shown } from "./types.ts";
import { saveAnswer } from "../core/notifications/answer.ts";

const API = "/api/v10";
const RING_VIBRATION_MS = [600, 300, 600, 300, 600, 300, 600];

/** WebKit ends a subscription after three pushes that show nothing in time, so no step may hold one up for longer. */
const MAX_WAIT_MS = 2000;

/** All attempts of a request end within 30 seconds, because the browser may then stop the worker. */
const MAX_ATTEMPTS = 3;
const ATTEMPT_TIMEOUT_MS = 8000;
const RETRY_MS = 2000;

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
  const person = await unlessStuck(storedPerson());
  const here = scope.registration.scope;
  const pushed = read(text);
  const told: Partial<Pushed["notification"]> = pushed?.notification ?? {};
  const path = pathOf(told.navigate, here);
  const done = told.data?.kind === "read";
  const isRepeat = messageOf(path) !== null && lastShown === `${told.tag} ${path}`;
  lastShown = `${told.tag} ${path}`;
  const silent = done || isRepeat || told.silent === true;
  const at = told.timestamp ?? Date.now();
  const options: Shown = {
    body: told.body ?? (told.title ? "" : person?.words.news),
    tag: told.tag ?? "",
    icon: told.icon ? pathOf(told.icon, here) : "/icon-192.png",
    badge: "/badge-96.png",
    silent,
    // Without this, a notification that replaces another one makes no sound. It needs a tag.
    renotify: !silent && Boolean(told.tag),
    timestamp: at,
    data: { path, at },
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
  if (dm && action === "decline") return tell(scope, notification, `/channels/${dm}/call/stop-ringing`, {});
  if (dm && action === "answer") await saveAnswer(dm).catch(() => {});
  const about = messageOf(path);
  if (about && action === "read") return tell(scope, notification, `/channels/${about.channel}/messages/${about.message}/ack`, { token: null });
  if (about && reply?.trim()) {
    const message_reference = { message_id: about.message, fail_if_not_exists: false };
    const nonce = makeNonce(Date.now(), Math.random);
    return tell(scope, notification, `/channels/${about.channel}/messages`, { content: reply, message_reference, archive_consent: false, nonce, enforce_nonce: true, last_read_id: about.message });
  }
  await open(scope, path, action === "reply");
}

/** Send a request that is safe to repeat. If it fails, show the notification again, with the text that the person wrote. */
async function tell(scope: Scope, about: Notification, path: string, body: { content?: string; [field: string]: unknown }): Promise<void> {
  const person = await storedPerson();
  if (!person) return open(scope, String(about.data.path), false);
  const headers = { Authorization: person.token, "Content-Type": "application/json" };
  for (let attempt = 1; attempt <= MAX_ATTEMPTS; attempt += 1) {
    if (attempt > 1) await new Promise((done) => setTimeout(done, RETRY_MS));
    const signal = AbortSignal.timeout(ATTEMPT_TIMEOUT_MS);
    const answer = await fetch(API + path, { method: "POST", headers, body: JSON.stringify(body), redirect: "manual", signal }).catch(() => null);
    if (!answer) continue;
    const responder = await responderOf(answer);
    if (responder === "hearth" && answer.ok) return;
    if (responder !== "proxy" && answer.status < 500) break;
  }
  const failed = [person.words.failed, body.content].filter(Boolean).join("\n");
  // This is the only copy of a reply, so nothing replaces or closes it but its author.
  const hasReply = Boolean(body.content);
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
