// Messages that the server sends later: schedule, change, send now, delete.
import { createEffect, createRoot } from "solid-js";
import { refusalOf, request } from "../../api/client.ts";
import type { Character, Id, StickerItem } from "../../core/api/types.ts";
import { deviceNow } from "../../core/time/serverClock.ts";
import { composer } from "../../i18n/composer.ts";
import { channels } from "../../store/guilds/channels.ts";
import { apply } from "../../store/index.ts";
import { noteScheduled, type ScheduledMessage, scheduledChanges } from "../../store/messages/scheduled.ts";
import { dropUpload, type Upload, uploadsIn } from "../../store/messages/uploads.ts";
import { resolveNames } from "./editor/mentions.ts";
import { nameAllEmoji } from "./emojiNames.ts";
import { fresh } from "../shell/fresh.ts";
import { attachmentsOf, sent } from "./send.ts";
import { sawNotice } from "../../store/community/notice.ts";
import { draftConsent } from "../../store/messages/outbox.ts";
import { withKey } from "../../api/idempotency.ts";

const PATH = "/users/@me/scheduled-messages";
const ALREADY_DONE = 990401;

/** Time after which the addresses of files are loaded again. They expire after a day. */
const FRESH_MS = 12 * 3_600_000;

let loadedMs = 0;

export async function loadScheduled(): Promise<void> {
  noteScheduled(await fresh(() => request<ScheduledMessage[]>("GET", PATH), scheduledChanges));
  loadedMs = deviceNow();
}

/** Load the list again if its files may have expired. */
export async function refreshScheduled(): Promise<void> {
  if (deviceNow() - loadedMs > FRESH_MS) await loadScheduled();
}

export interface Planned {
  channelId: Id;
  content: string;
  replyTo?: Id;
  /** Whether a reply mentions the author of the first message. */
  ping?: boolean;
  stickers?: StickerItem[];
  character?: Character;
  /** Whether the files in the channel's composer go with it. */
  attached?: boolean;
}

/** Schedule a message once its files are uploaded. Return false if `givenUp` ends the wait. */
export async function schedule(planned: Planned, atMs: number, givenUp?: AbortSignal): Promise<boolean> {
  const { channelId, content, replyTo, ping, stickers } = planned;
  const archive_consent = planned.attached ? draftConsent(channelId) : sawNotice(channelId);
  const files = planned.attached ? await allUploaded(channelId, givenUp) : [];
  if (!files) return false;
  const body = {
    channel_id: channelId,
    content: await resolveNames(content, channelId),
    scheduled_at: new Date(atMs).toISOString(),
    reply_to: replyTo ?? null,
    ping: ping ?? true,
    attachments: attachmentsOf(files.map(sent)),
    character_id: planned.character?.id,
    sticker_ids: stickers?.map((one) => one.id),
  };
  // A retry can have another time, such as "in an hour".
  await withKey([PATH, { ...body, scheduled_at: null }], async (key, isResubmitted) => {
    const made = await request<ScheduledMessage>("POST", PATH, { key, body: { ...body, nonce: key, enforce_nonce: true, archive_consent } });
    if (!isResubmitted) return apply("SCHEDULED_MESSAGE_UPDATE", made);
    // The first attempt may have scheduled the message, and the server may have sent it since.
    await loadScheduled().catch(() => null);
    // Only its author knows whether another time means a second message.
    if (Date.parse(made.scheduled_at) !== atMs) throw refusalOf(409, { code: ALREADY_DONE });
  });
  for (const one of files) dropUpload(one.key);
  return true;
}

/** Return the files in a channel's composer when all are uploaded, or null if `givenUp` comes first. */
function allUploaded(channelId: Id, givenUp?: AbortSignal): Promise<Upload[] | null> {
  return new Promise((done, fail) =>
    createRoot((stop) => {
      const end = () => {
        stop();
        done(null);
      };
      givenUp?.addEventListener("abort", end);
      createEffect(() => {
        const files = [...uploadsIn(channelId)];
        if (files.some((one) => one.state === "sending")) return;
        const bad = files.find((one) => one.state !== "there");
        givenUp?.removeEventListener("abort", end);
        stop();
        if (bad) fail(new Error(bad.error ? `${bad.filename}: ${bad.error}` : composer.files.lost({ name: bad.filename })));
        else done(files);
      });
    }),
  );
}

/** Change a message that waits. A time that has passed sends it now. */
export async function reschedule(one: ScheduledMessage, change: { content?: string; atMs?: number; consent?: boolean }): Promise<void> {
  const content = change.content === undefined ? undefined : await nameAllEmoji(change.content, channels[one.channel_id]?.guild_id);
  const scheduled_at = change.atMs === undefined ? undefined : new Date(change.atMs).toISOString();
  apply("SCHEDULED_MESSAGE_UPDATE", await request<ScheduledMessage>("PATCH", `${PATH}/${one.id}`, { body: { content, scheduled_at, archive_consent: Boolean(change.consent) }, original: one }));
}

export async function unschedule(one: ScheduledMessage): Promise<void> {
  await request("DELETE", `${PATH}/${one.id}`, { mustExist: true });
  apply("SCHEDULED_MESSAGE_DELETE", { id: one.id });
}
