// Which requests about an encrypted conversation pass, are sealed, or are refused.
import { expect, test } from "vitest";
import { classify, type PlainRequest } from "./allowlist.ts";

const SCHEDULED = "/users/@me/scheduled-messages";

function verdict(route: string, rest: Partial<PlainRequest> = {}): string {
  const [method = "", path = ""] = route.split(" ");
  try {
    const sealing = classify({ method, path, ...rest }, (id) => id === "7" || id === "9");
    return sealing ? `${sealing.kind} ${sealing.channel}` : "passed";
  } catch {
    return "refused";
  }
}

function form(payload: object): FormData {
  const data = new FormData();
  data.set("payload_json", JSON.stringify(payload));
  return data;
}

test.each<[string, Partial<PlainRequest>, string]>([
  ["POST /channels/8/messages", { body: { content: "7", poll: {} } }, "passed"],
  ["POST /channels/7/messages", { body: { content: "a", nonce: "n", poll: undefined } }, "message 7"],
  ["POST /channels/7/messages", { body: { message_reference: { channel_id: "7", message_id: "1" } } }, "message 7"],
  ["PATCH /channels/7/messages/1", { body: { content: "a" } }, "message 7"],
  [`POST ${SCHEDULED}`, { body: { channel_id: "7", content: "a" } }, "scheduled 7"],
  [`PATCH ${SCHEDULED}/1`, { body: { content: "a" }, channel: "7" }, "scheduled 7"],
  [`PATCH ${SCHEDULED}/1`, { body: { content: "a" }, channel: "8" }, "passed"],
  ["GET /channels/7/messages", { query: { limit: 50 } }, "passed"],
  ["PUT /channels/7/messages/1/reactions/%F0%9F%94%A5/@me", {}, "passed"],
  ["PUT /users/@me/saved-messages/7/1", { body: { due_at: null } }, "passed"],
  ["PATCH /users/@me/guilds/@me/settings", { body: { channel_overrides: { 7: { muted: true } } } }, "passed"],
  ["POST /channels/7/attachments", { body: { files: [{ id: "0", filename: "ab12.age", file_size: 1 }] } }, "passed"],
])("%s with %j: %s", (route, rest, expected) => {
  expect(verdict(route, rest)).toBe(expected);
});

test.each<[string, string, Partial<PlainRequest>]>([
  ["an unknown operation", "POST /channels/7/novelty", {}],
  ["an unknown field", "POST /channels/7/typing", { body: { text: "a" } }],
  ["an unknown parameter", "GET /channels/7/messages", { query: { content: "a" } }],
  ["a parameter in the path", "GET /channels/7/messages?content=a", {}],
  ["a parameter beside a sealed body", "POST /channels/7/messages", { query: { content: "a" }, body: {} }],
  ["a poll", "POST /channels/7/messages", { body: { poll: {} } }],
  ["a roll", "POST /channels/7/messages", { body: { content: "1d6", roll: true } }],
  ["a character", `POST ${SCHEDULED}`, { body: { channel_id: "7", character_id: "1" } }],
  ["a multipart body", "POST /channels/7/messages", { body: form({ content: "a" }) }],
  ["a forward into it", "POST /channels/7/messages", { body: { message_reference: { type: 1, channel_id: "8" } } }],
  ["a forward within it", "POST /channels/7/messages", { body: { message_reference: { type: 1, channel_id: "7" } } }],
  ["a forward out of it", "POST /channels/8/messages", { body: { message_reference: { type: 1, channel_id: "7" } } }],
  ["a reply from another one", "POST /channels/9/messages", { body: { message_reference: { channel_id: "7" } } }],
  ["a search", "GET /channels/7/messages/search", { query: { content: "a" } }],
  ["a search that names it", "GET /users/@me/messages/search", { query: { content: "a", channel_id: ["8", "7"] } }],
  ["a command", "POST /interactions", { body: { channel_id: "7" } }],
  ["a command with files", "POST /interactions", { body: form({ channel_id: "7" }) }],
  ["a GIF", "POST /channels/7/gif-uploads", { body: { src: "a" } }],
  ["a file's name", "POST /channels/7/attachments", { body: { files: [{ filename: "tax return.age" }] } }],
  ["a file's type", "POST /channels/7/attachments", { body: { files: [{ filename: "a.age", content_type: "image/png" }] } }],
  ["a scheduled message of an unknown conversation", `PATCH ${SCHEDULED}/1`, { body: { content: "a" } }],
])("%s is refused", (_, route, rest) => {
  expect(verdict(route, rest)).toBe("refused");
});
