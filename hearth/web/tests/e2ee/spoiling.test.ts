// A thief of the DM key, or a member, tries to ruin an account's key files. The owner must still read, send and get a new key.
import { generateHybridIdentity, generateX25519Identity } from "age-encryption";
import { expect, test, vi } from "vitest";
import { lockText } from "../../src/core/e2ee/envelope.ts";
import { keyringText, MAX_CONTACTS_BYTES } from "../../src/core/e2ee/keyFiles.ts";
import { MAX_APPLIED_ADDITIONS } from "../../src/core/e2ee/roster.ts";
import { sign } from "../../src/core/e2ee/signed.ts";
import { ANN, BOB, CAT, copy, type Device, DM, GROUP, World } from "./world.ts";

vi.mock(import("@noble/curves/ed25519.js"), async (real) => (await import("./shortcuts.ts")).fastCurves(await real()));
vi.mock(import("../../src/core/e2ee/envelope.ts"), async (real) => (await import("./shortcuts.ts")).cheapEnvelope(await real()));

async function robbedCouple() {
  const world = new World();
  const [ann, bob] = [await world.person(ANN), await world.person(BOB)];
  await world.encrypt(DM, ann, bob);
  const first = await bob.send(DM);
  const thief = world.linked(ann);

  async function write(name: string, text: string) {
    await thief.account.saveFile(name, await lockText(text, thief.state.dmKey ?? ""), world.server.keysOf(ANN));
  }

  async function spoil(name: string, text: string) {
    await write(name, text);
    await ann.account.sync();
  }

  /** Replace the key, and return a new device that has only the new one. */
  async function recover(): Promise<Device> {
    expect(await bob.reads(await ann.send(DM))).toBe(true);
    await ann.createKey();
    const fresh = await world.typed(ANN, ann.state.dmKey);
    expect(await fresh.reads(first)).toBe(true);
    expect(await bob.reads(await fresh.send(DM))).toBe(true);
    return fresh;
  }
  return { world, ann, bob, write, spoil, recover };
}

const junkKeyring = async () => keyringText(await Promise.all(Array.from({ length: 20 }, generateX25519Identity)));
const contactsText = (cards: unknown, conversations: unknown = {}) => JSON.stringify({ cards, conversations });
const filler = (user: string, bytes: number) => contactsText({ [user]: [{ user, key: "k".repeat(bytes), recipient: "r" }] });
const conversationText = (fields: object) => contactsText({}, { [DM]: { start: "0", members: {}, additions: [], ...fields } });

test.for([
  "{",
  "null",
  contactsText(null),
  contactsText({ [BOB]: 1 }),
  contactsText({ [BOB]: [null] }),
  contactsText({ [CAT]: [] }),
  contactsText({ [CAT]: [{ user: BOB, key: "k", recipient: "r" }] }),
  contactsText({ [CAT]: [{ user: CAT, key: "k", recipient: "r", retiredAt: "soon" }] }),
  contactsText({}, { constructor: { start: "0", members: {}, additions: [] } }),
  conversationText({ start: null }),
  conversationText({ members: { [BOB]: 2 ** 53 } }),
  conversationText({ members: { [BOB]: 1.5 } }),
  conversationText({ members: { [CAT]: -1 } }),
  conversationText({ additions: [{}] }),
])("malformed contacts change nothing: %s", async (text) => {
  const { ann, spoil, recover } = await robbedCouple();
  const before = ann.state;
  await spoil("contacts", text);
  expect(ann.state).toEqual(before);
  await recover();
});

test("one version of the contacts after another doesn't fill a device", async () => {
  const { ann, spoil, recover } = await robbedCouple();
  for (const user of ["7", "8", "9"]) await spoil("contacts", filler(user, MAX_CONTACTS_BYTES * 0.6));
  expect(Object.keys(ann.state.contacts.cards)).toEqual([ANN, BOB, "7"]);
  await recover();
});

test("a device whose contacts have outgrown the file replaces its key, and still notices a changed card", async () => {
  const { world, ann, bob, recover } = await robbedCouple();
  ann.account.remember({ contacts: JSON.parse(filler("7", MAX_CONTACTS_BYTES)) });
  await ann.account.sync();
  await recover();
  for (const { data } of world.server.keysOf(ANN).files) expect(data.length).toBeLessThan(2000);
  await bob.createKey();
  expect(await ann.doubts(DM)).toMatchObject([{ kind: "changed", user: BOB }]);
});

test.for(["keyring", "contacts"])("two devices that are full of different junk don't keep rewriting the %s", async (name) => {
  const { world, ann, write, spoil } = await robbedCouple();
  const phone = world.linked(ann);
  const junk = async (user: string) => (name === "keyring" ? junkKeyring() : filler(user, MAX_CONTACTS_BYTES * 0.6));
  await spoil(name, await junk("7"));
  await write(name, await junk("8"));
  await phone.account.sync();

  const settled = copy(world.server.keysOf(ANN));
  for (const device of [ann, phone]) await device.account.sync();
  expect(world.server.keysOf(ANN)).toEqual(settled);
});

test("a device that is full of junk still takes a later key's identity", async () => {
  const { world, ann, bob, write, spoil } = await robbedCouple();
  const phone = world.linked(ann);
  await spoil("keyring", await junkKeyring());
  await write("keyring", await junkKeyring());
  await phone.createKey();
  await bob.in(DM).accept(await bob.doubts(DM));
  const missed = await bob.send(DM);
  await phone.createKey();
  await ann.account.unlock(phone.state.dmKey ?? "");
  expect(await ann.reads(missed)).toBe(true);
});

test("a member's roster can't retire a third person's card", async () => {
  const world = new World();
  const [ann, bob, cat] = [await world.person(ANN), await world.person(BOB), await world.person(CAT)];
  const members = [(await ann.keys()).card, (await bob.keys()).card, { ...(await cat.keys()).card, retiredAt: 0 }];
  const roster = sign(await bob.keys(), "hearth.roster.1", GROUP, { previous: null, members, added: [], start: "0" });
  Object.assign(world.server.channel(GROUP), { members: [ANN, BOB, CAT], rosters: [roster] });
  expect(await cat.reads(await ann.send(GROUP))).toBe(true);
});

test("a device takes no invalid identity, and few that have no card", async () => {
  const { ann, spoil, recover } = await robbedCouple();
  await spoil("keyring", keyringText(["AGE-SECRET-KEY-1BROKEN", await generateHybridIdentity()]));
  expect(ann.state.identities).toHaveLength(1);
  for (let round = 0; round < 2; round += 1) {
    await spoil("keyring", await junkKeyring());
    expect(ann.state.identities).toHaveLength(11);
  }
  await recover();
});

test("after very many additions, the next ones need a tap and take no space", async () => {
  const world = new World();
  const [ann, bob] = [await world.person(ANN), await world.person(BOB)];
  await world.person(CAT);
  await world.encrypt(GROUP, ann, bob);
  const additions = Array.from({ length: MAX_APPLIED_ADDITIONS }, (_, index) => String(index));
  ann.account.remember({ contacts: { cards: {}, conversations: { [GROUP]: { start: "0", members: {}, additions } } } });

  await bob.in(GROUP).add(CAT);
  const questions = await ann.doubts(GROUP);
  expect(questions).toMatchObject([{ kind: "added", user: CAT }]);
  expect(ann.state.contacts.conversations[GROUP]?.additions).toHaveLength(MAX_APPLIED_ADDITIONS + 1);
  await ann.in(GROUP).accept(questions);
  expect(await ann.doubts(GROUP)).toEqual([]);
});
