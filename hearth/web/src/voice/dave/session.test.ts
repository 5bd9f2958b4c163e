import { generateKeyPairSync, sign } from "node:crypto";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { expect, test } from "vitest";
import { instantiate } from "./davey.ts";
import { CODEC, isEncrypted, videoCodec } from "./frames.ts";
import { type Bytes, DAVE_OP as OP, type EncryptionStatus } from "./protocol.ts";
import { Session } from "./session.ts";

const davey = instantiate(new WebAssembly.Module(readFileSync(createRequire(import.meta.url).resolve("@snazzah/davey-wasm32-wasi/davey.wasm32-wasi.wasm"))));
const serverKey = generateKeyPairSync("ec", { namedCurve: "P-256" });
const SPEECH = new Uint8Array(80).fill(7);
const SILENCE = Uint8Array.of(0xf8, 0xff, 0xfe);
const DOWNGRADE = { mode: "preferred", encrypted: false, reason: "bot", user_ids: ["9"] };

const vector = (bytes: number[]) => [...(bytes.length < 64 ? [bytes.length] : [0x40 | (bytes.length >> 8), bytes.length & 255]), ...bytes];
const uint64 = (value: number) => [0, 0, 0, 0, 0, 0, 0, value];
const base64 = (bytes: number[]) => ({ data: Buffer.from(bytes).toString("base64") });

class Member {
  readonly session: Session;
  readonly sent: { op: number; d: unknown }[] = [];
  status: EncryptionStatus | null = null;

  constructor(userId: string, others: string[]) {
    this.session = new Session(davey, userId, "5", (event) => (event.type === "send" ? this.sent.push(event) : (this.status = event.status)));
    this.receive(OP.JOINED, { user_ids: others });
    this.prepare();
  }

  prepare(): void {
    this.receive(OP.POLICY, { mode: "preferred", encrypted: true, reason: null, user_ids: [] });
    this.receive(OP.PREPARE_EPOCH, { protocol_version: 1, epoch: 1 });
    this.receive(OP.EXTERNAL_SENDER, base64([...vector([...serverKey.publicKey.export({ type: "spki", format: "der" }).subarray(-65)]), 0, 1, 1, 0]));
  }

  receive(op: number, d: unknown): void {
    this.session.handle({ op, d }, 0);
  }

  last(op: number): number[] {
    return [...Buffer.from((this.sent.findLast((message) => message.op === op) as { d: { data: string } }).d.data, "base64")];
  }

  speak(): Bytes {
    return this.session.encrypt(CODEC.OPUS, SPEECH) as Bytes;
  }

  hear(userId: string, frame: Bytes, now = 0): Bytes | null {
    return this.session.decrypt(userId, false, frame, now);
  }
}

/** Sign a proposal to add a member or remove a leaf, as the server does, and return it. */
function propose(committer: Member, subject: Member | number, epoch = 0): number[] {
  const change = subject instanceof Member ? [0, 1, ...subject.last(OP.KEY_PACKAGE)] : [0, 3, 0, 0, 0, subject];
  const content = [0, 1, 0, 1, ...vector(uint64(5)), ...uint64(epoch), 2, 0, 0, 0, 0, 0, 2, ...change];
  const signature = sign("sha256", Uint8Array.of(...vector([...Buffer.from("MLS 1.0 FramedContentTBS")]), ...vector(content)), serverKey.privateKey);
  const proposal = [...content, ...vector([...signature])];
  committer.receive(OP.PROPOSALS, base64([0, ...vector(proposal)]));
  return proposal;
}

/** Deliver a member's commit and welcome, and return the commit. */
function announce(committer: Member, joiner: Member): { data: string } {
  const both = committer.last(OP.COMMIT_WELCOME);
  // A commit ends with two 32-byte tags, and a welcome starts with its cipher suite.
  const split = both.findIndex((_, i) => both[i - 66] === 32 && both[i - 33] === 32 && both[i] === 0 && both[i + 1] === 2 && both[i + 2] === 0x40);
  const commit = base64([0, 1, ...both.slice(0, split)]);
  committer.receive(OP.COMMIT, commit);
  joiner.receive(OP.WELCOME, base64([0, 1, ...both.slice(split)]));
  return commit;
}

function group(ann = new Member("1", ["2"]), bob = new Member("2", ["1"])): [Member, Member] {
  propose(ann, bob);
  announce(ann, bob);
  return [ann, bob];
}

test.each([true, false])("a member follows another's commit only for a known user (known: %s)", (isKnown) => {
  const [ann, bob] = group(new Member("1", ["2", "3"]), new Member("2", isKnown ? ["1", "3"] : ["1"]));
  const cat = new Member("3", ["1", "2"]);
  const proposals = base64(propose(ann, cat, 1)).data;
  bob.sent.length = 0;
  bob.receive(OP.COMMIT, { ...announce(ann, cat), proposals });
  expect(bob.sent.map(({ op }) => op)).toEqual(isKnown ? [OP.TRANSITION_READY] : [OP.INVALID_COMMIT, OP.KEY_PACKAGE]);
  expect(cat.hear("2", bob.speak())).toEqual(isKnown ? SPEECH : SILENCE);
});

test("a member follows another's commit that removes a user", () => {
  const [ann, bob] = group(new Member("1", ["2", "3"]), new Member("2", ["1", "3"]));
  const cat = new Member("3", ["1", "2"]);
  bob.receive(OP.COMMIT, { proposals: base64(propose(ann, cat, 1)).data, ...announce(ann, cat) });
  bob.receive(OP.LEFT, { user_id: "3" });
  expect(bob.status?.departedIds).toEqual(["3"]);
  const proposals = base64(propose(ann, 2, 2)).data;
  const commit = base64([0, 2, ...ann.last(OP.COMMIT_WELCOME)]);
  ann.receive(OP.COMMIT, commit);
  bob.receive(OP.COMMIT, { ...commit, proposals });
  expect([bob.status?.departedIds, ann.hear("2", bob.speak()), cat.hear("2", bob.speak())]).toEqual([[], SPEECH, null]);
});

test("an exposed key decrypts, but doesn't encrypt", () => {
  const [ann, bob] = group();
  ann.session.handle({ exposed: true }, 0);
  expect([ann.status?.state, ann.speak(), ann.session.encrypt(CODEC.VP9, SPEECH), ann.hear("2", bob.speak())]).toEqual(["exposed", SILENCE, null, SPEECH]);
  ann.session.handle({ exposed: false }, 0);
  expect([ann.status?.state, bob.hear("1", ann.speak())]).toEqual(["encrypted", SPEECH]);
});

test("an unencrypted call shows video that happens to end like ciphertext", () => {
  const ann = new Member("1", ["2"]);
  const frame = Uint8Array.of(...SPEECH, 20, 0xfa, 0xfa);
  expect(ann.session.decrypt("2", true, frame, 0)).toBeNull();
  ann.receive(OP.POLICY, DOWNGRADE);
  expect(ann.session.decrypt("2", true, frame, 0)).toBe(frame);
});

test("members share a code, and play only authentic frames, once", () => {
  const [ann, bob] = group();
  expect(ann.status?.code).toMatch(/^\d{30}$/);
  expect(bob.status).toEqual(ann.status);
  expect(ann.status).toMatchObject({ userIds: ["1", "2"], awaitsKeys: false });
  expect([[], ["2"]].map((others) => new Member("1", others).status?.awaitsKeys)).toEqual([false, true]);
  const frame = ann.speak();
  expect(frame.join()).not.toContain("7,7,7,7,7,7");
  expect(bob.hear("3", frame)).toBeNull();
  expect(bob.hear("1", frame.map((byte, i) => (i ? byte : byte ^ 1)))).toBeNull();
  expect(bob.hear("1", frame)).toEqual(SPEECH);
  expect(bob.hear("1", frame)).toBeNull();
  expect(bob.hear("1", SPEECH)).toBeNull();
  expect(bob.hear("1", SILENCE)).toEqual(SILENCE);
});

test("frames may be lost or reordered", () => {
  const [ann, bob] = group();
  const [first, late, , last] = [ann.speak(), ann.speak(), ann.speak(), ann.speak()];
  for (const frame of [first, last, late]) expect(bob.hear("1", frame)).toEqual(SPEECH);
});

test("no content is sent without a key", () => {
  const [dissolved] = group();
  dissolved.prepare();
  for (const session of [new Session(davey, "1", "5", () => {}), new Member("1", []).session, dissolved.session]) {
    expect(session.encrypt(CODEC.OPUS, SPEECH)).toEqual(SILENCE);
    expect(session.encrypt(CODEC.VP8, SPEECH)?.lastIndexOf(7)).toBe(0);
    expect(session.encrypt(CODEC.H264, SPEECH)?.includes(7)).toBe(false);
    expect(session.encrypt(CODEC.VP9, SPEECH)).toBeNull();
    expect(session.decrypt("2", false, SPEECH, 0)).toBeNull();
  }
});

test("a downgrade lasts until the next key exchange, and old keys expire", () => {
  const [ann, bob] = group();
  const inFlight = [ann.speak(), ann.speak()] as const;
  for (const member of [ann, bob]) member.receive(OP.POLICY, DOWNGRADE);
  expect(bob.hear("1", inFlight[0])).toEqual(SPEECH);
  expect(bob.hear("1", inFlight[1], 11_000)).toBeNull();
  expect(bob.status).toEqual({ state: "unencrypted", code: "", reason: "bot", userIds: ["9"] });
  expect([ann.speak(), bob.hear("9", SPEECH)]).toEqual([SPEECH, SPEECH]);
  for (const member of [ann, bob]) member.prepare();
  expect([ann.status?.state, ann.speak()]).toEqual(["encrypted", SILENCE]);
  group(ann, bob);
  expect([bob.status?.state, isEncrypted(ann.speak()), bob.hear("1", SPEECH)]).toEqual(["encrypted", true, null]);
});

test.each([
  [OP.POLICY, DOWNGRADE],
  [OP.PREPARE_TRANSITION, { transition_id: 2, protocol_version: 0 }],
  [OP.SESSION, { dave_protocol_version: 0 }],
])("opcode %d can't downgrade a channel that requires encryption", (op, d) => {
  const states: string[] = [];
  const session = new Session(davey, "1", "5", (event) => event.type === "status" && states.push(event.status.state));
  session.handle({ required: true }, 0);
  session.handle({ op, d }, 0);
  expect([session.encrypt(CODEC.OPUS, SPEECH), session.decrypt("2", false, SPEECH, 0)]).toEqual([SILENCE, null]);
  session.handle({ required: false }, 0);
  expect(session.encrypt(CODEC.OPUS, SPEECH)).toEqual(SPEECH);
  expect(states).toEqual(["blocked", "unencrypted"]);
});

test.each(["2", "3"])("user %s isn't in the call, and isn't added", (userId) => {
  const ann = new Member("1", ["2"]);
  ann.receive(OP.LEFT, { user_id: "2" });
  propose(ann, new Member(userId, ["1"]));
  expect(ann.sent.map(({ op }) => op)).toEqual([OP.KEY_PACKAGE, OP.INVALID_COMMIT, OP.KEY_PACKAGE]);
});

test("a welcome to a group with a hidden member is rejected", () => {
  const [ann, bob] = group(undefined, new Member("2", []));
  expect(bob.sent[1]).toMatchObject({ op: OP.INVALID_COMMIT, d: { transition_id: 1 } });
  expect([bob.speak(), bob.hear("1", ann.speak())]).toEqual([SILENCE, null]);
});

test("a member that has started over ignores a welcome and a commit for its previous keys", () => {
  const [ann, bob] = [new Member("1", ["2"]), new Member("2", ["1"])];
  propose(ann, bob);
  bob.prepare();
  bob.receive(OP.COMMIT, announce(ann, bob));
  expect(bob.sent.map(({ op }) => op)).toEqual([OP.KEY_PACKAGE, OP.KEY_PACKAGE]);
  expect(group(undefined, bob)[0].hear("2", bob.speak())).toEqual(SPEECH);
});

test("a member rejoins after an invalid commit, but not forever", () => {
  const [, bob] = group();
  const corrupt = (op = OP.WELCOME) => bob.receive(op, base64([0, 2, 1, 2, 3]));
  corrupt(OP.COMMIT);
  const [ann] = group(undefined, bob);
  expect(ann.hear("2", bob.speak())).toEqual(SPEECH);
  for (let i = 0; i < 5; i += 1) corrupt();
  expect(corrupt).toThrow("keeps failing");
});

test("video doesn't accumulate in the module's memory", () => {
  const [ann, bob] = group();
  const before = davey.memory.buffer.byteLength;
  for (let i = 0; i < 200; i += 1) {
    const frame = ann.session.encrypt(CODEC.VP8, new Uint8Array(50_000).fill(i)) as Bytes;
    expect(bob.session.decrypt("1", true, frame, 0)?.at(-1)).toBe(i);
  }
  expect(davey.memory.buffer.byteLength - before).toBeLessThan(2_000_000);
});

test("the codec is recognized without a MIME type", () => {
  expect(videoCodec(Uint8Array.of(0, 0, 0, 1, 0x67))).toBe(CODEC.H264);
  expect(videoCodec(Uint8Array.of(0x10, 2, 0, 0x9d))).toBe(CODEC.VP8);
  expect(videoCodec(SPEECH, "video/AV1")).toBe(CODEC.AV1);
});
