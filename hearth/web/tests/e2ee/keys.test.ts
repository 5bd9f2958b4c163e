// The life of a DM key, against an honest server.
import { expect, test, vi } from "vitest";
import { Refusal } from "../../src/core/api/refusal.ts";
import { generateDmKey } from "../../src/core/e2ee/dmKey.ts";
import { openMessage } from "../../src/core/e2ee/envelope.ts";
import { sign } from "../../src/core/e2ee/signed.ts";
import { fieldsOf } from "./server.ts";
import { ANN, BOB, CAT, copy, DAN, Device, DM, EVE, GROUP, HONEST, World } from "./world.ts";

vi.mock(import("@noble/curves/ed25519.js"), async (real) => (await import("./shortcuts.ts")).fastCurves(await real()));
vi.mock(import("../../src/core/e2ee/envelope.ts"), async (real) => (await import("./shortcuts.ts")).cheapEnvelope(await real()));

async function couple() {
  const world = new World();
  const [ann, bob] = [await world.person(ANN), await world.person(BOB)];
  await world.encrypt(DM, ann, bob);
  return { world, ann, bob, first: await ann.send(DM) };
}

async function sendAfterTap(device: Device, channel: string) {
  await device.in(channel).accept(await device.doubts(channel));
  return device.send(channel);
}

type Couple = Awaited<ReturnType<typeof couple>>;

/** Each prepares an action, and returns it with a check of its result. */
const ACTIONS: Record<string, (made: Couple) => Promise<[() => Promise<unknown>, () => Promise<void>]>> = {
  async "setting up"({ world }) {
    const cat = new Device(world, CAT);
    const check = async () => expect(world.server.keysOf(CAT).cards).toEqual([(await cat.keys()).card]);
    return [() => cat.account.createKey(null, ""), check];
  },
  async "replacing the key"({ world, ann, first }) {
    const replaces = ann.account.currentCard;
    async function check() {
      expect(world.server.keysOf(ANN).cards.slice(1)).toEqual([(await ann.keys()).card]);
      expect(await (await world.typed(ANN, ann.state.dmKey)).reads(first)).toBe(true);
    }
    return [() => ann.account.createKey(replaces, ""), check];
  },
  async "starting a group and adding to it"({ world, ann, bob }) {
    const cat = await world.person(CAT);
    world.server.channel(GROUP).members = [ANN, BOB];
    async function act() {
      await ann.in(GROUP).start();
      await ann.in(GROUP).add(CAT);
    }
    async function check() {
      for (const device of [ann, bob]) expect(await cat.reads(await device.send(GROUP))).toBe(true);
    }
    return [act, check];
  },
  async "accepting a changed key"({ ann, bob }) {
    await bob.createKey();
    return [() => sendAfterTap(ann, DM), async () => expect(await bob.reads(await ann.send(DM))).toBe(true)];
  },
};

test.for(Object.entries(ACTIONS))(
  "%s succeeds when repeated after any request fails or loses its response",
  async ([, prepare]) => {
    for (const isServed of [false, true]) {
      for (let failing = 0, hasFailed = true; hasFailed; failing += 1) {
        const made = await couple();
        const [act, check] = await prepare(made);
        let count = 0;
        made.world.network = (_request, serve) => {
          if (count++ !== failing) return serve();
          if (isServed) serve();
          throw new Refusal(0, 0, "No response");
        };
        await act().catch(act);
        hasFailed = count > failing;
        made.world.network = HONEST;
        await check();
      }
    }
  },
);

test("of two devices that set up at once, one wins and the other asks for its key", async () => {
  const world = new World();
  const devices = [new Device(world, ANN), new Device(world, ANN)];
  await Promise.allSettled(devices.map(({ account }) => account.createKey(null, "")));
  expect(world.server.keysOf(ANN).cards).toHaveLength(1);
  expect((await Promise.all(devices.map(({ account }) => account.sync()))).toSorted()).toEqual(["locked", "ready"]);
});

// Matrix's usual causes of "unable to decrypt": element-meta#1893, #2421 and #2327.
test("messages that arrive while no device is running open on a new one, with the saved key alone", async () => {
  const { world, ann, bob, first } = await couple();
  const phone = await world.typed(BOB, bob.state.dmKey);
  const later = await ann.send(DM);
  const tablet = await world.typed(BOB, bob.state.dmKey);
  for (const device of [phone, tablet]) expect([await device.reads(first), await device.reads(later)]).toEqual([true, true]);
});

test("the history survives a device that is lost right after it has replaced the key", async () => {
  const { world, bob, first } = await couple();
  world.network = (request, serve) => {
    const response = serve();
    if (request.method === "POST") world.network = () => Promise.reject(new Refusal(0, 0, "Offline"));
    return response;
  };
  await bob.createKey();
  world.network = HONEST;
  expect(await (await world.typed(BOB, bob.state.dmKey)).reads(first)).toBe(true);
});

test("a message opens without any request, though its sender has left and has started over", async () => {
  const { world, bob, first } = await couple();
  await world.person(ANN);
  world.remove(DM, ANN);
  world.network = () => Promise.reject(new Refusal(0, 0, "Offline"));
  expect(await bob.reads(first)).toBe(true);
});

test("a sender who hasn't heard of a new key or member is stopped before anybody misses a message", async () => {
  const { world, ann, bob } = await couple();
  const cat = await world.person(CAT);
  await world.encrypt(GROUP, ann, bob);
  await bob.in(GROUP).add(CAT);
  expect(await cat.reads(await ann.send(GROUP))).toBe(true);
  const newBob = await world.person(BOB);
  expect(await ann.doubts(DM)).toMatchObject([{ kind: "changed", user: BOB }]);
  expect(await newBob.reads(await sendAfterTap(ann, DM))).toBe(true);
  expect(await ann.doubts(GROUP)).toEqual([]);
});

test("a key that is found after starting over reopens its history on every device, and replaces nothing", async () => {
  const { world, bob, first } = await couple();
  const fresh = await world.person(BOB);
  const { dmKey } = fresh.state;
  expect(await fresh.reads(first)).toBe(false);
  expect(await fresh.account.unlock(bob.state.dmKey ?? "")).toBe("accepted");
  expect([await fresh.account.sync(), fresh.state.dmKey]).toEqual(["ready", dmKey]);
  expect(await (await world.typed(BOB, dmKey)).reads(first)).toBe(true);
});

test("a typo or another account's key changes nothing", async () => {
  const { ann, bob } = await couple();
  const before = copy(ann.state);
  const results = ["ABCD", bob.state.dmKey ?? "", generateDmKey()].map((typed) => ann.account.unlock(typed));
  expect(await Promise.all(results)).toEqual(["typo", "foreign", "foreign"]);
  expect(ann.state).toEqual(before);
});

test("a device with a replaced key still reads, and sends only once it has the new one", async () => {
  const { world, ann, first } = await couple();
  const old = world.linked(ann);
  await ann.createKey();
  expect([await old.account.sync(), await old.reads(first)]).toEqual(["outdated", true]);
  expect(await old.doubts(DM)).toEqual([{ kind: "own", user: ANN }]);
  expect(await new Device(world, ANN).doubts(DM)).toEqual([{ kind: "own", user: ANN }]);
  old.account.merge(ann.state);
  expect(await old.doubts(DM)).toEqual([]);
});

test("after a restore, the newest key is published again, even by a device that got it only since", async () => {
  const { world, ann, bob, first } = await couple();
  const old = world.linked(ann);
  const backup = copy(world.server.data);
  await ann.createKey();
  await sendAfterTap(bob, DM);
  world.server.data = backup;
  expect(await bob.in(DM).review()).toMatchObject({ questions: [{ kind: "stale", user: ANN }] });
  old.account.merge(ann.state);
  expect(await old.account.sync()).toBe("unpublished");
  await old.account.republish("");
  expect([await ann.account.sync(), await bob.doubts(DM)]).toEqual(["ready", []]);
  expect(await (await world.typed(ANN, ann.state.dmKey)).reads(first)).toBe(true);
});

test("somebody whom a restore has removed can be added again without questions", async () => {
  const { world, ann, bob } = await couple();
  await world.person(CAT);
  await world.encrypt(GROUP, ann, bob);
  const backup = copy(world.server.data);
  await ann.in(GROUP).add(CAT);
  await bob.send(GROUP);
  world.server.data = backup;
  await bob.send(GROUP);
  await ann.in(GROUP).add(CAT);
  expect([await ann.doubts(GROUP), await bob.doubts(GROUP)]).toEqual([[], []]);
});

test("the answer to an old question doesn't retire the key that has come since", async () => {
  const { world, ann, bob } = await couple();
  const laptop = world.linked(ann);
  await bob.createKey();
  const oldQuestions = await laptop.doubts(DM);
  await bob.createKey();
  await sendAfterTap(ann, DM);
  await laptop.account.sync();
  await laptop.in(DM).accept(oldQuestions);
  expect(await laptop.doubts(DM)).toEqual([]);
});

test("an addition by a member's new key needs only the question about that key", async () => {
  const { world, ann, bob } = await couple();
  await world.person(DAN);
  await world.encrypt(GROUP, ann, bob);
  await bob.createKey();
  await bob.in(GROUP).add(DAN);
  const questions = await ann.doubts(GROUP);
  expect(questions).toMatchObject([{ kind: "changed", user: BOB }]);
  await ann.in(GROUP).accept(questions);
  expect(await ann.doubts(GROUP)).toEqual([]);
});

test("a new member gets no earlier message, not even through an edit, and one who has left gets no edit", async () => {
  const { world, ann, bob } = await couple();
  const [cat, dan] = [await world.person(CAT), await world.person(DAN)];
  await world.encrypt(GROUP, ann, bob, cat);
  const original = await ann.send(GROUP);
  await ann.in(GROUP).add(DAN);
  world.remove(GROUP, CAT);
  const edit = await ann.send(GROUP, { roster: original.roster, revision: 1 });
  expect(await Promise.all([ann, bob, cat, dan].map((device) => device.reads(edit)))).toEqual([true, true, false, false]);
  expect(await openMessage(edit.ciphertext, GROUP, ANN, ann.state.identities)).toMatchObject({
    body: { roster: original.roster },
  });
  expect(await dan.reads(original)).toBe(false);
  await expect(ann.send(GROUP, { roster: "unknown", revision: 1 })).rejects.toThrow("roster is missing");
});

test("nobody is added or starts without a card", async () => {
  const { world, ann, bob } = await couple();
  await world.encrypt(GROUP, ann, bob);
  const missing = { questions: [{ kind: "missing", user: CAT }] };
  await expect(ann.in(GROUP).add(CAT)).rejects.toMatchObject(missing);
  await expect(world.encrypt("30", ann, new Device(world, CAT))).rejects.toMatchObject(missing);
});

test("a usual message takes one request, and a repeated tap stores no second roster", async () => {
  const { world, ann, bob } = await couple();
  await bob.in(DM).start();
  await ann.in(DM).add(BOB);
  await ann.in(DM).accept([]);
  expect(world.server.channel(DM).rosters).toHaveLength(1);
  const network = vi.fn(HONEST);
  world.network = network;
  await ann.send(DM);
  expect(network).toHaveBeenCalledOnce();
});

test("a member who is added while a review is under way isn't taken for one who has left", async () => {
  const { world, ann, bob } = await couple();
  await world.person(CAT);
  await world.encrypt(GROUP, ann, bob, await world.person(DAN));
  // The departure makes the review sync, and read the listing again.
  world.remove(GROUP, DAN);
  let listings = 0;
  world.network = async ({ path }, serve) => {
    const response = serve();
    if (path.endsWith("/rosters") && (listings += 1) === 2) await ann.in(GROUP).add(CAT);
    return response;
  };
  await ann.in(GROUP).review();
  expect(await ann.doubts(GROUP)).toEqual([]);
});

test("additions raise no questions across automatic rosters, or for those who join later or start over", async () => {
  const { world, ann, bob } = await couple();
  const [dan, eve] = [await world.person(DAN), await world.person(EVE)];
  await world.encrypt(GROUP, ann, bob, eve);
  await world.person(CAT);
  world.remove(GROUP, EVE);
  await ann.send(GROUP);
  await ann.in(GROUP).add(CAT);
  await ann.in(GROUP).add(DAN);
  expect([await bob.doubts(GROUP), await dan.doubts(GROUP)]).toEqual([[], []]);
  expect(bob.state.contacts.conversations[GROUP]?.additions).toHaveLength(3);
  world.remove(GROUP, CAT);
  await ann.createKey();
  await ann.in(GROUP).add(EVE);
  expect(await (await world.person(BOB)).doubts(GROUP)).toEqual([]);
});

test("a return counts on all devices, though only one of them saw the departure", async () => {
  const { world, ann, bob } = await couple();
  await world.encrypt(GROUP, ann, bob, await world.person(CAT));
  const laptop = world.linked(ann);
  world.remove(GROUP, CAT);
  laptop.seeRemoval(GROUP, CAT);
  await bob.in(GROUP).add(CAT);
  expect([await ann.doubts(GROUP), await laptop.doubts(GROUP)]).toEqual([[], []]);
});

test("a person's own addition counts on their other devices, even if the chain is broken", async () => {
  const { world, ann, bob } = await couple();
  await world.person(CAT);
  await world.encrypt(GROUP, ann, bob);
  const laptop = world.linked(ann);
  world.server.channel(GROUP).rosters.push("junk");
  await ann.in(GROUP).add(CAT);
  expect(await laptop.doubts(GROUP)).toEqual([]);
});

test("later rosters keep the start, and a first one after a restore names the newest plain message", async () => {
  const { world, ann, bob } = await couple();
  const channel = world.server.channel(DM);
  world.server.lastMessageId = "200";
  await bob.createKey();
  await bob.send(DM);
  expect(channel.rosters.map((roster) => fieldsOf(roster).start)).toEqual(["100", "100"]);
  channel.rosters = [];
  await sendAfterTap(ann, DM);
  expect(channel.rosters.map((roster) => fieldsOf(roster).start)).toEqual(["200"]);
});

test("a device that last saw the conversation plain sends once another has encrypted it", async () => {
  const { world, ann } = await couple();
  const laptop = world.linked(ann);
  world.server.channel(GROUP).members = [ANN, BOB];
  await laptop.in(GROUP).review();
  await ann.in(GROUP).start();
  await laptop.account.sync();
  expect(await laptop.doubts(GROUP)).toEqual([]);
});

test("a device edits a message that another has sent under a newer roster", async () => {
  const { world, ann, bob } = await couple();
  await world.person(CAT);
  await world.encrypt(GROUP, ann, bob);
  await bob.in(GROUP).add(CAT);
  const { roster } = await world.linked(ann).send(GROUP);
  expect(await bob.reads(await ann.send(GROUP, { roster, revision: 1 }))).toBe(true);
});

test("a first roster that only the server accepts doesn't stop the other members", async () => {
  const { world, ann, bob } = await couple();
  const cat = await world.person(CAT);
  world.server.channel(GROUP).members = [ANN, BOB, CAT];
  const members = [ANN, BOB, CAT].map((user) => world.server.cardOf(user));
  const fields = { previous: null, members, added: [], start: "100", padding: Array.from({ length: 100 }, () => []) };
  await cat.account.call("POST", `/channels/${GROUP}/rosters`, {
    roster: sign(await cat.keys(), "hearth.roster.1", GROUP, fields),
  });
  expect((await ann.in(GROUP).review()).rosters).toEqual([]);
  expect(await bob.reads(await ann.send(GROUP))).toBe(true);
  expect(await ann.reads(await bob.send(GROUP))).toBe(true);
});

test.for([false, true])("a replaced key opens nothing that is sent to the new one (after a failure: %s)", async (fails) => {
  const { world, ann, bob } = await couple();
  const { dmKey: stolen } = ann.state;
  world.network = async (request, serve) => {
    if (request.method !== "POST") return serve();
    world.network = HONEST;
    // Another tab syncs, or the page does after the failure.
    await ann.account.sync();
    if (fails) throw new Refusal(400, 0, "Wrong password");
    return serve();
  };
  await ann.createKey().catch(() => ann.createKey());
  const message = await sendAfterTap(bob, DM);
  const thief = await world.typed(ANN, stolen);
  expect([await ann.reads(message), await thief.reads(message)]).toEqual([true, false]);
});

test("a transfer doesn't lose a key whose publication got no response", async () => {
  const { world, ann, bob } = await couple();
  world.network = (request, serve) => {
    const response = serve();
    if (request.method === "POST") throw new Refusal(0, 0, "No response");
    return response;
  };
  await expect(ann.createKey()).rejects.toThrow("No response");
  world.network = HONEST;
  const message = await sendAfterTap(bob, DM);
  ann.account.merge((await world.person(ANN)).state);
  expect(await ann.reads(message)).toBe(true);
});
