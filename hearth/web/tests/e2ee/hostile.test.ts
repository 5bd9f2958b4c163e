// A server that lies. Nobody may gain a message without a member's tap, first contact aside.
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { Refusal } from "../../src/core/api/refusal.ts";
import { lockText } from "../../src/core/e2ee/envelope.ts";
import type { Card, Question } from "../../src/core/e2ee/types.ts";
import { Liar } from "./liar.ts";
import { fieldsOf } from "./server.ts";
import { shortcuts } from "./shortcuts.ts";
import { ANN, BOB, CAT, copy, DAN, type Device, DM, GROUP, HONEST, MAL, World } from "./world.ts";

vi.mock(import("@noble/curves/ed25519.js"), async (real) => (await import("./shortcuts.ts")).fastCurves(await real()));
vi.mock(import("../../src/core/e2ee/envelope.ts"), async (real) => (await import("./shortcuts.ts")).cheapEnvelope(await real()));

const KEYS_PATH = "/users/@me/dm-keys";

/** Ann, Bob and Cat have a group. Mal has an account, and shares its key with the server. */
async function group() {
  const world = new World();
  const [ann, bob, cat] = [await world.person(ANN), await world.person(BOB), await world.person(CAT)];
  const mal = await (await world.person(MAL)).keys();
  await world.encrypt(GROUP, ann, bob, cat);
  const liar = new Liar(world, GROUP);
  liar.keys.push(mal);

  /** Send, and expect these questions and no leak. */
  async function expectSafe(device: Device, ...questions: [Question["kind"], string][]) {
    expect((await device.doubts(GROUP)).map(({ kind, user }) => [kind, user])).toEqual(questions);
    expect(await liar.countReadable()).toBe(0);
  }
  return { world, ann, bob, cat, mal, liar, expectSafe };
}

/** Bob has added Mal, and Ann has seen Mal leave. */
async function afterRemoval() {
  const made = await group();
  await made.bob.in(GROUP).add(MAL);
  await made.ann.send(GROUP);
  made.world.remove(GROUP, MAL);
  await made.ann.send(GROUP);
  made.liar.takeOver().list(made.mal.card);
  return made;
}

describe("a new reader", () => {
  test("by the server's word is asked about, and one tap settles it for the group", async () => {
    const { ann, bob, mal, liar, expectSafe } = await group();
    liar.takeOver().list(mal.card);
    await expectSafe(ann, ["added", MAL]);
    await expect(ann.in(GROUP).add(DAN)).rejects.toMatchObject({ questions: [{ kind: "added" }] });
    await ann.in(GROUP).accept(await ann.doubts(GROUP));
    await ann.send(GROUP);
    await bob.in(GROUP).review();
    await bob.send(GROUP);
    expect(await liar.countReadable()).toBe(2);
  });

  test("can't sign themselves in, even in two steps by a card that is accepted elsewhere", async () => {
    const { world, ann, mal, liar, expectSafe } = await group();
    world.server.channel(DM).members = [ANN, MAL];
    await ann.in(DM).start();
    liar.takeOver().list(mal.card);
    liar.forge(mal);
    liar.forge(mal, { added: [MAL] });
    await expectSafe(ann, ["added", MAL]);
  });

  test.for([ANN, BOB])("can't be added by a forged key of person %s", async (user) => {
    const { ann, mal, liar, expectSafe } = await group();
    const fake = await liar.takeOver().fakeKeys(user);
    liar.list(mal.card);
    liar.forge(fake, { added: [MAL], members: [...liar.cards, fake.card] });
    await expectSafe(ann, ["added", MAL]);
  });

  test("can't be added by a member's stolen key once it is retired", async () => {
    const { ann, bob, mal, liar, expectSafe } = await group();
    const stolen = await bob.keys();
    await bob.createKey();
    await ann.in(GROUP).accept(await ann.doubts(GROUP));
    liar.takeOver().keys.push(stolen);
    liar.list(mal.card);
    liar.forge(stolen, { added: [MAL], members: [...liar.cards, stolen.card] });
    await expectSafe(ann, ["added", MAL]);
  });

  test("can't be added by a member whom the roster before has left out", async () => {
    const { world, ann, bob, cat, mal, liar, expectSafe } = await group();
    world.remove(GROUP, CAT);
    await bob.send(GROUP);
    liar.takeOver().list(mal.card);
    liar.forge(await cat.keys(), { added: [MAL], members: [...liar.cards, (await cat.keys()).card] });
    await expectSafe(ann, ["added", MAL]);
  });

  test("can't be added by a removed member in a fork from before the removal", async () => {
    const { ann, mal, liar, expectSafe } = await afterRemoval();
    const friend = await liar.fakeKeys(DAN);
    liar.listing.rosters.pop();
    liar.list(friend.card);
    liar.forge(mal, { added: [DAN] });
    liar.unlist(MAL);
    await expectSafe(ann, ["added", DAN]);
  });

  test("doesn't come in with somebody else's addition", async () => {
    const { ann, bob, mal, liar, expectSafe } = await group();
    const dan = await ann.world.person(DAN);
    liar.takeOver().list(mal.card);
    liar.list((await dan.keys()).card);
    liar.forge(await bob.keys(), { added: [DAN] });
    await expectSafe(ann, ["added", MAL]);
  });

  test("doesn't get a tap that was meant for another person or card", async () => {
    const { ann, mal, liar, expectSafe } = await group();
    liar.takeOver().list((await (await ann.world.person(DAN)).keys()).card);
    const seen = await ann.doubts(GROUP);
    liar.list(mal.card);
    await ann.in(GROUP).accept(seen);
    await expectSafe(ann, ["added", DAN], ["added", MAL]);
    liar.unlist(MAL);
    liar.list((await liar.fakeKeys(DAN)).card);
    await ann.in(GROUP).accept(seen);
    await expectSafe(ann, ["added", DAN]);
  });

  test("isn't let in by the tap on their changed key", async () => {
    const { ann, liar, expectSafe } = await afterRemoval();
    liar.list((await liar.fakeKeys(MAL)).card);
    await ann.in(GROUP).accept(await ann.doubts(GROUP));
    await expectSafe(ann, ["added", MAL]);
  });

  test("isn't let in by an old tap once another card of theirs is accepted", async () => {
    const { world, ann, liar } = await group();
    const dan = await world.person(DAN);
    liar.takeOver().list((await liar.fakeKeys(DAN)).card);
    const seen = await ann.doubts(GROUP);
    ann.account.remember({ contacts: { cards: { [DAN]: [(await dan.keys()).card] }, conversations: {} } });
    await ann.in(GROUP).accept(seen);
    expect(liar.rosters).toEqual([]);
  });

  test("whom the page doesn't show is neither written to nor trusted, even at first contact", async () => {
    const { world, mal, liar, expectSafe } = await group();
    const dan = await world.person(DAN);
    liar.takeOver().list((await dan.keys()).card);
    liar.list(mal.card);
    liar.forge(mal);
    world.shown = () => [ANN, BOB, CAT];
    await expectSafe(dan, ["unlisted", MAL]);
    // The service worker shows nobody, so it makes no first contact.
    world.shown = () => null;
    await expectSafe(dan, ["unlisted", ANN], ["unlisted", BOB], ["unlisted", CAT], ["unlisted", MAL]);
    expect(dan.state.contacts.conversations).toEqual({});
  });

  test("who arrives after a member's entry isn't part of that member's first contact", async () => {
    const { world, ann, mal, liar, expectSafe } = await group();
    const dan = await world.person(DAN);
    await ann.in(GROUP).add(DAN);
    liar.takeOver().list(mal.card);
    liar.forge(mal);
    await expectSafe(dan, ["added", MAL]);
  });

  test("isn't first contact on a second device, nor for the person who started", async () => {
    const { world, ann, mal, liar, expectSafe } = await group();
    const [starter, laptop] = [await world.person(DAN), world.linked(ann)];
    await world.encrypt(DM, ann, starter);
    const other = new Liar(world, DM).takeOver();
    other.listing.rosters = [];
    other.list(mal.card);
    other.forge(mal);
    expect(await laptop.doubts(DM)).toMatchObject([{ kind: "added", user: MAL }]);

    liar.takeOver().listing.rosters = [];
    liar.list((await starter.keys()).card);
    const lie = world.network;
    world.network = (request, serve, device) => {
      const response = lie(request, serve, device);
      if (request.method !== "POST" || !liar.listing.rosters.splice(0).length) return response;
      liar.list(mal.card);
      liar.forge(mal);
      return response;
    };
    await starter.in(GROUP).start();
    await expectSafe(starter, ["added", MAL]);
  });
});

describe("a removed member", () => {
  test("doesn't return when the chain is cut back to their addition", async () => {
    const { world, ann, liar, expectSafe } = await afterRemoval();
    liar.listing.rosters.pop();
    await expectSafe(ann, ["added", MAL]);
    await expectSafe(await world.typed(ANN, ann.state.dmKey), ["added", MAL]);
  });

  test("doesn't return when their addition is replayed at the end", async () => {
    const { ann, liar, expectSafe } = await afterRemoval();
    liar.listing.rosters.push(...liar.listing.rosters.slice(0, 2));
    await expectSafe(ann, ["added", MAL]);
  });

  test("doesn't return through the roster of a member who has missed the removal", async () => {
    const { ann, cat, liar, expectSafe } = await afterRemoval();
    liar.listing.rosters.pop();
    liar.unlist(BOB);
    await cat.in(GROUP).review();
    await cat.send(GROUP);
    expect(fieldsOf(liar.rosters[0] ?? "").members.map(({ user }) => user)).toContain(MAL);
    // No device can know of a removal that the server hides from it.
    expect(await liar.countReadable()).toBe(1);
    await expectSafe(ann, ["added", MAL]);
  });

  test("is dropped by a roster without them, whatever the server lists and later rosters name", async () => {
    const { bob, cat, mal, liar, expectSafe } = await afterRemoval();
    liar.forge(await bob.keys(), { added: [ANN] });
    liar.forge(mal, { added: [MAL] });
    await expectSafe(cat, ["added", MAL]);
  });

  test("stays out on a device that only syncs", async () => {
    const { world, ann, mal, liar, expectSafe } = await group();
    await ann.in(GROUP).add(MAL);
    await ann.account.sync();
    const listing = world.server.listing(GROUP);
    world.remove(GROUP, MAL);
    await ann.in(GROUP).review();
    Object.assign(liar.takeOver(), { listing }).list(mal.card);
    await expectSafe(await world.typed(ANN, ann.state.dmKey), ["added", MAL]);
  });

  test.for(["event", "page"])("gets nothing more once the %s shows the removal, even without a 409", async (source) => {
    const { world, ann, mal, liar, expectSafe } = await group();
    await ann.in(GROUP).add(MAL);
    liar.takeOver().list(mal.card);
    await ann.in(GROUP).review();
    if (source === "event") ann.seeRemoval(GROUP, MAL);
    else world.shown = () => [BOB, CAT];
    await expectSafe(ann, [source === "event" ? "added" : "unlisted", MAL]);
  });

  test("doesn't return through an addition that the server had refused and kept", async () => {
    const { world, ann, mal, liar, expectSafe } = await group();
    let spare = "";
    world.network = ({ path, body }, serve) => {
      if (spare || !path.includes("/recipients/")) return serve();
      spare = (body as { roster: string }).roster;
      throw new Refusal(500, 0, "Try again");
    };
    await expect(ann.in(GROUP).add(MAL)).rejects.toThrow("Try again");
    await ann.in(GROUP).add(MAL);
    world.remove(GROUP, MAL);
    await ann.send(GROUP);
    liar.takeOver().list(mal.card);
    liar.listing.rosters.splice(1, Infinity, spare);
    await expectSafe(ann, ["added", MAL]);
  });

  test.for([false, true])("isn't replayed to somebody who joined later (after their entry: %s)", async (isAppended) => {
    const { world, ann, mal, liar, expectSafe } = await afterRemoval();
    world.network = HONEST;
    world.shown = (channel) => world.server.channel(channel).members;
    const dan = await world.person(DAN);
    await ann.in(GROUP).add(DAN);
    const [first = "", addition = "", ...rest] = liar.takeOver().listing.rosters;
    liar.listing.rosters = [first, ...rest];
    await expectSafe(dan);
    liar.listing.rosters = isAppended ? [...rest, first, addition] : [first, addition];
    liar.list(mal.card);
    await expectSafe(dan, ["added", MAL]);
  });
});

describe("a card", () => {
  test("that is swapped is asked about, even with a roster that it has signed", async () => {
    const { ann, liar, expectSafe } = await group();
    const fake = await liar.takeOver().fakeKeys(BOB);
    liar.list(fake.card);
    liar.forge(fake, { added: [BOB] });
    await expectSafe(ann, ["changed", BOB]);
  });

  test("can't keep its signing key and change its recipient", async () => {
    const { ann, bob, mal, liar, expectSafe } = await group();
    liar.takeOver().list({ ...(await bob.keys()).card, recipient: mal.card.recipient });
    await expectSafe(ann, ["changed", BOB]);
  });

  test("can't stand in for another person, be listed twice, or be withheld", async () => {
    const { ann, mal, liar, expectSafe } = await group();
    for (const card of [mal.card, null, { user: BOB } as Card]) {
      liar.takeOver().unlist(BOB);
      liar.listing.members.push({ user: BOB, card });
      await expectSafe(ann, ["missing", BOB]);
      expect((await ann.in(GROUP).review()).readers).not.toContainEqual(mal.card);
    }
    liar.takeOver().listing.members.unshift({ user: BOB, card: (await liar.fakeKeys(BOB)).card });
    await expectSafe(ann, ["changed", BOB]);
  });

  test("that is forged for the sender gets no copy", async () => {
    const { ann, liar, expectSafe } = await group();
    const { card } = await liar.takeOver().fakeKeys(ANN);
    liar.listing.members.push({ user: ANN, card });
    await expectSafe(ann);
    liar.list(card);
    await expectSafe(ann, ["own", ANN]);
  });

  test("that a member's addition names isn't replaced by the server's", async () => {
    const { ann, bob, liar, expectSafe } = await group();
    await ann.world.person(DAN);
    await bob.in(GROUP).add(DAN);
    liar.takeOver().list((await liar.fakeKeys(DAN)).card);
    await expectSafe(ann, ["changed", DAN]);
  });

  test("that is known from elsewhere isn't swapped in a new conversation or an addition", async () => {
    const { world, ann, liar } = await group();
    const laptop = world.linked(ann);
    await world.encrypt(DM, ann, await world.person(DAN));
    const { card } = await liar.takeOver().fakeKeys(DAN);
    liar.answers[`/users/${DAN}/dm-card`] = { card };
    const changed = { questions: [{ kind: "changed", user: DAN }] };
    await expect(ann.in(GROUP).add(DAN)).rejects.toMatchObject(changed);
    world.server.channel("30").members = [ANN, DAN];
    new Liar(world, "30").takeOver().list(card);
    await expect(laptop.in("30").start()).rejects.toMatchObject(changed);
  });

  test.for([ANN, BOB])("of person %s gets nothing once another conversation has shown its replacement", async (user) => {
    const { world, ann, bob, liar, expectSafe } = await group();
    const owner = user === ANN ? ann : bob;
    await world.encrypt(DM, ann, bob);
    liar.takeOver().keys.push(await owner.keys());
    await ann.in(GROUP).review();
    await owner.createKey();
    await ann.in(DM).accept((await ann.in(DM).review()).questions);
    await expectSafe(ann, user === ANN ? ["own", ANN] : ["stale", BOB]);
    await ann.in(GROUP).accept([{ kind: "changed", user, card: liar.keys[1]?.card ?? (await owner.keys()).card }]);
    await expectSafe(ann, user === ANN ? ["own", ANN] : ["stale", BOB]);
  });
});

describe("a downgrade", () => {
  test("to no rosters keeps the conversation encrypted, and its members and start", async () => {
    const { ann, mal, liar, expectSafe } = await group();
    Object.assign(liar.takeOver().listing, { rosters: [], last_message_id: "999" });
    await expectSafe(ann);
    expect(ann.state.contacts.conversations[GROUP]?.start).toBe("100");
    liar.listing.rosters = [];
    liar.list(mal.card);
    await ann
      .in(GROUP)
      .start()
      .catch(() => {});
    await expectSafe(ann, ["added", MAL]);
  });

  test("to rosters that are invalid, or from another conversation, makes a new member sign one of the readers that their page shows", async () => {
    const { world, ann, liar, expectSafe } = await group();
    const dan = await world.person(DAN);
    await world.encrypt(DM, ann, dan);
    liar.takeOver().list((await dan.keys()).card);
    liar.listing.rosters = ["junk", ...world.server.channel(DM).rosters];
    await expectSafe(dan);
    expect(liar.rosters.map((roster) => fieldsOf(roster).members.map(({ user }) => user))).toEqual([[ANN, BOB, CAT, DAN]]);
  });

  test("to an invalid last roster is repaired by a new one", async () => {
    const { ann, liar, expectSafe } = await group();
    liar.takeOver().listing.rosters.push("junk");
    await expectSafe(ann);
    expect(liar.rosters).toHaveLength(1);
  });
});

describe("key files", () => {
  test("that are forged, swapped, cut, old or missing change nothing on a device", async () => {
    shortcuts.usesAge = true;
    onTestFinished(() => void (shortcuts.usesAge = false));
    const { world, ann, liar } = await group();
    const old = copy(world.server.keysOf(BOB));
    const stored = world.server.keysOf(ANN);
    const before = copy(ann.state);
    const forged = await lockText(
      JSON.stringify({ cards: {}, conversations: { 9: before.contacts.conversations[GROUP] } }),
      "guess",
    );
    const variants = [
      stored.files.map((file) => ({ ...file, data: forged })),
      stored.files.map((file) => ({ ...file, name: file.name === "keyring" ? "contacts" : "keyring" })),
      stored.files.map((file) => ({ ...file, data: file.data.slice(0, -8) })),
      old.files,
      [],
    ];
    for (const files of variants) {
      liar.takeOver().answers[KEYS_PATH] = { ...stored, files };
      await ann.account.sync().catch(() => {});
      expect(ann.state).toEqual(before);
    }
  });

  test("from before a removal don't bring the member back, also on a device that is added by QR code", async () => {
    const { world, ann, mal, liar, expectSafe } = await group();
    await ann.in(GROUP).add(MAL);
    await ann.account.sync();
    const [old, listing] = copy([world.server.keysOf(ANN), world.server.listing(GROUP)] as const);
    world.remove(GROUP, MAL);
    await ann.send(GROUP);
    Object.assign(liar.takeOver(), { listing });
    world.server.data.keys[ANN] = old;
    expect(liar.cards).toContainEqual(mal.card);
    await expectSafe(world.linked(ann), ["added", MAL]);
  });

  test("that name no card, another card or the cards in reverse neither erase nor replace the key", async () => {
    const { world, ann, liar } = await group();
    const retired = await ann.keys();
    await ann.createKey();
    const { dmKey } = ann.state;
    const { cards, files } = world.server.keysOf(ANN);
    for (const lie of [[], [...cards, (await liar.fakeKeys(ANN)).card], cards.toReversed()]) {
      liar.takeOver().answers[KEYS_PATH] = { cards: lie, files };
      expect(await ann.account.sync()).not.toBe("ready");
      await ann.account.unlock(retired.dmKey);
      expect(ann.state.dmKey).toBe(dmKey);
    }
  });
});
