// Decides which requests about an encrypted conversation may leave the page or the service worker. It has no cryptography.
import { sealed as words } from "../../i18n/sealed.ts";
import { Refusal } from "../api/refusal.ts";
import type { Id } from "../api/types.ts";

export interface PlainRequest {
  method: string;
  path: string;
  query?: object;
  body?: unknown;
  /** The conversation of a request that doesn't name it. */
  channel?: Id;
}

/** A request that may only leave encrypted. */
export interface Sealing {
  channel: Id;
  kind: "message" | "scheduled";
}

type Fields = Record<string, unknown>;

const ANY = "*";
const AGE_NAME = /^[\da-z]{1,32}\.age$/;

/** Requests that pass as they are, with the body fields and query parameters that they may carry. */
const PASSED: Record<string, string> = {
  "GET /channels/:id": "",
  "PATCH /channels/:id": "name icon owner",
  "DELETE /channels/:id": "",
  "PUT /channels/:id/recipients/:id": "roster",
  "DELETE /channels/:id/recipients/:id": "",
  "GET /channels/:id/rosters": "",
  "POST /channels/:id/rosters": "roster",
  "POST /channels/:id/encryption-request": "",
  "GET /channels/:id/retention": "",
  "POST /channels/:id/typing": "",
  "POST /channels/:id/attachments": "files",

  "GET /channels/:id/messages": "around before after limit",
  "GET /channels/:id/messages/count": "after",
  "GET /channels/:id/messages/:id": "",
  "DELETE /channels/:id/messages/:id": "",
  "POST /channels/:id/messages/bulk-delete": "messages any_age",
  "POST /users/@me/messages/previews": "channels",
  // The reporter chooses to disclose this message.
  "POST /channels/:id/messages/:id/reports": "category comment signed",
  "GET /channels/:id/messages/:id/reactions/:text": "after limit type",
  "PUT /channels/:id/messages/:id/reactions/:text/@me": "",
  "DELETE /channels/:id/messages/:id/reactions/:text/@me": "",
  "GET /channels/:id/messages/pins": "before limit",
  "PUT /channels/:id/messages/pins/:id": "",
  "DELETE /channels/:id/messages/pins/:id": "",
  "PUT /users/@me/saved-messages/:id/:id": "due_at",
  "DELETE /users/@me/saved-messages/:id/:id": "",

  "POST /channels/:id/messages/:id/ack": "manual mention_count last_viewed flags",
  "DELETE /channels/:id/messages/ack": "",
  "POST /channels/:id/pins/ack": "",
  "POST /read-states/ack-bulk": "read_states",
  "GET /channels/:id/messages/mention-count": "",
  "GET /channels/:id/unread-state": "",

  "GET /channels/:id/call": "",
  "POST /channels/:id/call/ring": "recipients",
  "POST /channels/:id/call/stop-ringing": "recipients",
  "POST /channels/:id/send-soundboard-sound": "sound_id source_guild_id",

  // These only refer to the conversation, and nothing in them comes from it.
  "PUT /users/@me/favorite-channels/:id": "",
  "DELETE /users/@me/favorite-channels/:id": "",
  "PATCH /users/@me/settings": ANY,
  "PATCH /users/@me/guilds/settings": ANY,
  "PATCH /users/@me/guilds/:text/settings": ANY,
  "POST /console/calls/:text": ANY,
};

/** Requests whose `content` and `attachments` are encrypted. Their other fields pass. */
const SEALED: Record<string, string> = {
  "POST /channels/:id/messages":
    "content attachments sticker_ids message_reference allowed_mentions flags nonce enforce_nonce " +
    "first_attempt_ms last_read_id written_after_id archive_consent bridge_consent",
  "PATCH /channels/:id/messages/:id": "content attachments archive_consent",
  "POST /users/@me/scheduled-messages":
    "content attachments sticker_ids channel_id scheduled_at reply_to ping nonce enforce_nonce archive_consent",
  "PATCH /users/@me/scheduled-messages/:id": "content scheduled_at archive_consent",
};

export const refuse = (text: string = words.refused): Refusal => new Refusal(400, 0, text);

const isId = (value: unknown): value is Id => typeof value === "string" && /^\d+$/.test(value);

/** Return the IDs in all fields that are named after channels, at any depth. */
function channelsIn(value: unknown, isChannel = false): Id[] {
  if (isChannel && isId(value)) return [value];
  if (typeof value !== "object" || value === null) return [];
  if (value instanceof FormData) return channelsIn(JSON.parse((value.get("payload_json") as string | null) ?? "null"));
  if (Array.isArray(value)) return value.flatMap((item) => channelsIn(item, isChannel));
  return Object.entries(value).flatMap(([name, item]) =>
    isChannel && isId(name) ? name : channelsIn(item, name.includes("channel")),
  );
}

function matches(route: string, { method, path }: PlainRequest): boolean {
  const pattern = route.replaceAll(":id", String.raw`\d+`).replaceAll(":text", "[^/?]+");
  return new RegExp(`^${pattern}$`).test(`${method} ${path}`);
}

function hasOnly(fields: unknown, allowed: string): boolean {
  if (fields instanceof FormData || fields instanceof Blob) return false;
  const names = allowed.split(" ");
  return Object.entries(fields ?? {}).every(([name, value]) => value === undefined || names.includes(name));
}

const isOpaqueUpload = (file: Fields) => hasOnly(file, "id filename file_size") && AGE_NAME.test(String(file.filename));

/** Return how to seal a request, or null if it may leave as it is. Throw a `Refusal` if it must not leave at all. */
export function classify(request: PlainRequest, isEncrypted: (channel: Id) => boolean): Sealing | null {
  const { method, path, query, body, channel } = request;
  // Nothing in this request tells whether its conversation is encrypted.
  if (!channel && method === "PATCH" && path.includes("/scheduled-messages/")) throw refuse();
  const inPath = path.split("/").filter(isId);
  const elsewhere = channelsIn({ query, body, channel });
  if (![...inPath, ...elsewhere].some(isEncrypted)) return null;

  const route = Object.keys({ ...PASSED, ...SEALED }).find((each) => matches(each, request)) ?? "";
  const allowed = PASSED[route] ?? SEALED[route];
  if (allowed === ANY) return null;
  if (allowed === undefined || !hasOnly(query, allowed) || !hasOnly(body, allowed)) throw refuse();
  const { files = [], message_reference: reference } = (body ?? {}) as { files?: Fields[]; message_reference?: Fields };
  if (!files.every(isOpaqueUpload)) throw refuse();
  if (route in PASSED) return null;

  const kind = path.startsWith("/channels/") ? "message" : "scheduled";
  const [target = "", ...others] = kind === "message" ? [inPath[0], ...elsewhere] : elsewhere;
  // The server would have to copy a forward, into or out of the conversation.
  const isForward = Boolean(reference?.type) || others.some((other) => other !== target);
  if (isForward || !isEncrypted(target) || !hasOnly(query, "")) throw refuse();
  return { channel: target, kind };
}
