// Files on their way to the server: those in the composers, and those of queued messages.
import { createStore, produce } from "solid-js/store";
import { makeNonce, nonceMs } from "../../core/api/snowflake.ts";
import type { Id } from "../../core/api/types.ts";
import type { SealedFile } from "../../core/e2ee/files.ts";
import { deviceNow } from "../../core/time/serverClock.ts";
import { keep, read, readAll, watchOtherTabs } from "../shell/kept.ts";
import { sawNotice } from "../community/notice.ts";
import { dropFile, keptFile } from "./files.ts";

/** The server deletes an upload after a day, so an older one is checked, and sent again if it's gone. */
const TRUSTED_MS = 23 * 3_600_000;

export interface Upload {
  key: string;
  channel_id: Id;
  /** The queued message that waits for the file; without one, the file is in the composer. */
  nonce?: string;
  filename: string;
  size: number;
  /** Address of the picture in this page, if the file is one. */
  preview?: string;
  /** From 0 to 1. */
  progress: number;
  /** "lost": the page was reloaded before the file was uploaded, and the browser has no copy of it. */
  state: "sending" | "there" | "failed" | "lost";
  error?: string;
  /** The server's name for the file, from the start of its upload. */
  uploaded?: string;
  /** Whether it's a camera photo that this device can scale, and whether the user allows that. */
  isPhoto?: boolean;
  mayScale?: boolean;
  /** The key of the scaled copy that is sent instead. */
  scaledKey?: string;
  /** Whether it's for an encrypted conversation. Then only ciphertext is uploaded. */
  isEncrypted?: boolean;
  sealed?: SealedFile;
  /** The key of the stored ciphertext, and the offset of the preview's part. */
  ciphertext?: { key: string; previewAt: number };
  uploadedPreview?: string;
  /** Length and waveform of a voice message. */
  spoken?: { seconds: number; waveform: string };
  description: string;
  spoiler: boolean;
  /** Whether the notice of a public archive was shown when the file was attached. */
  consent?: boolean;
}

const [uploads, setUploads] = createStore<Upload[]>([]);
export { uploads };

/** Return the files in a channel's composer. */
export function uploadsIn(channelId: Id): Upload[] {
  return uploads.filter((one) => one.channel_id === channelId && !one.nonce);
}

/** Return the files that a queued message waits for. */
export function uploadsOf(nonce: string): Upload[] {
  return uploads.filter((one) => one.nonce === nonce);
}

export function addUpload(upload: Upload): void {
  setUploads(uploads.length, { consent: sawNotice(upload.channel_id), ...upload });
  remember();
}

export function changeUpload(key: string, change: Partial<Upload>): void {
  setUploads((one) => one.key === key, produce((one) => Object.assign(one, change)));
  // Progress alone changes many times a second.
  if (Object.keys(change).some((name) => name !== "progress")) remember();
}

export function dropUpload(key: string): void {
  const gone = uploads.find((one) => one.key === key);
  if (gone?.preview) URL.revokeObjectURL(gone.preview);
  if (gone?.scaledKey) void dropFile(gone.scaledKey);
  if (gone?.ciphertext) void dropFile(gone.ciphertext.key);
  void dropFile(key);
  setUploads((all) => all.filter((one) => one.key !== key));
  remember();
}

// Uploads survive a reload and a restart of the browser. Each tab keeps a list of its own, so that no other tab
// sends the same files. A lock shows that a tab is open; the next tab takes over the lists of closed ones.
// A tab that is already open takes only the files of queued messages, because the other one may just be reloading.

const TAB = "hearth.tab";
/** A hidden tab runs its timers only once a second. */
const PING_TIMEOUT_MS = 3000;

/** Return the name of this tab, which a reload keeps. */
function nameTab(): string {
  try {
    const name = sessionStorage.getItem(TAB) ?? makeNonce(deviceNow(), Math.random);
    sessionStorage.setItem(TAB, name);
    return name;
  } catch {
    return "0";
  }
}

let owner: Id | null = null;
let tab = "";
const begin = () => `uploads.${owner}.`;

function remember(): void {
  if (!owner) return;
  const kept = uploads.map(({ preview: _, progress: __, ...one }) => one);
  keep(begin() + tab, kept.length ? kept : null);
}

/** Continue with these files. actions/messages/media/uploads.ts uploads those that are not there. */
function take(kept: Upload[]): void {
  const back = kept.filter((one) => !uploads.some((each) => each.key === one.key));
  // A queued message may have used its files already, so only its refusal starts another upload.
  const isThere = (one: Upload) => one.state === "there" && (one.nonce !== undefined || deviceNow() - nonceMs(one.key) < TRUSTED_MS);
  setUploads([...uploads, ...back.map((one): Upload => (isThere(one) ? { ...one, progress: 1 } : { ...one, progress: 0, state: "sending" }))]);
  remember();
}

/** Bring back the files that this tab had before it was reloaded, and those of closed tabs. */
export function restoreUploads(userId: Id): void {
  if (owner === userId) return;
  owner = userId;
  if (!tab) {
    tab = nameTab();
    // Without a secure connection there are no locks, and only a reload brings back the files of a composer.
    void navigator.locks?.request(`${TAB}.${tab}`, () => new Promise(() => {}));
  }
  const lists = readAll<Upload[]>(begin());
  take(lists[tab] ?? []);
  for (const other of Object.keys(lists)) {
    if (other === tab) continue;
    void navigator.locks?.request(`${TAB}.${other}`, { ifAvailable: true }, (free) => {
      if (!free || owner !== userId) return;
      const left = read<Upload[]>(begin() + other, []);
      keep(begin() + other, null);
      take(left);
    });
  }
}

/** Return the name and the stored list of the tab that has a queued message's files. */
function findHolder(nonce: string): [tab: string, list: Upload[]] | undefined {
  return Object.entries(readAll<Upload[]>(begin())).find(([, list]) => list.some((one) => one.nonce === nonce));
}

/** Move the files of a queued message to this tab, even from one that is open. */
export function claimUploads(nonce: string): void {
  const holder = findHolder(nonce);
  if (!holder || uploadsOf(nonce).length) return;
  const [other, list] = holder;
  const rest = list.filter((one) => one.nonce !== nonce);
  keep(begin() + other, rest.length ? rest : null);
  take(list.filter((one) => one.nonce === nonce));
}

/** Move the files of a queued message to this tab if theirs has closed. */
export async function claimAbandonedUploads(nonce: string): Promise<void> {
  const [other] = findHolder(nonce) ?? [];
  if (other && (await isClosed(other))) claimUploads(nonce);
}

/** Move the files of a queued message to this tab if the browser's database has all that aren't uploaded yet. */
export async function claimKeptUploads(nonce: string): Promise<void> {
  const [, list = []] = findHolder(nonce) ?? [];
  const unsent = list.filter((one) => one.nonce === nonce && one.state !== "there");
  const copies = await Promise.all(unsent.map((one) => keptFile(one.key)));
  if (copies.every(Boolean)) claimUploads(nonce);
}

/** Return whether a tab has closed. Without locks, a frozen one counts too. */
async function isClosed(other: string): Promise<boolean> {
  if (navigator.locks) return navigator.locks.request(`${TAB}.${other}`, { ifAvailable: true }, (free) => free !== null);
  const ping = `ping.${other}.${tab}`;
  // Only a new value causes a storage event.
  keep(ping, deviceNow());
  await new Promise((done) => setTimeout(done, PING_TIMEOUT_MS));
  const isUnanswered = read(ping, null) !== null;
  keep(ping, null);
  return isUnanswered;
}

watchOtherTabs(() => `ping.${tab}.`, (asker) => keep(`ping.${tab}.${asker}`, null));

/** Forget the files that another tab has claimed. Their copies in the database stay, because that tab needs them. */
function releaseClaimed(): void {
  const { [tab]: own = [], ...others } = readAll<Upload[]>(begin());
  const isIn = (list: Upload[], { key }: Upload) => list.some((one) => one.key === key);
  const claimed = uploads.filter((one) => !isIn(own, one) && isIn(Object.values(others).flat(), one));
  for (const { preview } of claimed) if (preview) URL.revokeObjectURL(preview);
  if (claimed.length) setUploads((all) => all.filter((one) => !isIn(claimed, one)));
}

watchOtherTabs(() => begin() + tab, releaseClaimed);

/** Return whether any tab has files of a queued message. */
export function hasUploads(userId: Id, nonce: string): boolean {
  return Object.values(readAll<Upload[]>(`uploads.${userId}.`)).some((list) => list.some((one) => one.nonce === nonce));
}

/** Return whether a stored file belongs to a queued message of any tab. */
export function isQueuedFile(key: string): boolean {
  const all = Object.values(readAll<Upload[]>("uploads.")).flat();
  return all.some((one) => one.nonce && [one.key, one.scaledKey, one.ciphertext?.key].includes(key));
}

/** Forget all files, because the person logged out here. */
export function leaveUploads(): void {
  owner = null;
  setUploads([]);
}
