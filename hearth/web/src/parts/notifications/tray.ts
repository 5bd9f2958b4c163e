// Shows, replaces and closes the notifications of an open page.
import { worker } from "../../actions/shell/worker.ts";
import type { Pushed } from "../../core/notifications/pushed.ts";
import { wanted } from "../../store/notifications/alertPrefs.ts";
import { isAppleApp } from "../../ui/install.ts";
import { navigate } from "../../ui/router.ts";
import { isLeader } from "./leader.ts";

export type TaggedNotification = Pushed["notification"] & { tag: string };

/** A series of deletions shares one replacement, which then can't overtake the closing after the last. */
const REPLACE_DELAY_MS = 300;

/** Notifications of this window, for browsers in which the service worker does not run. */
const plain = new Map<string, Notification>();
/** The replacement that is planned for each tag. */
const planned = new Map<string, TaggedNotification>();

/** Show a notification if this device wants them. */
export async function show(notification: Pushed["notification"]): Promise<void> {
  const { title, navigate: to, ...options } = notification;
  const tag = options.tag ?? "";
  planned.delete(tag);
  if (!wanted() || !("Notification" in window) || Notification.permission !== "granted") return;
  const running = (await worker())?.active;
  if (running) return running.postMessage({ web_push: 8030, notification } satisfies Pushed);
  try {
    const made = new Notification(title, options);
    made.onclick = () => {
      window.focus();
      navigate(to, { isLink: true });
      void close(tag);
    };
    made.onclose = () => plain.get(tag) === made && plain.delete(tag);
    plain.set(tag, made);
  } catch {
    // Android shows notifications through the service worker only.
  }
}

/** Change a notification without a sound. One that the user has dismissed doesn't come back. */
export async function replace(notification: TaggedNotification): Promise<void> {
  const { tag } = notification;
  planned.set(tag, notification);
  await new Promise((done) => setTimeout(done, REPLACE_DELAY_MS));
  const ofWorker = isLeader() ? await (await worker())?.getNotifications({ tag }) : undefined;
  if (planned.get(tag) !== notification) return;
  planned.delete(tag);
  if (!plain.has(tag) && !ofWorker?.length) return;
  // On iOS, a tag replaces nothing.
  if (isAppleApp()) await close(tag);
  await show({ ...notification, silent: true });
}

/** Close a notification that is no longer news. */
export async function close(tag: string): Promise<void> {
  planned.delete(tag);
  plain.get(tag)?.close();
  plain.delete(tag);
  for (const one of (await (await worker())?.getNotifications({ tag })) ?? []) one.close();
}
