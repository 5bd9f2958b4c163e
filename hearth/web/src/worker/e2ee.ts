// Reads and answers encrypted messages for notifications. The build makes this a script of its own, which sw.ts imports.
import type { Id, Message } from "../core/api/types.ts";
import { Account } from "../core/e2ee/account.ts";
import { classify } from "../core/e2ee/allowlist.ts";
import { isMember, judgeSigner } from "../core/e2ee/contacts.ts";
import { Conversation } from "../core/e2ee/conversation.ts";
import { openMessage } from "../core/e2ee/envelope.ts";
import { openFiles } from "../core/e2ee/files.ts";
import { sealRequest } from "../core/e2ee/requests.ts";
import type { Call, KeyState, MessageBody } from "../core/e2ee/types.ts";
import { type Node, parse, plain } from "../core/messages/markup/markdown.ts";
import type { Person } from "../core/notifications/person.ts";
import { scope } from "./types.ts";

type Own = NonNullable<Person["e2ee"]>;

/** As in the server's notifications. */
const MAX_TEXT_LENGTH = 240;

async function open({ keys }: Own, channel: Id, { ciphertext, author }: Message): Promise<MessageBody | null> {
  const sealed = ciphertext ? await openMessage(ciphertext, channel, author.id, keys.identities) : null;
  return sealed?.status === "open" ? sealed.body : null;
}

function spell(node: Node, names: Own["names"]): string {
  if (node.type === "user") return `@${names[node.id] ?? "…"}`;
  return node.type === "time" ? new Date(node.seconds * 1000).toLocaleString() : "…";
}

/** Return a message as one line. A notification has no room for a warning, so a doubtful message has no text. */
export async function readText(own: Own, call: Call, channel: Id, id: Id): Promise<string | null> {
  const message = await call<Message>("GET", `/channels/${channel}/messages/${id}`);
  const body = await open(own, channel, message);
  const { contacts } = own.keys;
  const author = message.author.id;
  if (!body || !isMember(contacts, channel, author) || judgeSigner(contacts, author, body.key, Infinity)) return null;
  const text = plain(parse(body.content), (node) => spell(node, own.names));
  const line = Array.from(text.replace(/\s+/g, " ").trim());
  if (line.length) return line.length > MAX_TEXT_LENGTH ? `${line.slice(0, MAX_TEXT_LENGTH - 1).join("")}…` : line.join("");
  const [file] = openFiles(body.files, message.attachments);
  if (!file) return null;
  return file.waveform ? own.brief.voice : own.brief.files;
}

/** Encrypt and post a reply, or throw. */
export async function reply(
  own: Own,
  call: Call,
  channel: Id,
  body: { message_reference: { message_id: Id } },
): Promise<unknown> {
  // A page trusts a new conversation's readers because it shows them. Here nobody would see them.
  if (!(channel in own.keys.contacts.conversations)) throw new Error("no page has reviewed this conversation");
  const path = `/channels/${channel}/messages`;
  classify({ method: "POST", path, body }, () => true);
  // Pages get this copy's changes through the account's contacts file.
  let state = own.keys;
  const store = { read: () => state, write: (next: KeyState) => void (state = next) };
  const account = new Account({ user: own.user, store, call, now: Date.now });
  // Another device may have retired a card since a page was last open.
  if ((await account.sync()) !== "ready") throw new Error("this device lacks the current DM key");
  const target = await call<Message>("GET", `${path}/${body.message_reference.message_id}`).catch(() => null);
  const original = target && (await open(own, channel, target));
  const conversation = new Conversation({ account, channel, shown: () => null });
  const context = { now: Date.now(), reply: original && `${target.author.id}:${original.id}` };
  const sent = original ? body : { ...body, message_reference: undefined };
  return sealRequest(conversation, sent, (sealed) => call("POST", path, sealed), context);
}

scope.e2ee = { readText, reply };
