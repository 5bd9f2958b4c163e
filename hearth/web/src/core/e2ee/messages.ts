// Builds the messages that an encrypted conversation shows: from signed fields, and as little as possible from the server's.
import { sealed as words } from "../../i18n/sealed.ts";
import { compare } from "../api/snowflake.ts";
import { type Id, type Message, MessageFlag, type User } from "../api/types.ts";
import { openFiles } from "./files.ts";
import type { MessageBody, Sealed } from "./types.ts";

export const INVALID: Sealed = { status: "invalid" };

const [DEFAULT, RENAMED, REPLY] = [0, 4, 19];
/** Somebody was added or removed, called, changed the name or the icon, or pinned a message. */
const NOTICE_TYPES = [1, 2, 3, RENAMED, 5, 6];
const KEPT_FLAGS = MessageFlag.SILENT | MessageFlag.EPHEMERAL;

type Content = Pick<Message, "content" | "attachments" | "sticker_items" | "sealed">;

/** Return the name under which a reply signs its target. */
export function replyName({ id, author, sealed }: Message): string {
  return sealed?.status === "open" ? `${author.id}:${sealed.body.id}` : id;
}

/** Return the text, files and stickers of a message or a scheduled one. */
export function signedContent(
  { attachments = [], sticker_items: stickers = [] }: Partial<Content>,
  sealed: Sealed,
): Required<Content> {
  if (sealed.status !== "open") return { sealed, content: words[sealed.status], attachments: [], sticker_items: [] };
  const { body } = sealed;
  return {
    sealed,
    content: body.content,
    attachments: openFiles(body.files, attachments),
    sticker_items: stickers.filter(({ id }) => body.stickers.includes(id)),
  };
}

/** Return a message without anything that its author could have said. */
function emptied(message: Message): Message {
  const { id, channel_id, author, timestamp, pinned, reactions, nonce, keeps_unread, ciphertext } = message;
  const metadata = { id, channel_id, author, timestamp, pinned, reactions, nonce, keeps_unread, ciphertext };
  const present = Object.fromEntries(Object.entries(metadata).filter(([, value]) => value !== undefined)) as typeof metadata;
  const blank = { content: "", attachments: [], embeds: [], mentions: [], mention_roles: [], mention_everyone: false };
  // An update only overwrites the fields that it has, and previews prefer these to the text and the author.
  const erased = { message_snapshots: undefined, character: undefined };
  return { ...present, ...blank, ...erased, type: DEFAULT, flags: message.flags & KEPT_FLAGS, edited_timestamp: null };
}

function signedReply({ channel_id, referenced_message: quote }: Message, { reply }: MessageBody): Partial<Message> {
  if (reply === null) return {};
  // A locked quote shows nothing but its author.
  const isLocked = quote?.sealed?.status === "locked" && reply.startsWith(`${quote.author.id}:`);
  const target = quote && (isLocked || replyName(quote) === reply) ? quote : null;
  // The timeline would look up the server's choice by its ID.
  return { type: REPLY, referenced_message: target, message_reference: { channel_id, message_id: target?.id ?? "0" } };
}

/** Return the message to show. Its quote must have been opened already. `people` are those whom it can mention. */
export function showSealed(message: Message, sealed: Sealed, people: User[] = []): Message {
  const shown = { ...emptied(message), ...signedContent(message, sealed) };
  if (sealed.status !== "open") return shown;
  const { body } = sealed;
  shown.mentions = people.filter(({ id }) => body.content.includes(`<@${id}>`));
  if (body.revision > 0) shown.edited_timestamp = message.edited_timestamp ?? message.timestamp;
  if (shown.attachments[0]?.waveform && !body.content) shown.flags |= MessageFlag.VOICE;
  return { ...shown, ...signedReply(message, body) };
}

/** Return the message to show for one without a ciphertext. Only those up to `start` predate the encryption. */
export function showPlain(message: Message, start: Id | undefined): Message {
  const isEphemeral = Boolean(message.flags & MessageFlag.EPHEMERAL);
  if (!isEphemeral && (start === undefined || compare(message.id, start) <= 0)) return message;
  const { type, content, mentions, call, message_reference, encryption } = message;
  if (encryption === "requested" || encryption === "started") return { ...emptied(message), encryption };
  if (!NOTICE_TYPES.includes(type)) return showSealed(message, INVALID);
  return { ...emptied(message), type, mentions, call, message_reference, content: type === RENAMED ? content : "" };
}
