// Encrypts a request of the page, with what the stores know about its original and its reply.
import { request } from "../../api/client.ts";
import { Refusal } from "../../core/api/refusal.ts";
import type { Id, Message } from "../../core/api/types.ts";
import { refuse, type Sealing } from "../../core/e2ee/allowlist.ts";
import { replyName } from "../../core/e2ee/messages.ts";
import { type Original, type PlainBody, sealRequest } from "../../core/e2ee/requests.ts";
import { Doubt } from "../../core/e2ee/types.ts";
import { serverNow } from "../../core/time/serverClock.ts";
import { sealed as words } from "../../i18n/sealed.ts";
import { messages } from "../../store/messages/messages.ts";
import { maxMessageLength } from "../../store/shell/serverConfig.ts";
import { conversationOf } from "./session.ts";

type Body = PlainBody & { reply_to?: Id | null; message_reference?: { message_id: Id } };

async function findMessage(channel: Id, id: Id): Promise<Message> {
  return messages[id] ?? (await request<Message>("GET", `/channels/${channel}/messages/${id}`));
}

async function nameReply(channel: Id, { reply_to, message_reference }: Body): Promise<string | null> {
  const id = reply_to ?? message_reference?.message_id;
  if (!id) return null;
  try {
    return replyName(await findMessage(channel, id));
  } catch (error) {
    // A reply to a deleted message is still sent.
    if (error instanceof Refusal && error.status === 404) return null;
    throw error;
  }
}

/** Encrypt a request's body and `post` it. Throws `Refusal` or `Doubt`, both with words for people. */
export async function seal<T>(
  { channel, kind }: Sealing,
  plain: { method: string; path: string; body?: unknown; original?: Original; signal?: AbortSignal },
  post: (body: object) => Promise<T>,
): Promise<T> {
  const body = plain.body as Body;
  const isEdit = plain.method === "PATCH" && kind === "message";
  const original: Original | undefined = isEdit ? await findMessage(channel, plain.path.split("/").at(-1) as Id) : plain.original;
  const earlierText = original?.sealed?.status === "open" ? original.sealed.body.content : "";
  const reply = await nameReply(channel, original && !original.sealed ? { reply_to: original.reply_to } : body);
  const context = {
    now: serverNow(),
    maxLength: maxMessageLength(earlierText),
    reply,
    original,
    isScheduled: kind === "scheduled",
  };
  try {
    return await sealRequest(conversationOf(channel), body, post, context);
  } catch (error) {
    if (error instanceof Refusal || plain.signal?.aborted) throw error;
    if (error instanceof Doubt) throw Object.assign(error, { message: words.doubt });
    reportError(error);
    throw refuse(words.failed);
  }
}
