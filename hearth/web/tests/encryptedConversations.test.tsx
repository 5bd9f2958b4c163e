// @vitest-environment happy-dom
// The screens of an encrypted conversation, with its protocol replaced by answers that each test chooses.
import { cleanup, fireEvent, render, screen, waitFor } from "@solidjs/testing-library";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { addReaders } from "../src/actions/e2ee/conversations.ts";
import { report } from "../src/actions/moderation/cases.ts";
import { removeFromGroup } from "../src/actions/users/social.ts";
import { sentMs } from "../src/core/api/snowflake.ts";
import { ChannelType, type Message } from "../src/core/api/types.ts";
import { acceptCard, beginConversation, dropMember, isMember, NO_KEYS } from "../src/core/e2ee/contacts.ts";
import { type Card, Doubt, type Question, type Review } from "../src/core/e2ee/types.ts";
import EncryptionDialog from "../src/parts/e2ee/EncryptionDialog.tsx";
import { EncryptionHint } from "../src/parts/e2ee/EncryptionHint.tsx";
import { Composer } from "../src/parts/messages/composer/Composer.tsx";
import { MessageBody } from "../src/parts/messages/MessageBody.tsx";
import { actionsOf } from "../src/parts/messages/messageMenu.ts";
import { Places } from "../src/parts/messages/share/Places.tsx";
import { placeLines } from "../src/parts/messages/timeline/rows.ts";
import { headerCommands } from "../src/parts/shell/headerCommands.ts";
import { doubtAbout, hasQuestions, lockReason } from "../src/store/e2ee/conversations.ts";
import { keyState, keyStoreOf, noteReview, setKeyStatus } from "../src/store/e2ee/keys.ts";
import { chooseSpeaker, speechIn } from "../src/store/messages/characters.ts";
import { draft, draftOf, outgoingIn } from "../src/store/messages/outbox.ts";
import { connectionIs } from "../src/store/users/session.ts";
import { ann, bob, cat, GROUP, logIn, M1, message, NEW, receive, storedChannel, user } from "./support/session.ts";

const protocol = vi.hoisted(() => ({ review: vi.fn(), start: vi.fn(), accept: vi.fn(), add: vi.fn() }));
vi.mock("../src/actions/e2ee/session.ts", () => ({
  conversationOf: () => protocol,
  reviewConversation: protocol.review,
  syncKeys: () => Promise.resolve("ready"),
}));

const cardOf = (id: string, key = `key${id}`): Card => ({ user: id, key, recipient: `age${key}` });
const [ANN, BOB, NEW_BOB] = [cardOf(ann.id), cardOf(bob.id), cardOf(bob.id, "new")];
const ROSTER = { hash: "first", user: ann.id, key: ANN.key, previous: null, members: [ANN, BOB], added: [], start: "0" };
const SETTLED: Review = { rosters: [ROSTER], readers: [ANN, BOB], questions: [] };
let requests: { line: string; body: unknown }[];
let responses: Record<string, object>;

function answerReviews(review: Partial<Review>): void {
  protocol.review.mockImplementation((id: string) => {
    noteReview(id, { ...SETTLED, ...review });
    return Promise.resolve({ ...SETTLED, ...review });
  });
}

function encrypt(channelId: string = GROUP): void {
  const contacts = beginConversation(keyState().contacts, channelId, "0", [ANN, BOB], []);
  keyStoreOf(ann.id).write({ ...keyState(), contacts });
}

function opened(body = {}, more = {}): Message {
  const plain = message(M1, { channel_id: GROUP, guild_id: undefined, ...more });
  const fields = { id: "1", at: sentMs(plain), content: "hello", files: [], stickers: [], reply: null, revision: 0 };
  return {
    ...plain,
    sealed: { status: "open", signed: "signed text", body: { ...fields, key: BOB.key, roster: "first", ...body } },
  };
}

const show = (one: Message) => render(() => <MessageBody id={one.id} message={one} channel={storedChannel(GROUP)} name="bob" />);
const click = (name: string) => fireEvent.click(screen.getByRole("button", { name }));
const commands = (id: string) => headerCommands(storedChannel(id)).map(({ text }) => text);
const sent = (line: string) => requests.filter((request) => request.line === line);

beforeEach(() => {
  vi.resetAllMocks();
  requests = [];
  responses = {};
  vi.stubGlobal("fetch", (url: string, { method, body }: { method: string; body?: string }) => {
    const line = `${method} ${url.replace(/^.*\/v\d+/, "")}`;
    requests.push({ line, body: body && (JSON.parse(body) as unknown) });
    return Promise.resolve(Response.json(responses[line] ?? []));
  });
  logIn();
  connectionIs("ready");
  receive("SERVER_CONFIG_UPDATE", { encrypted_dms: true });
  keyStoreOf(ann.id).write({ ...NO_KEYS, dmKey: "key", isSaved: true });
  setKeyStatus("ready");
  noteReview(GROUP, { ...SETTLED, rosters: [] });
  answerReviews({});
});
afterEach(cleanup);

test("the lock is offered only among people, and stays on an encrypted conversation when the operator turns it off", () => {
  receive("CHANNEL_CREATE", { id: NEW, type: ChannelType.DM, recipients: [{ ...user("9", "robot"), bot: true }] });
  expect(commands(GROUP)).toContain("Encrypt conversation");
  expect(commands(NEW)).not.toContain("Encrypt conversation");
  receive("SERVER_CONFIG_UPDATE", { encrypted_dms: false });
  expect(commands(GROUP)).not.toContain("Encrypt conversation");
  encrypt();
  expect(commands(GROUP)).toContain("Encryption details");
});

test("an account sees the hint in one visit", async () => {
  receive("USER_SETTINGS_UPDATE", { encryption_hint_seen: false });
  render(() => <EncryptionHint channelId={GROUP} />);
  await waitFor(() => expect(sent("PATCH /users/@me/settings")[0]?.body).toEqual({ encryption_hint_seen: true }));
  expect(screen.queryByText(/operator could read/)).not.toBeNull();
  cleanup();
  render(() => <EncryptionHint channelId={GROUP} />);
  expect(screen.queryByText(/operator could read/)).toBeNull();
});

test.each([
  { kind: "missing", isAnswer: false, count: 1 },
  { kind: "missing", isAnswer: true, count: 0 },
  { kind: "stale", isAnswer: false, count: 0 },
] as const)("a $kind card leads to $count requests (answering: $isAnswer)", async ({ kind, isAnswer, count }) => {
  const onClose = vi.fn();
  const questions = [{ kind, user: bob.id }];
  noteReview(GROUP, { ...SETTLED, questions });
  protocol.start.mockRejectedValue(new Doubt(questions));
  render(() => <EncryptionDialog channelId={GROUP} isAnswer={isAnswer} onClose={onClose} />);
  click("Encrypt");
  if (kind === "missing") await waitFor(() => expect(onClose).toHaveBeenCalled());
  else await screen.findByText(/has replaced/);
  expect(sent(`POST /channels/${GROUP}/encryption-request`)).toHaveLength(count);
  encrypt();
  expect(hasQuestions(GROUP)).toBe(false);
});

test("a question keeps the draft, and Continue accepts the card that was shown", async () => {
  const questions: Question[] = [{ kind: "changed", user: bob.id, card: NEW_BOB }];
  encrypt();
  answerReviews({ questions });
  draft(GROUP, "secret");
  render(() => <Composer channel={storedChannel(GROUP)} name="bob" />);
  await screen.findByText(/has a new DM key/, {}, { timeout: 4000 });
  click("Send");
  expect([draftOf(GROUP), outgoingIn(GROUP)]).toEqual(["secret", []]);
  click("Continue");
  expect(protocol.accept).toHaveBeenCalledWith(questions);
});

test("an outdated key replaces the composer", async () => {
  encrypt();
  setKeyStatus("outdated");
  render(() => <Composer channel={storedChannel(GROUP)} name="bob" />);
  await screen.findByLabelText("DM key");
  expect(screen.queryByLabelText("Message bob")).toBeNull();
});

test("an honest message has no flag, even before the review that explains it", async () => {
  encrypt();
  const { container } = show(opened());
  expect(container.textContent).toBe("hello");
  await waitFor(() => expect(protocol.review).toHaveBeenCalled());
  expect(container.textContent).toBe("hello");
});

test.each([
  [{ key: "other" }, /haven't accepted/],
  [{ roster: "other" }, /readers unknown/],
  [{ at: 0 }, /^written/],
])("a message with %o is flagged", async (body, flag) => {
  encrypt();
  show(opened(body));
  expect(await screen.findByText(flag)).not.toBeNull();
});

test("a backdated message can't use a retired key", async () => {
  encrypt();
  keyStoreOf(ann.id).write({ ...keyState(), contacts: acceptCard(keyState().contacts, NEW_BOB, sentMs(opened()) - 1) });
  const at = sentMs(opened()) - 2;
  show(opened({ at }, { timestamp: new Date(at).toISOString() }));
  expect(await screen.findByText(/replaced key/)).not.toBeNull();
});

test.each([
  { type: ChannelType.GROUP_DM, wasMember: false, doubt: "unaccepted" },
  { type: ChannelType.GROUP_DM, wasMember: true, doubt: null },
  { type: ChannelType.DM, wasMember: true, doubt: "unaccepted" },
])("an outsider's accepted key in a conversation of type $type (former member: $wasMember)", ({ type, wasMember, doubt }) => {
  const CAT = cardOf(cat.id);
  receive("CHANNEL_CREATE", { id: NEW, type, recipients: [bob] });
  const begun = beginConversation(
    acceptCard(keyState().contacts, CAT, 0),
    NEW,
    "0",
    wasMember ? [ANN, BOB, CAT] : [ANN, BOB],
    [],
  );
  keyStoreOf(ann.id).write({ ...keyState(), contacts: dropMember(begun, NEW, cat.id) });
  noteReview(NEW, SETTLED);
  expect(doubtAbout(opened({ key: CAT.key }, { channel_id: NEW, author: cat }))).toBe(doubt);
});

test.each([0, 99])("plain text of type %i is marked once the conversation is encrypted", (type) => {
  show({ ...opened(), type, sealed: undefined });
  expect(screen.queryByText("not encrypted")).toBeNull();
  encrypt();
  expect(screen.queryByText("not encrypted")).not.toBeNull();
});

test("an invalid message shows none of its text", () => {
  const { container } = show({ ...opened(), sealed: { status: "invalid" } });
  expect(container.textContent).toBe("This message couldn't be verified.");
});

test("a run of locked messages has one place, and the next message shows its author", () => {
  const lines = [true, true, false, true].map((locked, at) => ({
    key: String(at),
    author: bob.id,
    at,
    day: 0,
    alone: false,
    locked,
  }));
  const places = placeLines(lines, null, ann.id);
  expect([...places.keys()]).toEqual(["0", "2", "3"]);
  expect(places.get("2")?.head).toBe(true);
});

test.each([
  [[BOB], "absent"],
  [[cardOf(ann.id, "lost"), BOB], "otherKey"],
  [[ANN, BOB], "unknown"],
])("an earlier roster of %j explains locked messages as %s", (members, reason) => {
  encrypt();
  noteReview(GROUP, { ...SETTLED, rosters: [{ ...ROSTER, members }, ROSTER] });
  expect(lockReason(GROUP)).toBe(reason);
});

test("forwards, characters and edits of plain messages end with the encryption", () => {
  const own = { ...opened({}, { author: ann }), sealed: undefined };
  const offers = () => [
    Boolean(actionsOf(own, storedChannel(GROUP)).edit),
    Boolean(actionsOf(own, storedChannel(GROUP)).forward),
    Boolean(speechIn(GROUP).character),
    Boolean(screen.queryByText("bob")),
  ];
  chooseSpeaker(GROUP, { id: "7", name: "Elf", avatar: null });
  render(() => <Places plain onChoose={() => {}} />);
  expect(offers()).toEqual([true, true, true, true]);
  encrypt();
  expect(offers()).toEqual([false, false, false, false]);
  expect(actionsOf(opened({}, { author: ann }), storedChannel(GROUP)).edit).toBeDefined();
});

test("a report discloses the signed text", async () => {
  await report(undefined, bob.id, opened(), { category: "spam", comment: "" });
  expect(sent(`POST /channels/${GROUP}/messages/${M1}/reports`)[0]?.body).toMatchObject({ signed: "signed text" });
});

test("a removal counts without the server's event", async () => {
  encrypt();
  await removeFromGroup(GROUP, bob.id);
  expect(isMember(keyState().contacts, GROUP, bob.id)).toBe(false);
});

test.each([
  { problem: "a missing card", card: null, recipients: [bob, cat], created: 0 },
  { problem: "an extra member", card: cardOf(cat.id), recipients: [bob, cat, user("9", "eve")], created: 1 },
  { problem: "a failed start", card: cardOf(cat.id), recipients: [bob, cat], created: 1 },
])("$problem leaves nobody in a plain group", async ({ problem, card, recipients, created }) => {
  receive("CHANNEL_CREATE", { id: NEW, type: ChannelType.DM, recipients: [bob] });
  encrypt(NEW);
  responses = {
    [`GET /users/${bob.id}/dm-card`]: { card: BOB },
    [`GET /users/${cat.id}/dm-card`]: { card },
    "POST /users/@me/channels": { id: "31", type: ChannelType.GROUP_DM, recipients },
  };
  if (problem === "a failed start") protocol.start.mockRejectedValue(new Error("offline"));
  await expect(addReaders(NEW, [cat.id])).rejects.toThrow(/missing|unlisted|offline/);
  expect([sent("POST /users/@me/channels").length, sent("DELETE /channels/31").length]).toEqual([created, created]);
});
