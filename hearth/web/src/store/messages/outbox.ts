// Drafts, and messages that the server has not acknowledged yet. Both survive closing the window.
import { createSignal, untrack } from "solid-js";
import { createStore, produce } from "solid-js/store";
import type { Character, Id, Message, StickerItem } from "../../core/api/types.ts";
import { composer } from "../../i18n/composer.ts";
import type { Reducers } from "../events.ts";
import { keep, read, readAll, watchOtherTabs } from "../shell/kept.ts";
import type { SealedFile } from "../../core/e2ee/files.ts";
import { myId } from "../users/session.ts";
import { editedTextsIn } from "./edits.ts";
import { dropUpload, hasUploads, leaveUploads, restoreUploads, uploadsIn, uploadsOf } from "./uploads.ts";
import { noteWriting, sawNotice } from "../community/notice.ts";

/** A file that the server has. */
export interface SentFile {
  uploaded: string;
  filename: string;
  description?: string;
  /** Length and waveform of a voice message. */
  spoken?: { seconds: number; waveform: string };
  /** For an encrypted conversation. */
  sealed?: SealedFile;
  uploadedPreview?: string;
}

export interface Outgoing {
  nonce: string;
  channel_id: Id;
  content: string;
  /** Time of writing, in milliseconds since 1970. */
  at: number;
  /** The newest message in the timeline at that time. Later ones stay unread. */
  writtenAfter?: Id;
  files?: SentFile[];
  /** Files are still being uploaded for it. */
  uploading?: boolean;
  /** Written without a connection: it then follows earlier messages, even if they have files to upload. */
  inOrder?: boolean;
  stickers?: StickerItem[];
  /** The speaker at the time of writing. A later choice doesn't change that. */
  character?: Character;
  /** The text as typed, while it may have the prefix of a character that hasn't loaded. */
  unmatched?: string;
  replyTo?: Id;
  /** Whether a reply mentions the author of the first message. */
  ping?: boolean;
  /** Whether the message notifies nobody. */
  silent?: boolean;
  /** Whether its author saw the notice of a public archive while writing. */
  consent?: boolean;
  /** Whether the composer said that it also goes to Discord. */
  bridged?: boolean;
  /** Whether the composer said that it would be encrypted. */
  encrypted?: boolean;
  /** Why it was not sent. The person then sends it again or discards it. */
  failed?: string;
  /** Whether it failed because its readers were in doubt. It's then sent again once they are settled. */
  isDoubted?: boolean;
  /** Whether the person has been shown the failure. */
  isNoticed?: boolean;
  /** A time of the server before the first attempt. Null if the person has to decide whether to start over. */
  triedAt?: number | null;
}

const [outbox, setOutbox] = createStore<Outgoing[]>([]);
const [drafts, setDrafts] = createStore<Record<Id, string>>({});
export { drafts, outbox };

/** Why a message is not sent yet, and until when (milliseconds since 1970), as far as the server said. */
export interface Wait {
  /** slow: slow mode; limit: too many requests; full: no disk space; trouble: another error; silence: no answer; proxy: a proxy has stopped it. */
  why: "slow" | "limit" | "full" | "trouble" | "silence" | "proxy";
  until?: number;
}

const [waiting, setWaiting] = createStore<Record<string, Wait>>({});
export { waiting };

/** Note why a message waits. */
export function waits(nonce: string, why: Wait["why"], until?: number): void {
  setWaiting(nonce, { why, until });
}

const goesOn = (nonce: string) => setWaiting(produce((all) => void delete all[nonce]));

/** Each message has a key of its own, because other windows of the same person add theirs. */
const nameOf = (nonce: string) => `outbox.${myId()}.${nonce}`;

/** The names of the messages and drafts that the browser's storage has refused. */
const [unsaved, setUnsaved] = createSignal<string[]>([]);

/** Return whether closing the page would lose a message. */
export const isUnsaved = (nonce: string): boolean => unsaved().includes(nameOf(nonce));

/** Return whether closing the page would lose any message or draft. */
export const hasUnsaved = (): boolean => unsaved().length > 0;

const askBeforeClosing = (event: Event) => event.preventDefault();

function trackUnsaved(names: string[]): void {
  setUnsaved(names);
  // A permanent listener would keep the page out of Firefox's back/forward cache.
  if (names.length) globalThis.addEventListener?.("beforeunload", askBeforeClosing);
  else globalThis.removeEventListener?.("beforeunload", askBeforeClosing);
}

/** Store or remove a message or a draft, and note whether it's only in memory. */
function save(name: string, value: Outgoing | string | null | undefined): void {
  const isKept = keep(name, value);
  const others = untrack(unsaved).filter((other) => other !== name);
  trackUnsaved(value && !isKept ? [...others, name] : others);
}

const byTime = (a: Outgoing, b: Outgoing) => a.at - b.at;

/** Return the unsent messages of all tabs, the oldest first. */
const storedMessages = (userId: Id) => Object.values(readAll<Outgoing>(`outbox.${userId}.`)).sort(byTime);

/** Add stored messages to this tab's queue, in the order of writing. */
function merge(stored: Outgoing[]): void {
  const missing = stored.filter((one) => !outbox.some((here) => here.nonce === one.nonce));
  if (missing.length) setOutbox((here) => [...here, ...missing].sort(byTime));
}

/** Return a time of writing that is after all of a channel's unsent messages. Each tab has its own estimate of `now`. */
export function nextWritingTime(channelId: Id, now: number): number {
  const unsent = [...outbox, ...storedMessages(myId())].filter((one) => one.channel_id === channelId);
  return Math.max(now, ...unsent.map((one) => one.at + 1));
}

/** Queue what other tabs have written before this tab's messages. Waiting for those tabs won't do: they may be frozen. */
export function adoptEarlier(channelId: Id): void {
  const newest = outgoingIn(channelId).findLast((one) => !one.failed);
  if (!newest) return;
  const earlier = storedMessages(myId()).filter((one) => one.channel_id === channelId && !one.failed && one.at < newest.at);
  if (newest.inOrder) return merge(earlier);
  // An upload stays with its tab, and so do the messages that wait for it.
  const uploadAt = earlier.find((one) => one.uploading)?.at ?? Infinity;
  merge(earlier.filter((one) => !one.uploading && !(one.inOrder && one.at > uploadAt)));
}

/** Bring back messages and drafts that this person left behind. */
export function restore(userId: Id): void {
  const left = storedMessages(userId);
  const lost = (one: Outgoing) => one.uploading && !hasUploads(userId, one.nonce);
  const back = left.map((one) => (lost(one) ? { ...one, uploading: undefined, failed: composer.files.closed } : one));
  merge(back);
  const stored = Object.entries(readAll<string>(`draft.${userId}.`));
  // A full storage has only an older version of a draft.
  setDrafts(Object.fromEntries(stored.filter(([channelId]) => !untrack(unsaved).includes(`draft.${userId}.${channelId}`))));
  // This comes last, because files whose message isn't queued are deleted.
  restoreUploads(userId);
}

/** Empty the window after a log-out; the browser keeps its copy. */
export function leave(): void {
  leaveUploads();
  setOutbox([]);
  trackUnsaved([]);
  setDrafts(produce((all) => Object.keys(all).forEach((id) => delete all[id])));
}

export function enqueue(message: Outgoing): void {
  setOutbox(outbox.length, message);
  save(nameOf(message.nonce), message);
}

export function outgoingIn(channelId: Id): Outgoing[] {
  return outbox.filter((one) => one.channel_id === channelId);
}

/** Remove a message from the queue: the server has it, or the person discarded it. */
export function settle(nonce: string | number | undefined): void {
  if (nonce === undefined || !outbox.some((one) => one.nonce === nonce)) return;
  goesOn(String(nonce));
  // The stored copy goes first, or the next message would adopt it.
  save(nameOf(String(nonce)), null);
  setOutbox((all) => all.filter((one) => one.nonce !== nonce));
  for (const upload of uploadsOf(String(nonce))) dropUpload(upload.key);
}

/** Note the files of a message, which can now be sent. */
export function filesReady(nonce: string, files: SentFile[]): void {
  const at = outbox.findIndex((one) => one.nonce === nonce);
  if (at < 0) return;
  setOutbox(at, { files, uploading: undefined, failed: undefined });
  save(nameOf(nonce), outbox[at]);
}

/** Note why a message was not sent; undefined puts it back into the queue. */
export function failed(nonce: string, why: string | undefined, isDoubted?: true): void {
  const at = outbox.findIndex((one) => one.nonce === nonce);
  if (at < 0) return;
  goesOn(nonce);
  setOutbox(at, { failed: why, isDoubted, isNoticed: undefined });
  save(nameOf(nonce), outbox[at]);
}

export function amend(nonce: string, change: Partial<Omit<Outgoing, "nonce">>): void {
  const at = outbox.findIndex((one) => one.nonce === nonce);
  if (at < 0) return;
  setOutbox(at, change);
  save(nameOf(nonce), outbox[at]);
}

export function draftOf(channelId: Id): string {
  return drafts[channelId] ?? "";
}

export const hasDraftText = (): boolean => Object.values(drafts).some((text) => text?.trim());

/** Return all text of a channel that the server does not have: messages on their way, edits, then the draft. */
export function unsentIn(channelId: Id): string {
  const queued = outgoingIn(channelId).map((one) => one.content);
  const postTitle = read(`postTitle.${myId()}.${channelId}`, "");
  return [...queued, ...editedTextsIn(channelId), postTitle, draftOf(channelId)].filter((text) => text.trim()).join("\n\n");
}

/** Return whether the notice of a public archive was shown for all of a composer's text and files. */
export function draftConsent(channelId: Id): boolean {
  return sawNotice(channelId, draftOf(channelId) ? "draft" : undefined) && uploadsIn(channelId).every((one) => one.consent);
}

export function draft(channelId: Id, text: string): void {
  if (draftOf(channelId) === text) return;
  noteWriting(channelId, "draft", draftOf(channelId) !== "", text !== "");
  if (text) setDrafts(channelId, text);
  else setDrafts(produce((all) => void delete all[channelId]));
  save(`draft.${myId()}.${channelId}`, text || null);
}

/** Put unsent text in front of a channel's draft. */
export function returnToDraft(channelId: Id, text: string, hasConsent = false): void {
  draft(channelId, [text, draftOf(channelId)].filter(Boolean).join("\n"));
  if (text && !hasConsent) noteWriting(channelId, "draft", true, true, false);
}

watchOtherTabs<string>(() => `draft.${myId()}.`, (channelId, text) => setDrafts({ [channelId]: text ?? undefined }));
// A message that another tab has sent, discarded or taken back must not leave from this one.
watchOtherTabs<Outgoing>(() => `outbox.${myId()}.`, (nonce, message) => {
  if (!message) settle(nonce);
  // Later messages don't wait for an upload that has failed there.
  else if (message.failed && !uploadsOf(nonce).length) setOutbox((one) => one.nonce === nonce && Boolean(one.uploading), "failed", message.failed);
});

export const reducers: Reducers = {
  MESSAGE_CREATE(d: Message) {
    if (d.author.id === myId()) settle(d.nonce);
  },
};
