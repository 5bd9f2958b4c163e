// Turns the plain body of a new, edited or scheduled message into an encrypted one, for the page and the service worker.
import { sealed as words } from "../../i18n/sealed.ts";
import { Refusal } from "../api/refusal.ts";
import { type Id, type Message, MessageFlag } from "../api/types.ts";
import { refuse } from "./allowlist.ts";
import type { Conversation } from "./conversation.ts";
import { type RequestedFile, sealFiles, UnencryptedFile } from "./files.ts";
import type { Draft } from "./types.ts";

/** A body that `classify` has accepted. */
export interface PlainBody extends Record<string, unknown> {
  content?: string;
  attachments?: RequestedFile[];
  sticker_ids?: Id[];
  nonce?: string;
  flags?: number;
  scheduled_at?: string;
}

/** A message or a scheduled one, as this device has opened it. */
export interface Original extends Pick<Message, "id" | "channel_id" | "content" | "sealed" | "attachments" | "sticker_items"> {
  scheduled_at?: string;
  reply_to?: Id | null;
}

export interface Context {
  now: number;
  /** The server can't check the length. */
  maxLength?: number;
  /** The `replyName` of a new message's target. */
  reply?: string | null;
  /** The message that the request changes. */
  original?: Original;
  isScheduled?: boolean;
}

function splitFiles(requested: RequestedFile[] | undefined, original: Original | undefined): ReturnType<typeof sealFiles> {
  try {
    return sealFiles(requested, original?.attachments);
  } catch (error) {
    if (!(error instanceof UnencryptedFile)) throw error;
    if (original) throw refuse(words.notEditable);
    // This field makes the outbox upload its files again, encrypted this time.
    throw new Refusal(400, 0, words.plainFile, { "attachments.0.uploaded_filename": words.plainFile });
  }
}

function draftOf(
  body: PlainBody,
  files: unknown[],
  { now, reply = null, original, isScheduled }: Context,
): Draft & { roster?: string } {
  const due = body.scheduled_at === undefined ? undefined : Date.parse(body.scheduled_at);
  const content = body.content?.trim();
  if (!original) {
    if (!body.nonce) throw refuse();
    return {
      id: body.nonce,
      at: due ?? Math.floor(now),
      content: content ?? "",
      files,
      stickers: body.sticker_ids ?? [],
      reply,
      revision: 0,
    };
  }
  if (isScheduled && !original.sealed) {
    // It was scheduled before the encryption began. The prefix keeps the server's ID from naming another message.
    const at = due ?? Date.parse(original.scheduled_at ?? "");
    const stickers = original.sticker_items?.map(({ id }) => id) ?? [];
    return { id: `scheduled-${original.id}`, at, content: content ?? original.content, files, stickers, reply, revision: 0 };
  }
  if (original.sealed?.status !== "open") throw refuse(words.notEditable);
  const earlier = original.sealed.body;
  // Nobody has received a scheduled message yet, so it goes to today's readers.
  const roster = isScheduled ? undefined : earlier.roster;
  // Readers see a later revision as "edited", which another time alone doesn't deserve.
  const isOnlyMoved = isScheduled && content === undefined && !body.attachments;
  return {
    ...earlier,
    at: due ?? earlier.at,
    content: content ?? earlier.content,
    files,
    roster,
    revision: isOnlyMoved ? earlier.revision : earlier.revision + 1,
  };
}

/** Encrypt a body and `post` it. Throws `Doubt` if somebody has to settle the readers first. */
export async function sealRequest<T>(
  conversation: Pick<Conversation, "send">,
  body: PlainBody,
  post: (body: object) => Promise<T>,
  context: Context,
): Promise<T> {
  const { original, isScheduled, maxLength = Infinity } = context;
  const { content: _, attachments: requested, ...metadata } = body;
  const { files, attachments } = splitFiles(requested, original);
  const draft = draftOf(body, files, context);
  if (!draft.content && !files.length && !draft.stickers.length) throw refuse(words.empty);
  if (Array.from(draft.content).length > maxLength) throw refuse(words.tooLong({ limit: maxLength }));
  // The server would have to read this prefix when the message is due.
  if (isScheduled && /^@silent(\s|$)/.test(draft.content)) throw refuse();

  if (requested) metadata.attachments = attachments;
  if (metadata.flags) metadata.flags &= MessageFlag.SILENT;
  return conversation.send(draft, (fields) => post({ ...metadata, ...fields }));
}
