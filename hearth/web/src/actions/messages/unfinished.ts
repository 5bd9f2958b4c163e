// Stores changes to messages and favorites until the server confirms them, and sends them again after an outage or a closed page.
import { createSignal } from "solid-js";
import { abandonChange } from "../../api/abandoned.ts";
import { type Options, request } from "../../api/client.ts";
import { newKey } from "../../api/idempotency.ts";
import { reasonOf, Refusal } from "../../core/api/refusal.ts";
import { CHANGE_ABANDONED } from "../../core/api/schema.ts";
import { nonceMs } from "../../core/api/snowflake.ts";
import type { Emoji, Id, Message } from "../../core/api/types.ts";
import { serverNow } from "../../core/time/serverClock.ts";
import { messages as words } from "../../i18n/messages.ts";
import { reactions as reactionWords } from "../../i18n/reactions.ts";
import { reactAtOnce } from "../../store/messages/messages.ts";
import { returnToDraft } from "../../store/messages/outbox.ts";
import { recordReaction } from "../../store/messages/reactions/frequent.ts";
import { keep, read, readAll } from "../../store/shell/kept.ts";
import { myId } from "../../store/users/session.ts";

/** After these, the same request can succeed later or with a new session. */
const RETRIED_STATUSES = [401, 429];
/** Long enough for a reload. Later, a vote, pin or reaction could undo a choice made on another device. */
const MAX_CHOICE_AGE_MS = 60_000;
/** Limits the wait for another tab's undo, because that tab's clock may have been wrong. */
const MAX_UNDO_WAIT_MS = 6000;
/** The path of an edit or a deletion. */
const MESSAGE_PATH = /^\/channels\/(\d+)\/messages\/\d+$/;

interface Reaction {
  /** The message's ID. */
  id: Id;
  channel_id: Id;
  emoji: Emoji;
  on: boolean;
  at: number;
}

interface Change {
  id: string;
  method: "PUT" | "PATCH" | "DELETE";
  body?: { content?: string; archive_consent?: boolean; page_version_id?: Id; answer_ids?: unknown[] };
  /** For an edit, when the message was edited before. */
  editedAt?: string | null;
  /** Set for a reaction that was made offline. The page shows it, and sends it however old it is. */
  queued?: Reaction;
  /** For a deletion whose request hasn't started, the time until which it can be undone. */
  dueAt?: number;
}

/** The changes of this page, whose callers report their failure. */
const running = new Set<string>();

/** The stored changes that are on their way again, by name. A newer change must not overtake them. */
const replays = new Map<string, Promise<unknown>>();

/** Aborts the requests of a message's edit, by name. */
const withdrawals = new Map<string, AbortController>();

/** The number of this page's edits that got no response and wait for the connection. */
const [failedEdits, setFailedEdits] = createSignal(0);

const [trackQueue, queueChanged] = createSignal(undefined, { equals: false });

let sending: Promise<void> | undefined;

const prefix = () => `unfinished.${myId()}.`;

/** Return whether a change is still the newest one of its path. */
const isCurrent = (name: string, id: string) => read<Change | null>(name, null)?.id === id;

/** Make the server reject a change whose request may still arrive, although nobody waits for it. */
function abandonLeftover({ id, queued, dueAt }: Change): void {
  if (!queued && !dueAt && !running.has(id)) abandonChange(id);
}

function withdrawalSignal(name: string, method: Change["method"]): AbortSignal | undefined {
  if (method !== "PATCH") return undefined;
  const controller = withdrawals.get(name) ?? new AbortController();
  withdrawals.set(name, controller);
  return controller.signal;
}

export const emojiPath = (emoji: Emoji) => encodeURIComponent(emoji.id ? `${emoji.name}:${emoji.id}` : (emoji.name ?? ""));

const reactionPath = ({ id, channel_id, emoji }: Reaction) =>
  `/channels/${channel_id}/messages/${id}/reactions/${emojiPath(emoji)}/@me`;

/** Store a reaction, unless a later one is waiting. Return false if the storage is full or blocked. */
function storeReaction(reaction: Reaction): boolean {
  const name = prefix() + reactionPath(reaction);
  const earlier = read<Change | null>(name, null);
  if (earlier?.queued && earlier.queued.at > reaction.at) return true;
  if (earlier) abandonLeftover(earlier);
  return keep(name, { id: newKey(), method: reaction.on ? "PUT" : "DELETE", queued: reaction } satisfies Change);
}

/** Return the stored changes with their paths. Queued reactions come last, the oldest first. */
function storedChanges(): [string, Change][] {
  // Up to version 0.1.0, reactions had a queue of their own.
  const former = `queuedReactions.${myId()}.`;
  for (const [key, reaction] of Object.entries(readAll<Reaction>(former))) {
    if (storeReaction(reaction)) keep(former + key, null);
  }
  return Object.entries(readAll<Change>(prefix())).toSorted(([, a], [, b]) => (a.queued?.at ?? 0) - (b.queued?.at ?? 0));
}

/** Keep a reaction until the connection returns. Return false if the storage is full or blocked. */
export function queueReaction(reaction: Reaction): boolean {
  const isStored = storeReaction(reaction);
  queueChanged();
  return isStored;
}

/** Return the reactions that wait for the connection, the oldest first. */
export function queuedReactions(): Reaction[] {
  trackQueue();
  return storedChanges().flatMap(([, { queued }]) => queued ?? []);
}

/** Return whether a change of the same message and emoji is waiting. */
export const isQueued = (reaction: Reaction): boolean =>
  queuedReactions().some((other) => reactionPath(other) === reactionPath(reaction));

/** Return whether an edit or a reaction waits for the connection. */
export const hasWaitingChanges = (): boolean => failedEdits() > 0 || queuedReactions().length > 0;

/** Return whether any tab has an edit that the server hasn't confirmed. */
export const hasStoredEdits = (): boolean => Object.values(readAll<Change>(prefix())).some(({ method }) => method === "PATCH");

/** Return whether a request that failed with this error should be sent again later. */
function isTemporary(error: unknown): boolean {
  return error instanceof Refusal && (error.passing || RETRIED_STATUSES.includes(error.status));
}

/**
 * Send a change, and keep it in the browser's storage meanwhile. An edit stays there if it gets no response.
 *
 * Return undefined if the change is withdrawn, or another tab takes it over.
 */
export async function requestDurably<T>(
  method: Change["method"],
  path: string,
  { keepalive, ...details }: Pick<Change, "body" | "editedAt"> & Pick<Options, "keepalive"> = {},
): Promise<T | undefined> {
  const name = prefix() + path;
  const id = newKey();
  const signal = withdrawalSignal(name, method);
  const finish = () => {
    running.delete(id);
    if (isCurrent(name, id)) keep(name, null);
  };
  const earlier = read<Change | null>(name, null);
  if (earlier) abandonLeftover(earlier);
  running.add(id);
  keep(name, { id, method, ...details } satisfies Change);
  try {
    if (replays.has(name) && !keepalive) await Promise.allSettled([replays.get(name)]);
    const result = await request<T>(method, path, { body: details.body, keepalive, signal, changeId: id });
    finish();
    return result;
  } catch (error) {
    const isTakenOver = error instanceof Refusal && error.code === CHANGE_ABANDONED;
    if (isTakenOver || signal?.aborted) {
      running.delete(id);
      return undefined;
    }
    const isUnanswered = error instanceof Refusal && error.status === 0;
    // Other changes are visibly undone, and repeating them takes no typing.
    if (method === "PATCH" && isUnanswered) {
      running.delete(id);
      setFailedEdits((count) => count + 1);
    } else {
      // A closing page can fail its requests, but it runs no more timers.
      setTimeout(finish, 100);
    }
    throw error;
  }
}

/** Store deletions that this page will send at `dueAt`, in case it closes first. Return the function that forgets them. */
export function storeDeletions(messages: Message[], dueAt: number): () => void {
  const id = newKey();
  const names = messages.map((message) => `${prefix()}/channels/${message.channel_id}/messages/${message.id}`);
  running.add(id);
  for (const name of names) {
    // An unsent edit must outlast an undo.
    const hasEdit = read<Change | null>(name, null)?.method === "PATCH";
    if (!hasEdit) keep(name, { id, method: "DELETE", dueAt } satisfies Change);
  }
  return () => {
    running.delete(id);
    for (const name of names) if (isCurrent(name, id)) keep(name, null);
  };
}

/** Stop sending the edit of a message, because its author has canceled it. */
export function withdrawEdit(channelId: Id, messageId: Id): void {
  const name = `${prefix()}/channels/${channelId}/messages/${messageId}`;
  if (read<Change | null>(name, null)?.method === "PATCH") keep(name, null);
  withdrawals.get(name)?.abort();
  withdrawals.delete(name);
}

/** Send a stored change unless it could overwrite a newer one. Return what to tell its author, if anything. */
async function replay(
  name: string,
  path: string,
  { id, method, body, editedAt, queued, dueAt }: Change,
): Promise<string | undefined> {
  const ageMs = Math.abs(serverNow() - nonceMs(id));
  if (!queued && !MESSAGE_PATH.test(path) && ageMs > MAX_CHOICE_AGE_MS) return words.pending.choiceUnknown;
  // The tab that stored the deletion may still be open, and offer to undo it.
  const undoMs = Math.min((dueAt ?? 0) - serverNow(), MAX_UNDO_WAIT_MS);
  if (undoMs > 0) await new Promise((done) => setTimeout(done, undoMs));
  try {
    if (editedAt !== undefined) {
      const current = await request<Message>("GET", path);
      if (current.content === body?.content?.trim()) return undefined;
      if (current.edited_timestamp !== editedAt) return words.pending.changeFailed({ reason: words.pending.editConflict });
    }
    if (!isCurrent(name, id)) return undefined;
    const sent = request(method, path, { body, signal: withdrawalSignal(name, method), changeId: newKey() });
    replays.set(name, sent);
    await sent.finally(() => replays.delete(name));
    if (queued?.on) recordReaction(queued.emoji);
  } catch (error) {
    if (isTemporary(error)) throw error;
    if (queued) return reactionWords.notSent({ reason: reasonOf(error) });
    return words.pending.changeFailed({ reason: reasonOf(error) });
  }
  return undefined;
}

async function replayAll(report: (text: string) => void): Promise<void> {
  const start = prefix();
  for (const [path, change] of storedChanges()) {
    if (running.has(change.id)) continue;
    abandonLeftover(change);
    const name = start + path;
    const problem = await replay(name, path, change);
    // After a logout, the text must not end up in the next user's draft.
    if (prefix() !== start) return;
    if (!isCurrent(name, change.id)) continue;
    if (problem) {
      const channelId = MESSAGE_PATH.exec(path)?.[1];
      if (channelId && change.body?.content) returnToDraft(channelId, change.body.content, change.body.archive_consent);
      report(problem);
    }
    const { queued } = change;
    if (queued) reactAtOnce(queued.id, queued.emoji, problem ? !queued.on : queued.on);
    keep(name, null);
    queueChanged();
  }
}

/** More changes can fail or be queued during a round. */
async function replayUntilDone(report: (text: string) => void): Promise<void> {
  do {
    const count = failedEdits();
    await replayAll(report);
    if (failedEdits() === count) setFailedEdits(0);
  } while (hasWaitingChanges());
}

/** Send the stored changes, and report those that aren't saved. Throw if it has to be tried again. */
export function sendUnfinished(report: (text: string) => void): Promise<void> {
  return (sending ??= replayUntilDone(report).finally(() => (sending = undefined)));
}
