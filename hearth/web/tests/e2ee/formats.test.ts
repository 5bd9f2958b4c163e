// Keys, signed text, envelopes and contacts. tests/unit/e2ee/test_golden_files.py opens the same golden files with other libraries.
import { readFileSync } from "node:fs";
import { base64 } from "@scure/base";
import { Encrypter } from "age-encryption";
import { describe, expect, test, vi } from "vitest";
import * as contacts from "../../src/core/e2ee/contacts.ts";
import { cardHash, deriveKeys, generateDmKey, parseDmKey, safetyCode } from "../../src/core/e2ee/dmKey.ts";
import { lockText, openMessage, sealMessage, unlockText } from "../../src/core/e2ee/envelope.ts";
import { readRoster } from "../../src/core/e2ee/roster.ts";
import { sign, verify } from "../../src/core/e2ee/signed.ts";
import { lockTransfer, unlockTransfer } from "../../src/core/e2ee/transfer.ts";
import type { Card, Contacts, Draft } from "../../src/core/e2ee/types.ts";
import { Random } from "./random.ts";
import { ANN, BOB, CAT, DM, GROUP } from "./world.ts";

const golden = (name: string) => readFileSync(new URL(`../../../../tests/unit/golden/e2ee/${name}`, import.meta.url));
const EXPECTED = JSON.parse(String(golden("expected.json"))) as {
  dmKey: string;
  card: Card;
  cardHash: string;
  safetyCode: string;
  channel: string;
  roster: string;
  content: string;
};

const ann = await deriveKeys(ANN, EXPECTED.dmKey);
const bob = await deriveKeys(BOB, generateDmKey());
const DRAFT: Draft = { id: "a", at: 5, content: "Grüße\n🔥", files: [{ name: "a" }], stickers: ["7"], reply: "2:b", revision: 1 };
const MESSAGE = "hearth.message.1";

function* flips(bytes: Uint8Array): Generator<Uint8Array> {
  for (const [index, byte] of bytes.entries()) yield bytes.with(index, byte ^ (1 << (index % 8)));
}

async function openSigned(signed: string): Promise<string> {
  const encrypter = new Encrypter();
  encrypter.addRecipient(bob.card.recipient);
  return (await openMessage(base64.encode(await encrypter.encrypt(signed)), DM, ANN, [bob.identity])).status;
}

test("the golden keyring opens the golden message, which names the golden roster", async () => {
  const keys = await deriveKeys(EXPECTED.card.user, EXPECTED.dmKey);
  expect(keys.card).toEqual(EXPECTED.card);
  expect([cardHash(keys.card), safetyCode(keys.card)]).toEqual([EXPECTED.cardHash, EXPECTED.safetyCode]);
  const keyring = await unlockText(base64.encode(golden("keyring.age")), EXPECTED.dmKey);
  const identities = keyring?.match(/^AGE-\S+/gm) ?? [];
  expect(identities).toContain(keys.identity);
  const sealed = await openMessage(base64.encode(golden("message.age")), EXPECTED.channel, keys.card.user, identities);
  expect(sealed).toMatchObject({ status: "open", body: { content: EXPECTED.content, roster: EXPECTED.roster } });
  expect(await readRoster(String(golden("roster.txt")), EXPECTED.channel)).toMatchObject({ hash: EXPECTED.roster });
});

describe("a DM key", () => {
  test("is new each time, and survives typing", () => {
    const keys = new Set(Array.from({ length: 50 }, generateDmKey));
    expect(keys.size).toBe(50);
    for (const key of keys) {
      expect(key).toMatch(/^([A-Z2-7]{4}-){6}[A-Z2-7]{4}$/);
      const typed = key.replaceAll("O", "0").replaceAll("I", "1").replaceAll("B", "8").replaceAll("-", " ");
      expect(parseDmKey(` ${typed.toLowerCase()}\n`)).toBe(key);
    }
  });

  test("with a typo is nearly always caught by its ten bits of checksum", () => {
    const plain = EXPECTED.dmKey.replaceAll("-", "");
    const alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567".split("");
    const typos = plain.split("").flatMap((_, at) => {
      const [before, after] = [plain.slice(0, at), plain.slice(at + 1)];
      const swapped = before + after.slice(0, 1) + plain[at] + after.slice(1);
      return [swapped, ...alphabet.map((letter) => before + letter + after)].filter((typo) => typo !== plain);
    });
    expect(typos.filter((typo) => parseDmKey(typo)).length).toBeLessThan(typos.length / 200);
    for (const typed of ["", plain.slice(1), plain.slice(0, 26), `${plain}A`]) expect(parseDmKey(typed)).toBeNull();
  });

  test("gives another account other keys", async () => {
    const other = await deriveKeys(BOB, ann.dmKey);
    expect(other.card.key).not.toBe(ann.card.key);
    expect(other.identity).not.toBe(ann.identity);
  });
});

describe.each(["WebCrypto", "noble"])("signed text, checked by %s,", (library) => {
  test("fails with any flipped byte, or in another context", async () => {
    using importKey = vi.spyOn(crypto.subtle, "importKey");
    if (library === "noble") importKey.mockRejectedValue(new DOMException("", "NotSupportedError"));
    const signed = sign(ann, "a", DM, { text: "é" });
    const expected = { type: "a", channel: DM, user: ANN };
    expect(await verify(signed, expected)).toMatchObject({ text: "é", key: ann.card.key });
    for (const bytes of flips(new TextEncoder().encode(signed))) {
      expect(await verify(new TextDecoder().decode(bytes), expected)).toBeNull();
    }
    for (const other of [{ type: "b" }, { channel: GROUP }, { user: BOB }]) {
      expect(await verify(signed, { ...expected, ...other })).toBeNull();
    }
    for (const text of [
      signed + signed,
      `\n${signed}`,
      signed.trim(),
      signed.replace(ann.card.key, bob.card.key),
      "null\nAA==\n",
    ]) {
      expect(await verify(text, expected)).toBeNull();
    }
  });
});

describe("a message", () => {
  test("opens for each reader, with any of their identities, and for nobody else", async () => {
    const stranger = await deriveKeys(CAT, generateDmKey());
    const ciphertext = await sealMessage(ann, DM, DRAFT, "hash", [ann.card, bob.card]);
    for (const { identity } of [ann, bob]) {
      const sealed = await openMessage(ciphertext, DM, ANN, [stranger.identity, identity]);
      expect(sealed).toMatchObject({ status: "open", body: { ...DRAFT, roster: "hash", key: ann.card.key } });
    }
    expect(await openMessage(ciphertext, DM, ANN, [stranger.identity])).toEqual({ status: "locked" });
    expect(await openMessage(ciphertext, DM, ANN, [])).toEqual({ status: "locked" });
  });

  test("fails with any flipped byte, in another conversation, or under another name", async () => {
    const ciphertext = await sealMessage(ann, DM, DRAFT, "hash", [bob.card]);
    for (const bytes of flips(base64.decode(ciphertext))) {
      expect((await openMessage(base64.encode(bytes), DM, ANN, [bob.identity])).status).not.toBe("open");
    }
    expect(await openMessage(ciphertext, GROUP, ANN, [bob.identity])).toEqual({ status: "invalid" });
    expect(await openMessage(ciphertext, DM, BOB, [bob.identity])).toEqual({ status: "invalid" });
    expect(await openMessage("not Base64", DM, ANN, [bob.identity])).toEqual({ status: "invalid" });
  });

  test("must have its type, and well-formed fields", async () => {
    const fields = { ...DRAFT, roster: "hash" };
    expect(await openSigned(sign(ann, MESSAGE, DM, fields))).toBe("open");
    expect(await openSigned(sign(ann, "hearth.roster.1", DM, fields))).toBe("invalid");
    const missing = Object.keys(fields).map((name) => ({ [name]: undefined }));
    for (const change of [...missing, { at: 1e20 }, { revision: 0.5 }, { stickers: ["../x"] }, { content: {} }]) {
      expect(await openSigned(sign(ann, MESSAGE, DM, { ...fields, ...change })), JSON.stringify(change)).toBe("invalid");
    }
  });
});

test("a roster must be well-formed, and signed by one of its members", async () => {
  const fields = { previous: null, members: [ann.card, bob.card], added: [], start: "0" };
  const read = (change: object) => readRoster(sign(ann, "hearth.roster.1", DM, { ...fields, ...change }), DM);
  expect(await read({})).toMatchObject({ ...fields, user: ANN });
  const missing = Object.keys(fields).map((name) => ({ [name]: undefined }));
  const badCards = [null, ...["user", "key", "recipient"].map((name) => ({ ...bob.card, [name]: 1 }))];
  const members = [
    [bob.card],
    [{ ...bob.card, user: ANN }],
    [{ ...ann.card, user: BOB }],
    ...badCards.map((card) => [ann.card, card]),
  ];
  for (const change of [...missing, ...members.map((cards) => ({ members: cards })), { added: ["x"] }, { start: "x" }]) {
    expect(await read(change), JSON.stringify(change)).toBeNull();
  }
  expect(await readRoster(sign(ann, "hearth.roster.1", GROUP, fields), DM)).toBeNull();
  expect(await readRoster(sign(ann, MESSAGE, DM, fields), DM)).toBeNull();
});

test("a key file fails with any flipped byte, another passphrase, or too high a work factor", async () => {
  const data = await lockText("secret", ann.dmKey, 1);
  expect(await unlockText(data, ann.dmKey)).toBe("secret");
  expect(await unlockText(data, bob.dmKey)).toBeNull();
  expect(await unlockText(data, ann.dmKey, 0)).toBeNull();
  for (const bytes of flips(base64.decode(data))) expect(await unlockText(base64.encode(bytes), ann.dmKey)).toBeNull();
});

test("a transfer to a new device carries the contacts, unless they are too large for the server", async () => {
  const withPeople = (count: number) => {
    const cards = Array.from({ length: count }, (_, user) => ({ ...bob.card, user: String(user) }));
    return { ...contacts.NO_KEYS, dmKey: ann.dmKey, contacts: contacts.trustFirstCards(contacts.NO_CONTACTS, cards) };
  };
  expect(await unlockTransfer(await lockTransfer(withPeople(2), "a"), "a")).toEqual(withPeople(2));
  expect(base64.decode(await lockTransfer(withPeople(500), "a")).length).toBeLessThan(64_000);
});

describe("contacts", () => {
  const card = (user: string, key: string): Card => ({ user, key, recipient: `age1${key}` });
  const BEGUN = contacts.beginConversation(contacts.NO_CONTACTS, GROUP, "5", [card(ANN, "0"), card(BOB, "0")], ["first"]);

  function randomContacts(random: Random): Contacts {
    let made = random.oneIn(4) ? contacts.NO_CONTACTS : BEGUN;
    for (let step = 0; step < 6; step += 1) {
      const some = card(random.pick([ANN, BOB, CAT]) ?? ANN, String(random.below(3)));
      const changes = [
        contacts.acceptCard(made, some, random.below(100)),
        contacts.addMembers(made, GROUP, [some], String(random.below(5))),
        contacts.dropMember(made, GROUP, some.user),
        contacts.beginConversation(made, DM, String(random.below(20)), [some], []),
      ];
      const next = random.pick(changes) ?? made;
      expect(contacts.includesContacts(next, made)).toBe(true);
      made = next;
    }
    return made;
  }

  test("only grow, and merge to the same text in any order, any number of times", () => {
    const random = new Random(1);
    for (let round = 0; round < 100; round += 1) {
      const [a, b, c] = [randomContacts(random), randomContacts(random), randomContacts(random)];
      const merge = contacts.mergeContacts;
      const results = [merge(merge(a, b), c), merge(a, merge(c, b)), merge(merge(c, a), merge(b, merge(a, c)))];
      expect(new Set(results.map((result) => JSON.stringify(result))).size).toBe(1);
    }
  });

  test("accept neither of two cards that devices have accepted at the same time", () => {
    const both = contacts.mergeContacts(
      contacts.acceptCard(BEGUN, card(BOB, "1"), 7),
      contacts.acceptCard(BEGUN, card(BOB, "2"), 9),
    );
    expect(["0", "1", "2"].map((key) => contacts.judgeCard(both, card(BOB, key)))).toEqual(["stale", "changed", "changed"]);
  });

  test("trust a signing key until its card was retired, and never take the card back", () => {
    const changed = contacts.acceptCard(BEGUN, card(BOB, "1"), 7);
    const judge = (key: string, sentAt: number) => contacts.judgeSigner(changed, BOB, key, sentAt);
    expect([judge("0", 7), judge("0", 8), judge("1", 8), judge("2", 8)]).toEqual([null, "retired", null, "unaccepted"]);
    expect(contacts.acceptCard(changed, card(BOB, "0"), 9)).toEqual(changed);
  });
});
