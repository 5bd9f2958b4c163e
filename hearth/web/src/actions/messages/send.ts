// A message's way to the server: shown at once, sent in order, and sent again until the server has it.
import { batch, createEffect, createMemo, createRoot, on, onCleanup, untrack } from "solid-js";
import { request } from "../../api/client.ts";
import { ProxyRefusal } from "../../api/proxy.ts";
import { Refusal } from "../../core/api/refusal.ts";
import { createdMs, makeNonce, newer } from "../../core/api/snowflake.ts";
import { type Id, type Message, MessageFlag } from "../../core/api/types.ts";
import { refuse } from "../../core/e2ee/allowlist.ts";
import { Doubt } from "../../core/e2ee/types.ts";
import { contentFields, parseMessage } from "../../core/messages/editor/shorthand.ts";
import { lastServerTime, serverNow } from "../../core/time/serverClock.ts";
import { composer } from "../../i18n/composer.ts";
import { sealed as sealedWords } from "../../i18n/sealed.ts";
import { isEncrypted, keyState, reviews } from "../../store/e2ee/keys.ts";
import { bridgedChannel, channels } from "../../store/guilds/channels.ts";
import { isBeingRead, isKeptUnread, lastRead } from "../../store/notifications/reads.ts";
import { setReplyingTo } from "../../store/messages/targets.ts";
import { apply } from "../../store/index.ts";
import { isViewed, messages, stretches } from "../../store/messages/messages.ts";
import { adoptEarlier, amend, draftConsent, enqueue, failed, filesReady, nextWritingTime, type Outgoing, outbox, outgoingIn, returnToDraft, type SentFile, settle, waits } from "../../store/messages/outbox.ts";
import { isCatchingUp } from "../../store/notifications/catchUp.ts";
import { isCovered, isOnScreen } from "../../store/shell/place.ts";
import { session } from "../../store/users/session.ts";
import { addUpload, changeUpload, claimAbandonedUploads, claimKeptUploads, claimUploads, dropUpload, type Upload, uploads, uploadsIn, uploadsOf } from "../../store/messages/uploads.ts";
import { resolveNames } from "./editor/mentions.ts";
import { nameEmoji } from "./emojiNames.ts";
import type { Recorded } from "./media/recording.ts";
import { addFile, cancelUpload, startUpload } from "./media/uploads.ts";
import { keepsOrder, nextToSend } from "./order.ts";
import { sawNotice } from "../../store/community/notice.ts";
import { brief, characters, restoreSpeaker } from "../../store/messages/characters.ts";
import { matchPrefix } from "../../core/messages/prefixes.ts";
import { emoticons } from "../../store/shell/prefs.ts";
import { requirePrefixes } from "./characterList.ts";

const FIRST_WAIT_MS = 300;
const LONGEST_WAIT_MS = 4000;
/** A full disk is not emptied within seconds. */
const FULL_WAIT_MS = 20_000;
/** A firewall may ban an address whose requests it has to refuse too often. */
const LONGEST_PROXY_WAIT_MS = 30_000;

/** No event tells that another tab has closed. */
const TAB_CHECK_INTERVAL_MS = 5000;

const DAY_MS = 86_400_000;

const UNKNOWN_MESSAGE = 10008;
const OUTCOME_UNKNOWN = 990402;
const SLOW_MODE = 20016;
const STORAGE_FULL = 130000;

/** Channels whose messages are being sent: one message after the other. */
const running = new Set<Id>();
const aborts = new Map<string, AbortController>();
/** Messages whose files were uploaded a second time. A third time is up to the author. */
const reuploaded = new Set<string>();
let wake: (() => void)[] = [];

/** The parts of a message that a person chooses. */
export type Written = Partial<
  Pick<Outgoing, "content" | "files" | "stickers" | "replyTo" | "ping" | "silent" | "consent" | "character" | "unmatched">
> & {
  recording?: Recorded;
};

/** Return whether a message's files are in another tab, which may be frozen or closed. */
const uploadsElsewhere = (message: Outgoing) => Boolean(message.uploading) && !message.failed && !uploadsOf(message.nonce).length;

/** Queue a message. With `attached`, the files in the channel's composer go with it. */
export function send(channelId: Id, { recording, ...written }: Written, attached = false): void {
  const at = nextWritingTime(channelId, serverNow());
  const nonce = makeNonce(serverNow(), Math.random);
  const files = attached ? uploadsIn(channelId) : [];
  const content = nameEmoji(written.content ?? "", channels[channelId]?.guild_id);
  const consent = written.consent ?? (attached ? draftConsent(channelId) : sawNotice(channelId));
  const inOrder = keepsOrder(channelId);
  const isOffScreen = isCatchingUp() ? !isViewed(channelId) : isCovered() || (!isOnScreen(channelId) && !isViewed(channelId));
  // Unless the author follows the end of the timeline, it has loaded messages that they never saw.
  const stretch = !isOffScreen && isBeingRead(channelId) && !isKeptUnread(channelId) ? stretches[channelId] : undefined;
  const writtenAfter = stretch?.gapAfter ?? stretch?.ids.at(-1);
  enqueue({ ...written, writtenAfter, content, consent, bridged: bridgedChannel(channels[channelId])?.bridged, encrypted: isEncrypted(channelId) || undefined, nonce, channel_id: channelId, at, uploading: files.length > 0 || Boolean(recording) || undefined, inOrder: inOrder || undefined });
  if (recording) addFile(channelId, recording.file, { nonce, consent, spoken: { seconds: recording.seconds, waveform: recording.waveform } });
  // In one step: the message must not leave with the first file alone.
  batch(() => {
    for (const one of files) changeUpload(one.key, { nonce });
  });
  if (inOrder) adoptEarlier(channelId);
  flush();
  // The tab that has an earlier message's files may be frozen, and this message would wait for it.
  if (inOrder) for (const one of outgoingIn(channelId).filter(uploadsElsewhere)) void claimKeptUploads(one.nonce);
}

/** Send all queued messages; called for each new one, and when the connection is back. */
export function flush(): void {
  for (const go of wake.splice(0)) go();
  for (const channelId of new Set(outbox.map((one) => one.channel_id))) void pump(channelId);
}

/** Send a message again that the server refused, or whose files failed. */
export function retry(nonce: string): void {
  reuploaded.delete(nonce);
  failed(nonce, undefined);
  claimUploads(nonce);
  if (outbox.some((one) => one.nonce === nonce && uploadsElsewhere(one))) {
    // No tab has the files, so the message would wait forever.
    amend(nonce, { uploading: undefined });
    return failed(nonce, composer.files.closed);
  }
  for (const one of uploadsOf(nonce)) if (one.state === "failed") startUpload(one.key);
  const files = uploadsOf(nonce);
  if (files.length && files.every((one) => one.state !== "sending")) uploaded(nonce);
  flush();
}

/** Remove a message that is not sent yet, with its files. */
export function discard(nonce: string): void {
  aborts.get(nonce)?.abort();
  for (const one of uploadsOf(nonce)) cancelUpload(one.key);
  settle(nonce);
}

/** Move a message that is not sent yet back into the composer, with its files and its reply. */
export function takeBack(nonce: string): void {
  aborts.get(nonce)?.abort();
  // In one step: finished files from another tab would send the message.
  const local = batch(() => {
    claimUploads(nonce);
    const files = uploadsOf(nonce);
    for (const one of files) changeUpload(one.key, { nonce: undefined, spoken: undefined });
    return files;
  });
  const message = outbox.find((one) => one.nonce === nonce);
  if (!message) return;
  const channelId = message.channel_id;
  const text = message.silent ? `@silent ${message.content}` : message.content;
  returnToDraft(channelId, text, message.consent);
  restoreSpeaker(channelId, message.character);
  const repliedTo = messages[message.replyTo ?? ""];
  if (repliedTo) setReplyingTo(channelId, repliedTo, message.ping);
  if (!local.length) {
    for (const file of message.files ?? []) addUpload({ ...unsent(file, channelId), consent: Boolean(message.consent) });
  }
  settle(nonce);
}

// The messages behind an upload also go on if it fails, is discarded, or is sent by another tab.
createRoot(() => {
  const uploading = createMemo(() => outbox.filter((one) => one.uploading && !one.failed).length);
  createEffect(on(uploading, (count, before = 0) => count < before && flush()));
});

// A message leaves when its last file is uploaded.
createRoot(() => {
  createEffect(() => {
    const ended = uploads.filter((one) => one.nonce && one.state !== "sending").map((one) => one.nonce as string);
    untrack(() => {
      for (const nonce of new Set(ended)) if (uploadsOf(nonce).every((one) => one.state !== "sending")) uploaded(nonce);
    });
  });
});

// A message whose files are in another tab continues here once that tab has closed.
createRoot(() => {
  const isWaiting = createMemo(() => outbox.some(uploadsElsewhere));
  createEffect(() => {
    if (!isWaiting()) return;
    const timer = setInterval(() => {
      for (const { nonce } of outbox.filter(uploadsElsewhere)) void claimAbandonedUploads(nonce);
    }, TAB_CHECK_INTERVAL_MS);
    onCleanup(() => clearInterval(timer));
  });
});

// A message whose readers were in doubt leaves once a review has no questions.
createRoot(() => {
  const isSettled = (one: Outgoing) => one.isDoubted && keyState().dmKey && reviews[one.channel_id]?.questions.length === 0;
  createEffect(() => {
    const settled = outbox.filter(isSettled);
    untrack(() => settled.forEach(({ nonce }) => retry(nonce)));
  });
});

function uploaded(nonce: string): void {
  const files = uploadsOf(nonce);
  const message = outbox.find((one) => one.nonce === nonce);
  // Another tab has sent or discarded it.
  if (!message) for (const one of files) dropUpload(one.key);
  if (!message?.uploading) return;
  const bad = files.filter((one) => one.state !== "there");
  if (bad.length) {
    const names = bad.map((one) => one.filename).join(", ");
    return failed(nonce, bad[0]?.error ? `${names}: ${bad[0].error}` : composer.files.lost({ name: names }));
  }
  filesReady(nonce, files.map(sent));
  flush();
}

/** Upload a message's files again if it was refused because they have expired. Return whether that has started. */
function reupload(nonce: string, refusal: Refusal): boolean {
  const files = uploadsOf(nonce);
  const hasExpired = Object.keys(refusal.fields).some((field) => field.endsWith(".uploaded_filename"));
  if (!hasExpired || !files.length || reuploaded.has(nonce)) return false;
  reuploaded.add(nonce);
  batch(() => {
    amend(nonce, { uploading: true });
    for (const one of files) startUpload(one.key);
  });
  return true;
}

/** Return an uploaded file as a message names it. */
export const sent = (one: Upload): SentFile => ({
  uploaded: one.uploaded as string,
  filename: one.spoiler ? `SPOILER_${one.filename}` : one.filename,
  description: one.description || undefined,
  spoken: one.spoken,
  sealed: one.sealed,
  uploadedPreview: one.uploadedPreview,
});

/** Return a file of a message as it was in the composer. */
const unsent = (file: SentFile, channelId: Id): Upload => ({
  key: makeNonce(serverNow(), Math.random),
  channel_id: channelId,
  filename: file.filename.replace(/^SPOILER_/, ""),
  size: 0,
  progress: 1,
  state: "there",
  uploaded: file.uploaded,
  uploadedPreview: file.uploadedPreview,
  sealed: file.sealed,
  isEncrypted: Boolean(file.sealed),
  description: file.description ?? "",
  spoiler: file.filename.startsWith("SPOILER_"),
});

async function pump(channelId: Id): Promise<void> {
  if (running.has(channelId)) return;
  running.add(channelId);
  try {
    let wait = FIRST_WAIT_MS;
    for (;;) {
      adoptEarlier(channelId);
      const next = nextToSend(channelId);
      if (!next || session.phase !== "in") return;
      // A page that started offline has only the device's clock to date an attempt. READY sends the message.
      if (lastServerTime() === undefined && session.connection !== "ready") return;
      const abort = new AbortController();
      aborts.set(next.nonce, abort);
      try {
        if (next.unmatched) {
          await matchLate(next, next.unmatched);
          continue;
        }
        const content = await resolveNames(next.content, channelId);
        // Until this device has seen a roster, the server can take the encryption back.
        if (next.encrypted && !isEncrypted(channelId)) throw refuse(sealedWords.failed);
        const message = await request<Message>("POST", `/channels/${channelId}/messages`, {
          body: { ...form({ ...next, content }), first_attempt_ms: dateAttempt(next) },
          // With a key, the nonce lasts a week, even for an attempt that has no date.
          key: next.nonce,
          signal: abort.signal,
          isRepeatable: true,
          // A logout or another tab can withdraw the message during a wait.
          beforeAttempt: () => {
            if (!outbox.some((one) => one.nonce === next.nonce)) abort.abort();
          },
          limited: (seconds, why) => waits(next.nonce, why.code === SLOW_MODE ? "slow" : "limit", serverNow() + seconds * 1000),
        });
        apply("MESSAGE_CREATE", { keeps_unread: false, ...message, nonce: next.nonce });
        settle(next.nonce);
        wait = FIRST_WAIT_MS;
      } catch (error) {
        if (abort.signal.aborted) continue;
        if (error instanceof Doubt) {
          failed(next.nonce, error.message, true);
          continue;
        }
        if (!(error instanceof Refusal)) throw error;
        if (error.status === 401) return;
        if (error.code === OUTCOME_UNKNOWN) amend(next.nonce, { triedAt: null });
        if (error.code === UNKNOWN_MESSAGE) {
          // An earlier attempt has arrived, and its message was deleted since.
          settle(next.nonce);
        } else if (error instanceof ProxyRefusal) {
          waits(next.nonce, "proxy");
          await pause(wait);
          wait = Math.min(wait * 2, LONGEST_PROXY_WAIT_MS);
        } else if (error.passing || error.status === 429) {
          const full = error.code === STORAGE_FULL;
          waits(next.nonce, full ? "full" : error.status ? "trouble" : "silence");
          await pause(full ? FULL_WAIT_MS : wait);
          wait = Math.min(wait * 2, LONGEST_WAIT_MS);
        } else if (!reupload(next.nonce, error)) failed(next.nonce, error.message);
      } finally {
        aborts.delete(next.nonce);
      }
    }
  } finally {
    running.delete(channelId);
  }
}

/** Apply the prefix of a message that was written before the characters had loaded. */
async function matchLate({ nonce, channel_id }: Outgoing, source: string): Promise<void> {
  await requirePrefixes();
  const { character, text } = matchPrefix(source, characters());
  const changes: Partial<Outgoing> = { unmatched: undefined };
  if (character) changes.character = brief(character);
  if (text !== source) changes.content = nameEmoji(parseMessage(text, emoticons()).content, channels[channel_id]?.guild_id);
  amend(nonce, changes);
}

/** Return when a message was first tried, or record that it's now. The server needs that once the nonce has expired. */
function dateAttempt(one: Outgoing): number | undefined {
  if (one.triedAt) return one.triedAt;
  const newest = channels[one.channel_id]?.last_message_id;
  const now = Math.floor(Math.max(lastServerTime() ?? serverNow(), newest ? createdMs(newest) + 1 : 0));
  // Another tab or an earlier release may have tried an old message.
  const isOld = one.triedAt === undefined && one.at < now - DAY_MS;
  const triedAt = isOld ? Math.floor(one.at) : now;
  amend(one.nonce, { triedAt });
  return isOld ? triedAt : undefined;
}

/** Wait for so long, or until the connection is back. */
function pause(ms: number): Promise<void> {
  return new Promise((done) => {
    const timer = setTimeout(done, ms);
    wake.push(() => {
      clearTimeout(timer);
      done();
    });
  });
}

/** Return uploaded files for the body of a request. */
export function attachmentsOf(files: SentFile[]): Record<string, unknown>[] {
  return files.map((file, id) => ({
    id: String(id),
    filename: file.filename,
    uploaded_filename: file.uploaded,
    description: file.description,
    duration_secs: file.spoken?.seconds,
    waveform: file.spoken?.waveform,
    // These stay on the device: `sealFiles` takes them out.
    sealed: file.sealed,
    uploaded_preview: file.uploadedPreview,
  }));
}

function form(one: Outgoing): Record<string, unknown> {
  const body: Record<string, unknown> = {
    // The queue keeps the command as it was typed, so a refused roll returns to the composer unchanged.
    ...contentFields(one.content),
    nonce: one.nonce,
    enforce_nonce: true,
    archive_consent: Boolean(one.consent),
    bridge_consent: Boolean(one.bridged),
  };
  const channel = channels[one.channel_id];
  if (channel) body.last_read_id = newer(lastRead(channel), one.writtenAfter);
  if (one.writtenAfter) body.written_after_id = one.writtenAfter;
  if (one.character) body.character_id = one.character.id;
  if (one.stickers) body.sticker_ids = one.stickers.map((each) => each.id);
  if (one.files?.length) {
    body.attachments = attachmentsOf(one.files);
    if (one.files.some((file) => file.spoken)) body.flags = MessageFlag.VOICE;
  }
  if (one.silent) body.flags = MessageFlag.SILENT;
  if (one.replyTo) {
    body.message_reference = { message_id: one.replyTo, channel_id: one.channel_id, fail_if_not_exists: false };
    body.allowed_mentions = { parse: ["users", "roles", "everyone"], replied_user: one.ping ?? true };
  }
  return body;
}
