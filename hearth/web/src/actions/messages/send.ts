// A message's way to the server: shown at once, sent in order, and sent again until the server has it.
import { batch, createEffect, createRoot, untrack } from "solid-js";
import { request } from "../../api/client.ts";
import { Refusal } from "../../core/api/refusal.ts";
import { makeNonce } from "../../core/api/snowflake.ts";
import { type Id, type Message, MessageFlag } from "../../core/api/types.ts";
import { serverNow } from "../../core/time/serverClock.ts";
import { composer } from "../../i18n/composer.ts";
import { bridgedChannel, channels } from "../../store/guilds/channels.ts";
import { setReplyingTo } from "../../store/messages/targets.ts";
import { apply } from "../../store/index.ts";
import { messages } from "../../store/messages/messages.ts";
import { draft, draftConsent, draftOf, enqueue, failed, filesReady, type Outgoing, outbox, type SentFile, settle, waits } from "../../store/messages/outbox.ts";
import { session } from "../../store/users/session.ts";
import { addUpload, changeUpload, dropUpload, type Upload, uploads, uploadsIn, uploadsOf } from "../../store/messages/uploads.ts";
import { resolveNames } from "./editor/mentions.ts";
import { nameEmoji } from "./emojiNames.ts";
import { cancelUpload, retryUpload } from "./media/uploads.ts";
import { noteWriting, sawNotice } from "../../store/community/notice.ts";

const FIRST_WAIT_MS = 300;
const LONGEST_WAIT_MS = 4000;
/** A full disk is not emptied within seconds. */
const FULL_WAIT_MS = 20_000;

const SLOW_MODE = 20016;
const STORAGE_FULL = 130000;

/** Channels whose messages are being sent: one message after the other. */
const running = new Set<Id>();
const aborts = new Map<string, AbortController>();
let wake: (() => void)[] = [];

/** The parts of a message that a person chooses. */
export type Written = Partial<Pick<Outgoing, "content" | "files" | "stickers" | "replyTo" | "ping" | "silent" | "consent">>;

/** Queue a message. With `attached`, the files in the channel's composer go with it. */
export function send(channelId: Id, written: Written, attached = false): void {
  const at = serverNow();
  const nonce = makeNonce(at, Math.random);
  const files = attached ? uploadsIn(channelId) : [];
  const content = nameEmoji(written.content ?? "", channels[channelId]?.guild_id);
  const consent = written.consent ?? (attached ? draftConsent(channelId) : sawNotice(channelId));
  enqueue({ ...written, content, consent, bridged: bridgedChannel(channels[channelId])?.bridged, nonce, channel_id: channelId, at, uploading: files.length > 0 || undefined, inOrder: session.connection !== "ready" || undefined });
  // In one step: the message must not leave with the first file alone.
  batch(() => {
    for (const one of files) changeUpload(one.key, { nonce });
  });
  flush();
}

/** Send all queued messages; called for each new one, and when the connection is back. */
export function flush(): void {
  for (const go of wake.splice(0)) go();
  for (const channelId of new Set(outbox.map((one) => one.channel_id))) void pump(channelId);
}

/** Send a message again that the server refused, or whose files failed. */
export function retry(nonce: string): void {
  failed(nonce, undefined);
  for (const one of uploadsOf(nonce)) if (one.state === "failed") retryUpload(one.channel_id, one.key);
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
  for (const one of uploadsOf(nonce)) changeUpload(one.key, { nonce: undefined });
  const message = outbox.find((one) => one.nonce === nonce);
  if (!message) return;
  const channelId = message.channel_id;
  const text = message.silent ? `@silent ${message.content}` : message.content;
  draft(channelId, [text, draftOf(channelId)].filter(Boolean).join("\n"));
  if (text && !message.consent) noteWriting(channelId, "draft", true, true, false);
  const repliedTo = messages[message.replyTo ?? ""];
  if (repliedTo) setReplyingTo(channelId, repliedTo, message.ping);
  for (const file of message.files ?? []) if (!file.spoken) addUpload({ ...unsent(file, channelId), consent: Boolean(message.consent) });
  settle(nonce);
}

// A message leaves when its last file is uploaded. Messages without files don't wait for it.
createRoot(() => {
  createEffect(() => {
    const ended = uploads.filter((one) => one.nonce && one.state !== "sending").map((one) => one.nonce as string);
    untrack(() => {
      for (const nonce of new Set(ended)) if (uploadsOf(nonce).every((one) => one.state !== "sending")) uploaded(nonce);
    });
  });
});

function uploaded(nonce: string): void {
  const files = uploadsOf(nonce);
  const bad = files.filter((one) => one.state !== "there");
  if (bad.length) {
    const names = bad.map((one) => one.filename).join(", ");
    return failed(nonce, bad[0]?.error ? `${names}: ${bad[0].error}` : composer.files.lost({ name: names }));
  }
  filesReady(nonce, files.map(sent));
  for (const one of files) dropUpload(one.key);
  flush();
}

/** Return an uploaded file as a message names it. */
export const sent = (one: Upload): SentFile => ({
  uploaded: one.uploaded as string,
  filename: one.spoiler ? `SPOILER_${one.filename}` : one.filename,
  description: one.description || undefined,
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
  description: file.description ?? "",
  spoiler: file.filename.startsWith("SPOILER_"),
});

async function pump(channelId: Id): Promise<void> {
  if (running.has(channelId)) return;
  running.add(channelId);
  try {
    let wait = FIRST_WAIT_MS;
    for (;;) {
      const queue = outbox.filter((one) => one.channel_id === channelId && !one.failed);
      const first = queue.findIndex((one) => one.uploading);
      const next = queue.find((one, at) => !one.uploading && !(one.inOrder && first >= 0 && first < at));
      if (!next || session.phase !== "in") return;
      const abort = new AbortController();
      aborts.set(next.nonce, abort);
      try {
        const content = await resolveNames(next.content, channelId);
        const message = await request<Message>("POST", `/channels/${channelId}/messages`, {
          body: form({ ...next, content }),
          signal: abort.signal,
          isRepeatable: true,
          limited: (seconds, why) => waits(next.nonce, why.code === SLOW_MODE ? "slow" : "limit", serverNow() + seconds * 1000),
        });
        apply("MESSAGE_CREATE", { ...message, nonce: next.nonce });
        settle(next.nonce);
        wait = FIRST_WAIT_MS;
      } catch (error) {
        if (abort.signal.aborted) continue;
        if (!(error instanceof Refusal)) throw error;
        if (error.status === 401) return;
        if (error.passing || error.status === 429) {
          const full = error.code === STORAGE_FULL;
          waits(next.nonce, full ? "full" : error.status ? "trouble" : "silence");
          await pause(full ? FULL_WAIT_MS : wait);
          wait = Math.min(wait * 2, LONGEST_WAIT_MS);
        } else failed(next.nonce, error.message);
      } finally {
        aborts.delete(next.nonce);
      }
    }
  } finally {
    running.delete(channelId);
  }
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
  }));
}

function form(one: Outgoing): Record<string, unknown> {
  const body: Record<string, unknown> = { content: one.content, nonce: one.nonce, enforce_nonce: true, archive_consent: Boolean(one.consent), bridge_consent: Boolean(one.bridged) };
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
