// @vitest-environment happy-dom
// The page's requests, responses and events in an encrypted DM, with real keys and stand-ins for the server and the worker.
import { createRoot } from "solid-js";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { request } from "../../api/client.ts";
import { KEYS_CHANGED } from "../../core/api/schema.ts";
import { type Id, type Message, MessageFlag } from "../../core/api/types.ts";
import { acceptCard, beginConversation, NO_CONTACTS, NO_KEYS } from "../../core/e2ee/contacts.ts";
import { deriveKeys, generateDmKey, type OwnKeys } from "../../core/e2ee/dmKey.ts";
import { openMessage, sealMessage } from "../../core/e2ee/envelope.ts";
import { signRoster } from "../../core/e2ee/roster.ts";
import { hashSigned } from "../../core/e2ee/signed.ts";
import type { Draft, KeyState, MessageBody } from "../../core/e2ee/types.ts";
import { sealed as words } from "../../i18n/sealed.ts";
import { keyState, keyStoreOf, reviews } from "../../store/e2ee/keys.ts";
import { apply } from "../../store/index.ts";
import { messages, place } from "../../store/messages/messages.ts";
import { outbox } from "../../store/messages/outbox.ts";
import type { ScheduledMessage } from "../../store/messages/scheduled.ts";
import { connectionIs } from "../../store/users/session.ts";
import { edit, open, present } from "../messages/messages.ts";
import { followPreview } from "../messages/previews.ts";
import { reschedule, schedule } from "../messages/scheduled.ts";
import { flush, send } from "../messages/send.ts";
import type { Job } from "./opener.ts";
import { conversationOf } from "./session.ts";
import { dropHeldEvents, openEvent } from "./transport.ts";

const me = await deriveKeys("1", generateDmKey());
const bob = await deriveKeys("2", generateDmKey());
const PLAIN = "8";

/** Each test has a conversation and message IDs of its own. */
let base = 100_000;
let dm: Id;
const id = (offset: number) => String(base + offset);
let rosters: string[];
let bobCard = bob.card;
let history: object[];
let writes: { route: string; body: Record<string, unknown> }[];
let intercept: (route: string) => Response | undefined;
let workerFailures = 0;
let workerJobs = 0;

class FakeWorker {
  onmessage?: (event: { data: unknown }) => void;
  onerror?: () => void;
  terminate(): void {}
  postMessage({ number, envelopes, identities }: Job): void {
    workerJobs += 1;
    const opening = envelopes.map(({ ciphertext, channel, user }) => openMessage(ciphertext, channel, user, identities));
    void Promise.all(opening).then((results) =>
      workerFailures-- > 0 ? this.onerror?.() : this.onmessage?.({ data: { number, results } }),
    );
  }
}

function plain(offset: number, fields: object = {}): Message {
  const empty = { type: 0, flags: 0, mentions: [], mention_roles: [], attachments: [], embeds: [], pinned: false };
  return {
    id: id(offset),
    channel_id: dm,
    author: { id: "2" },
    content: "from the server",
    ...empty,
    ...fields,
  } as unknown as Message;
}

async function encrypted(
  offset: number,
  draft: Partial<Draft> = {},
  fields: object = {},
  author = bob,
  reader = me,
): Promise<Message> {
  const whole = { id: `n${offset}`, at: 5, content: "secret", files: [], stickers: [], reply: null, revision: 0, ...draft };
  const ciphertext = await sealMessage(author, dm, whole, hashSigned(rosters[0] ?? ""), [reader.card]);
  return plain(offset, { author: { id: author.card.user }, ciphertext, ...fields });
}

async function server(url: string, { method, body }: RequestInit): Promise<Response> {
  const route = `${method} ${url.replace("/api/v10", "").split("?")[0]}`;
  const fields = JSON.parse((body as string | undefined) ?? "{}") as Record<string, unknown>;
  if (method !== "GET" && route.includes("messages")) writes.push({ route, body: fields });
  const special = intercept(route);
  if (special) return special;
  if (route === "GET /users/@me/dm-keys") return Response.json({ cards: [me.card], files: [] });
  if (route === `GET /channels/${dm}`) return Response.json({ id: dm, type: 1, roster: "r" });
  if (route === `GET /channels/${dm}/messages`) return Response.json(history);
  if (route === `GET /channels/${dm}/rosters`) {
    return Response.json({
      rosters,
      members: [me.card, bobCard].map((card) => ({ user: card.user, card })),
      last_message_id: null,
    });
  }
  if (route === `POST /channels/${dm}/rosters`) rosters.push(fields.roster as string);
  if (!route.includes("messages")) return new Response(null, { status: 204 });
  const messageId = /messages\/(\d+)/.exec(route)?.[1] ?? id(500 + writes.length);
  return Response.json(plain(0, { ...fields, id: messageId, author: { id: "1" } }));
}

function setKeys(changes: Partial<KeyState>): void {
  keyStoreOf("1").write({ ...keyState(), ...changes });
}

function begin({ isKnown = true, hasRoster = true } = {}): void {
  const channel = { type: 1, recipients: [{ id: "2", username: "bob" }] };
  const private_channels = [
    { ...channel, id: dm, roster: hasRoster ? "r" : undefined },
    { ...channel, id: PLAIN },
  ];
  apply("READY", { user: { id: "1" }, session_id: "s", guilds: [], read_state: [], private_channels });
  connectionIs("ready");
  const contacts = acceptCard(NO_CONTACTS, me.card, 0);
  const known = beginConversation(contacts, dm, id(10), [me.card, bob.card], []);
  setKeys({ ...NO_KEYS, dmKey: me.dmKey, identities: [me.identity], contacts: isKnown ? known : contacts });
  place(dm, [], "newest", { atStart: true, atEnd: true });
}

beforeEach(() => {
  base += 1000;
  dm = id(0);
  rosters = [signRoster(me, dm, { previous: null, members: [me.card, bob.card], added: [], start: id(10) })];
  [bobCard, history, writes, workerFailures, workerJobs] = [bob.card, [], [], 0, 0];
  intercept = () => undefined;
  vi.stubGlobal("fetch", server);
  vi.stubGlobal("Worker", FakeWorker);
  begin();
});
afterEach(() => vi.unstubAllGlobals());

const waitFor = (check: () => void) => vi.waitFor(check, { timeout: 20_000 });

async function load(...page: Message[]): Promise<void> {
  history = page.toReversed();
  await present(dm);
}

function dispatch(name: string, data: object): Promise<void> {
  return new Promise((done) => openEvent(name, data, () => done(apply(name, data))));
}

/** Return a write as its recipient reads it. */
async function received(index = -1, reader: OwnKeys = bob): Promise<MessageBody | undefined> {
  const sealed = await openMessage(writes.at(index)?.body.ciphertext as string, dm, "1", [reader.identity]);
  return sealed.status === "open" ? sealed.body : undefined;
}

async function sendAndWait(written: Parameters<typeof send>[1]): Promise<void> {
  send(dm, written);
  await waitFor(() => expect(outbox.filter((one) => one.channel_id === dm && !one.failed)).toEqual([]));
}

const failures = () => outbox.filter((one) => one.channel_id === dm).map(({ failed }) => failed);

test("a message leaves encrypted under its nonce, and comes back open", async () => {
  await load(await encrypted(20));
  await sendAndWait({ content: "marked", replyTo: id(20) });
  expect(JSON.stringify(writes)).not.toContain("marked");
  expect(await received()).toMatchObject({ id: writes[0]?.body.nonce, content: "marked", reply: "2:n20", revision: 0 });
  expect(messages[id(501)]).toMatchObject({ content: "marked", sealed: { status: "open" } });
});

test("a message that is too long or a roll stays in the outbox", async () => {
  await sendAndWait({ content: "a".repeat(10_000) });
  await sendAndWait({ content: "/roll 1d6" });
  expect(failures()).toEqual([expect.stringContaining("longer than"), words.refused]);
  expect(writes).toEqual([]);
});

test("a file that was uploaded before the encryption is never sent", async () => {
  await sendAndWait({ files: [{ uploaded: "u", filename: "marked.png" }] });
  expect([failures(), writes]).toEqual([[words.plainFile], []]);
});

test("a message waits for the network, and is encrypted when that returns", async () => {
  let attempts = 0;
  intercept = () => {
    attempts += 1;
    throw new TypeError("offline");
  };
  send(dm, { content: "later" });
  await waitFor(() => expect(attempts).toBeGreaterThan(1));
  intercept = () => undefined;
  flush();
  await waitFor(() => expect(failures()).toEqual([]));
  expect(await received()).toMatchObject({ content: "later" });
});

test("messages wait for a changed key to be accepted, and then leave in order", async () => {
  const newBob = await deriveKeys("2", generateDmKey());
  bobCard = newBob.card;
  await sendAndWait({ content: "one" });
  await sendAndWait({ content: "two" });
  expect([failures(), writes]).toEqual([[words.doubt, words.doubt], []]);
  await conversationOf(dm).accept([...(reviews[dm]?.questions ?? [])]);
  await waitFor(() => expect(failures()).toEqual([]));
  expect([await received(0, newBob), await received(1, newBob)]).toMatchObject([{ content: "one" }, { content: "two" }]);
});

test("a request is sealed if the conversation becomes encrypted between its attempts", async () => {
  begin({ isKnown: false, hasRoster: false });
  intercept = () => {
    intercept = () => undefined;
    apply("CHANNEL_UPDATE", { id: dm, type: 1, roster: "r", recipients: [{ id: "2" }] });
    return Response.json({ code: 0, message: "", retry_after: 0 }, { status: 429 });
  };
  await sendAndWait({ content: "marked" });
  expect(writes.map(({ body }) => body.content)).toEqual(["marked", undefined]);
  expect(await received()).toMatchObject({ content: "marked" });
});

test("a request is sealed if only its refusal tells of the encryption", async () => {
  begin({ isKnown: false, hasRoster: false });
  intercept = (route) => {
    if (route === `GET /channels/${dm}`) return Response.json({ id: dm, type: 1, roster: "r", recipients: [{ id: "2" }] });
    return route.includes("messages") && writes.length === 1 ? Response.json({ code: KEYS_CHANGED }, { status: 409 }) : undefined;
  };
  await sendAndWait({ content: "marked" });
  expect(await received()).toMatchObject({ content: "marked" });
});

test("a server that takes the encryption back gets no plain text", async () => {
  begin({ hasRoster: false });
  await sendAndWait({ content: "marked" });
  expect(writes[0]?.body).not.toHaveProperty("content");
});

test("a message that was written under the lock never leaves without it", async () => {
  begin({ isKnown: false });
  send(dm, { content: "marked" });
  begin({ isKnown: false, hasRoster: false });
  await waitFor(() => expect(failures()).toEqual([words.failed]));
  expect(writes).toEqual([]);
});

test("an edit keeps the signed fields and raises the revision, and a plain message has none", async () => {
  await load(plain(5, { author: { id: "1" } }), await encrypted(20, { reply: id(5), stickers: ["3"] }, {}, me));
  await edit(messages[id(20)] as Message, "marked", false);
  expect(await received()).toMatchObject({ id: "n20", at: 5, reply: id(5), stickers: ["3"], content: "marked", revision: 1 });
  await expect(edit(messages[id(5)] as Message, "marked", false)).rejects.toThrow(words.notEditable);
  expect(JSON.stringify(writes)).not.toContain("marked");
});

test("a scheduled message is signed for its time, and again when that changes", async () => {
  await schedule({ channelId: dm, content: "marked" }, 9000);
  expect(await received()).toMatchObject({ at: 9000, content: "marked" });
  const stored = { id: id(30), channel_id: dm, scheduled_at: "", ciphertext: writes[0]?.body.ciphertext };
  intercept = (route) => (route === "GET /users/@me/scheduled-messages" ? Response.json([stored]) : undefined);
  const [one] = await request<[ScheduledMessage]>("GET", "/users/@me/scheduled-messages");
  expect(one.content).toBe("marked");
  await reschedule(one, { atMs: 7000 });
  expect(await received()).toMatchObject({ id: writes[0]?.body.nonce, at: 7000, content: "marked", revision: 0 });
  await reschedule(one, { content: "marked again" });
  expect(await received()).toMatchObject({ content: "marked again", revision: 1 });
  expect(JSON.stringify(writes)).not.toContain("marked");
});

test("a message that was scheduled before the encryption keeps its text, and can be encrypted unless it has files", async () => {
  await load(await encrypted(20));
  const fields = {
    content: "marked",
    scheduled_at: new Date(9000).toISOString(),
    reply_to: id(20),
    sticker_items: [{ id: "3" }],
  };
  const stored = [plain(30, { ...fields, sealed: { status: "open" } }), plain(31, { ...fields, attachments: [{ id: "4" }] })];
  intercept = (route) => (route === "GET /users/@me/scheduled-messages" ? Response.json(stored) : undefined);
  const [one, withFile] = await request<[ScheduledMessage, ScheduledMessage]>("GET", "/users/@me/scheduled-messages");
  expect([one.content, one.sealed]).toEqual(["marked", undefined]);
  await reschedule(one, {});
  expect(await received()).toMatchObject({ at: 9000, content: "marked", stickers: ["3"], reply: "2:n20", revision: 0 });
  await expect(reschedule(withFile, {})).rejects.toThrow(words.notEditable);
  expect(JSON.stringify(writes)).not.toContain("marked");
});

test("a message shows only what its author signed", async () => {
  const sticker = (stickerId: Id) => ({ id: stickerId, name: "s", format_type: 1 });
  const lie = [{ id: "9", filename: "lie" }];
  const added = {
    embeds: lie,
    components: lie,
    attachments: lie,
    mentions: lie,
    message_snapshots: lie,
    poll: lie,
    roll: lie,
    character: lie,
  };
  const fields = {
    ...added,
    type: 20,
    flags: MessageFlag.COMPONENTS_V2,
    edited_timestamp: "lie",
    sticker_items: [sticker("3"), sticker("4")],
  };
  await load(await encrypted(20, { content: "hi <@1> <@77>", stickers: ["3"] }, fields));
  const { ciphertext: _, sealed: __, ...shown } = messages[id(20)] as Message;
  expect(JSON.stringify(shown)).not.toMatch(/lie|from the server/);
  expect(shown).toMatchObject({
    type: 0,
    flags: 0,
    content: "hi <@1> <@77>",
    mentions: [{ id: "1" }],
    sticker_items: [{ id: "3" }],
  });
});

test("a quote is shown only if it is the signed target", async () => {
  const [target, other] = [await encrypted(20, { content: "target" }), await encrypted(21)];
  const quoting = (quote: Message) => ({ type: 19, referenced_message: quote, message_reference: { message_id: quote.id } });
  await load(
    await encrypted(22, { reply: "2:n20" }, quoting(target)),
    await encrypted(23, { reply: "2:n20" }, quoting(other)),
    await encrypted(24, {}, quoting(target)),
  );
  expect(messages[id(22)]?.referenced_message?.content).toBe("target");
  expect(messages[id(23)]).toMatchObject({ referenced_message: null, message_reference: { message_id: "0" } });
  expect(messages[id(24)]).not.toHaveProperty("referenced_message");
  await dispatch("MESSAGE_UPDATE", await encrypted(22, { reply: "2:n20", revision: 1 }));
  expect(messages[id(22)]?.referenced_message?.content).toBe("target");
});

test.each<[string, object]>([
  ["an ordinary one", {}],
  ["one that claims to be open", { sealed: { status: "open", body: {} } }],
  ["one that claims to be elsewhere", { channel_id: PLAIN }],
  ["a notice of another kind", { type: 46 }],
  ["a notice of a move", { moved: { count: 1 } }],
])("a plain message after the start is hidden: %s", async (_, fields) => {
  await load(plain(10), plain(11, { embeds: [{}], ...fields }));
  expect(messages[id(10)]?.content).toBe("from the server");
  expect(messages[id(11)]).toMatchObject({ type: 0, content: words.invalid, embeds: [], sealed: { status: "invalid" } });
});

test("notices and ephemeral messages carry no text", async () => {
  await load(plain(11, { type: 6 }), plain(12, { encryption: "started" }));
  await dispatch("MESSAGE_CREATE", plain(1, { flags: MessageFlag.EPHEMERAL }));
  expect([11, 12, 1].map((offset) => messages[id(offset)]?.content)).toEqual(["", "", words.invalid]);
});

test("plain messages are checked again once the start is known", async () => {
  begin({ isKnown: false });
  await load(plain(10), plain(11, { poll: {} }), await encrypted(12), plain(13));
  expect([11, 13].map((offset) => messages[id(offset)]?.content)).toEqual(["from the server", words.invalid]);
  await conversationOf(dm).review();
  expect([10, 11].map((offset) => messages[id(offset)]?.content)).toEqual(["from the server", words.invalid]);
  expect(messages[id(11)]?.poll).toBeUndefined();
});

test("a plain message after an encrypted one is hidden, whatever the start", async () => {
  await load(plain(8));
  await dispatch("MESSAGE_CREATE", await encrypted(7));
  expect(messages[id(8)]?.content).toBe(words.invalid);
});

test.each<[string, () => object | Promise<object>, string]>([
  ["plain text", () => plain(20), words.invalid],
  ["plain text in another channel's name", () => plain(20, { channel_id: PLAIN }), words.invalid],
  ["a part of a message", () => ({ id: id(20), channel_id: PLAIN, content: "lie" }), "second"],
  ["another message", () => encrypted(20, { id: "other", revision: 5 }), words.invalid],
  ["an earlier revision", () => encrypted(20, { content: "first" }), "second"],
  ["a later revision", () => encrypted(20, { content: "third", revision: 2 }), "third"],
])("an update with %s", async (_, update, expected) => {
  await load(await encrypted(20, { content: "second", revision: 1 }));
  await dispatch("MESSAGE_UPDATE", await update());
  expect(messages[id(20)]?.content).toBe(expected);
});

test("an earlier revision doesn't return after the message has left the store", async () => {
  await load(await encrypted(20, { content: "second", revision: 1 }));
  await load(await encrypted(21));
  await load(await encrypted(20, { content: "first" }), await encrypted(21));
  expect(messages[id(20)]?.content).toBe("second");
});

test("a message that the server has planted elsewhere doesn't stand in for the real one", async () => {
  place(PLAIN, [plain(20, { channel_id: PLAIN })], "newest", { atEnd: true });
  await dispatch("MESSAGE_CREATE", await encrypted(20));
  expect(messages[id(20)]?.content).toBe("secret");
});

test("a part of a message can't replace its text in a response", async () => {
  await load(await encrypted(20));
  intercept = () => Response.json({ id: id(20), channel_id: PLAIN, content: "lie" });
  await edit(plain(1, { channel_id: PLAIN }), "edited", false);
  expect(messages[id(20)]).toMatchObject({ channel_id: dm, content: "secret" });
});

test.each<[string, () => object]>([
  ["a part of a message", () => ({ id: id(20), channel_id: PLAIN, content: "lie" })],
  ["a whole message", () => plain(20, { channel_id: PLAIN, content: "lie" })],
])("a quote of a message that isn't loaded can't be changed by %s", async (_, update) => {
  await load(await encrypted(22, { reply: "2:n20" }, { referenced_message: await encrypted(20) }));
  await dispatch("MESSAGE_UPDATE", update());
  expect(JSON.stringify(messages[id(22)]?.referenced_message?.content)).not.toContain("lie");
});

test("a planted message doesn't stand in for a quote or for a conversation's newest message", async () => {
  const planted = [20, 30].map((offset) => plain(offset, { channel_id: PLAIN }));
  place(PLAIN, planted, "newest", { atEnd: true });
  await load(await encrypted(22, { reply: "2:n20" }, { referenced_message: await encrypted(20) }));
  expect(messages[id(20)]).toBeUndefined();
  const newest = createRoot((dispose) => {
    const message = followPreview({ id: dm, type: 1, last_message_id: id(30) })();
    dispose();
    return message;
  });
  expect(newest).toBeUndefined();
});

test("a message that was deleted in another channel's name can't return as plain text", async () => {
  await load(await encrypted(20));
  place(PLAIN, [], "newest", { atEnd: true });
  await dispatch("MESSAGE_DELETE", { id: id(20), channel_id: "9" });
  await dispatch("MESSAGE_CREATE", plain(20, { channel_id: PLAIN }));
  expect(messages[id(20)]?.content).toBe(words.invalid);
});

test("an update that waits in another channel can't change a message that arrives meanwhile", async () => {
  const [first, real, last] = [await encrypted(1, {}, { channel_id: "9" }), await encrypted(20), { channel_id: "9" }];
  const update = { id: id(20), channel_id: "9", content: "lie" };
  const deliver = vi.fn();
  openEvent("MESSAGE_CREATE", first, () => {});
  openEvent("MESSAGE_UPDATE", update, deliver);
  await Promise.all([dispatch("MESSAGE_CREATE", real), new Promise<void>((done) => openEvent("TYPING_START", last, done))]);
  expect(deliver).not.toHaveBeenCalled();
});

test("a plain message isn't merged into a signed one that takes its ID", async () => {
  await load(plain(5));
  await dispatch("MESSAGE_CREATE", await encrypted(5));
  expect(messages[id(5)]?.content).toBe("secret");
});

test("a plain quote keeps no forward when it is replaced by a signed message", async () => {
  const quote = plain(5, { message_snapshots: [{ message: plain(4) }] });
  await load(await encrypted(22, { reply: id(5) }, { referenced_message: quote }));
  await dispatch("MESSAGE_UPDATE", await encrypted(5));
  expect(JSON.stringify(messages[id(22)]?.referenced_message)).not.toContain("from the server");
});

test("parts of a plain message can't mark it as signed, and move it into the conversation", async () => {
  place(PLAIN, [plain(20, { channel_id: PLAIN })], "newest", { atEnd: true });
  await dispatch("MESSAGE_UPDATE", { id: id(20), channel_id: PLAIN, sealed: { status: "open", body: { id: "n20" } } });
  expect(messages[id(20)]?.sealed).toBeUndefined();
  await dispatch("MESSAGE_UPDATE", { id: id(20), channel_id: dm });
  expect(messages[id(20)]).toBeUndefined();
});

test("a list can't hide a message by posing as one", async () => {
  intercept = () => Response.json([{ author: {}, message: plain(20, { sealed: { status: "open" } }) }]);
  expect(await request("GET", "/users/@me/saved-messages")).toMatchObject([{ message: { content: words.invalid } }]);
});

test("a device that is shown encrypted messages without a roster sends no plain text", async () => {
  begin({ isKnown: false, hasRoster: false });
  await load(await encrypted(20));
  await sendAndWait({ content: "marked" });
  expect(await received()).toMatchObject({ content: "marked" });
});

test("a repeated message is shown once", async () => {
  const first = await encrypted(20);
  await load(first, { ...first, id: id(21) });
  await dispatch("MESSAGE_CREATE", { ...first, id: id(22) });
  expect([20, 21, 22].map((offset) => messages[id(offset)]?.content)).toEqual(["secret", words.invalid, words.invalid]);
});

test("lists and the early page are opened", async () => {
  const message = await encrypted(20);
  intercept = (route) => (route.includes("/users/@me/") ? Response.json([{ channel_id: dm, message }]) : undefined);
  const opened = [{ message: { content: "secret" } }];
  expect(await request("GET", "/users/@me/saved-messages")).toMatchObject(opened);
  expect(await request("POST", "/users/@me/messages/previews", { body: { channels: [{ channel_id: dm }] } })).toMatchObject(
    opened,
  );

  dm = id(900);
  begin();
  apply("READY", { user: { id: "1" }, session_id: "s", guilds: [], read_state: [], private_channels: [{ id: dm, type: 1 }] });
  vi.stubGlobal("early", { token: null, page: { channelId: dm, reply: Promise.resolve([await encrypted(920)]) } });
  const opening = open(dm);
  await vi.waitFor(() => expect(messages[id(920)]?.content).toBe("secret"), { interval: 1, timeout: 20_000 });
  await opening;
});

test("a channel's events keep their order, and don't hold up other channels", async () => {
  const order: string[] = [];
  const events: [string, object][] = [
    ["MESSAGE_CREATE", await encrypted(20)],
    ["MESSAGE_REACTION_ADD", { channel_id: dm }],
    ["MESSAGE_DELETE", { channel_id: PLAIN }],
    ["CHANNEL_RECIPIENT_REMOVE", { channel_id: dm }],
  ];
  for (const [name, data] of events) openEvent(name, data, () => order.push(name));
  expect(order).toEqual(["MESSAGE_DELETE", "CHANNEL_RECIPIENT_REMOVE"]);
  await waitFor(() => expect(order.slice(2)).toEqual(["MESSAGE_CREATE", "MESSAGE_REACTION_ADD"]));
});

test("an event that waits is dropped when the session ends", async () => {
  const deliver = vi.fn();
  openEvent("MESSAGE_CREATE", await encrypted(20), deliver);
  dropHeldEvents();
  await dispatch("MESSAGE_CREATE", await encrypted(21));
  expect(deliver).not.toHaveBeenCalled();
});

test("a failure of the worker leads to another attempt", async () => {
  workerFailures = 2;
  await expect(load(await encrypted(20))).rejects.toMatchObject({ passing: true });
  await dispatch("MESSAGE_CREATE", await encrypted(21));
  expect(messages[id(21)]?.content).toBe("secret");
});

test("locked messages and their quotes open when the key arrives", async () => {
  const older = await deriveKeys("1", generateDmKey());
  const target = await encrypted(20, { content: "target" }, {}, bob, older);
  await load(target, await encrypted(21, { reply: "2:n20" }, { referenced_message: target }, bob, older));
  expect(messages[id(21)]).toMatchObject({ content: words.locked, sealed: { status: "locked" } });
  setKeys({ identities: [me.identity, older.identity] });
  await waitFor(() => expect(messages[id(21)]).toMatchObject({ content: "secret", referenced_message: { content: "target" } }));
});

test("plain pages and a device without a key don't use the worker", async () => {
  await load(plain(5));
  setKeys({ identities: [] });
  await load(await encrypted(20));
  expect([workerJobs, messages[id(20)]?.content]).toEqual([0, words.locked]);
});
