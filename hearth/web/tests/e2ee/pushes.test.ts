// The service worker shows and answers encrypted messages, with real cryptography and the mock server.
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { Refusal } from "../../src/core/api/refusal.ts";
import { openMessage } from "../../src/core/e2ee/envelope.ts";
import type { Person } from "../../src/core/notifications/person.ts";
import * as e2ee from "../../src/worker/e2ee.ts";
import { clicked, show } from "../../src/worker/notices.ts";
import type { ClickEvent, Scope } from "../../src/worker/types.ts";
import type { StoredMessage } from "./server.ts";
import { ANN, BOB, CAT, type Device, GROUP, World } from "./world.ts";

const PATH = `/channels/@me/${GROUP}/500`;
const FALLBACK = "bob: New message and 2 more";

let world: World;
let ann: Device;
let bob: Device;
let person: Person | null;
/** The server's answers for the pushed message and for its channel. */
let pushed: StoredMessage;
let channel: object;
let scope: Scope;
const showNotification = vi.fn<(title: string, options: NotificationOptions) => Promise<void>>();
const server = vi.fn<(url: string, init: { method: string; body?: string }) => Promise<Response>>();

function serve(method: string, path: string, body?: object): unknown {
  if (path === `/channels/${GROUP}`) return channel;
  if (path.endsWith("/500")) return { id: "500", ciphertext: pushed.ciphertext, author: { id: pushed.user }, attachments: [] };
  return world.server.handle({ user: ANN, method, path, body }) ?? null;
}

/** Leave ann's keys for the worker, as her page does. */
function share(): void {
  const own = {
    user: ANN,
    keys: ann.state,
    channels: [GROUP],
    names: { [ANN]: "ann" },
    brief: { voice: "Voice", files: "File" },
  };
  person = { token: "secret", words: { failed: "failed" } as Person["words"], e2ee: own };
}

const shownBody = () => showNotification.mock.lastCall?.[1].body;

async function push(data: object = { encrypted: true, placeholder: "New message" }): Promise<string | undefined> {
  await show(scope, JSON.stringify({ notification: { title: "Group", body: FALLBACK, navigate: PATH, data } }));
  return shownBody();
}

function reply(data = {}): Promise<void> {
  const notification = { title: "Group", data: { path: PATH, ...data }, close() {} };
  return clicked(scope, { notification, action: "reply", reply: "marzipan" } as unknown as ClickEvent);
}

beforeEach(async () => {
  vi.clearAllMocks();
  // A busy machine must not run into the worker's two seconds.
  vi.useFakeTimers({ toFake: ["setTimeout"] });
  world = new World();
  [ann, bob] = [await world.person(ANN), await world.person(BOB)];
  await world.encrypt(GROUP, bob, ann);
  pushed = await bob.send(GROUP, { id: "first", content: `**Hi** <@${ANN}>,\nit was ||the butler|| $&` });
  channel = { roster: "abc" };
  share();
  scope = { e2ee, registration: { scope: "https://chat.example.org/", showNotification } } as unknown as Scope;
  vi.stubGlobal("caches", { open: async () => ({ match: async () => Response.json(person) }) });
  server.mockImplementation(async (url, { method, body }) => {
    try {
      return Response.json(serve(method, url.replace("/api/v10", ""), body && JSON.parse(body)));
    } catch (error) {
      return Response.json({ code: (error as Refusal).code }, { status: (error as Refusal).status });
    }
  });
  vi.stubGlobal("fetch", server);
});

afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
});

test("a push shows the text, without its spoilers", async () => {
  expect(await push()).toBe("bob: Hi @ann, it was ▒▒▒ $& and 2 more");
});

test("a push that hides the text isn't opened", async () => {
  expect(await push({ encrypted: true })).toBe(FALLBACK);
  expect(server).not.toHaveBeenCalled();
});

test.each<[string, () => unknown]>([
  ["no key", () => (person = null)],
  ["another author", () => (pushed = { ...pushed, user: ANN })],
  ["a key that nobody has accepted", () => bob.createKey().then(async () => (pushed = await bob.send(GROUP)))],
  [
    "a retired key",
    async () => {
      await bob.createKey();
      await ann.in(GROUP).accept(await ann.doubts(GROUP));
      share();
    },
  ],
  [
    "an author who has left",
    () => {
      ann.seeRemoval(GROUP, BOB);
      share();
    },
  ],
])("with %s, a push has no text", async (_, prepare) => {
  await prepare();
  expect(await push()).toBe(FALLBACK);
});

test("a silent server delays a push by two seconds", async () => {
  server.mockReturnValue(new Promise(() => {}));
  const shown = push();
  await vi.advanceTimersByTimeAsync(2000);
  expect(await shown).toBe(FALLBACK);
});

test("a reply is encrypted, and signs its target", async () => {
  await reply();
  const sent = world.server.data.messages.at(-1) as StoredMessage;
  const sealed = await openMessage(sent.ciphertext, GROUP, ANN, bob.state.identities);
  expect(sealed).toMatchObject({ body: { content: "marzipan", reply: `${BOB}:first` } });
  expect(JSON.stringify(server.mock.calls)).not.toContain("marzipan");
  expect(showNotification).not.toHaveBeenCalled();
});

test.each<[string, () => unknown, object?]>([
  ["the session has ended", () => (person = null)],
  ["the cryptography isn't loaded", () => delete scope.e2ee],
  ["a key has changed", () => bob.createKey()],
  ["the server has added a reader", () => world.person(CAT).then(() => world.server.channel(GROUP).members.push(CAT))],
  ["another device has replaced the key", () => world.linked(ann).createKey()],
  [
    "no page has shown the readers",
    () => {
      ann.state = { ...ann.state, contacts: { ...ann.state.contacts, conversations: {} } };
      share();
    },
  ],
  ["only the server knows of the encryption", () => delete person?.e2ee],
  [
    "only the page knows of the encryption",
    () => {
      channel = {};
      delete scope.e2ee;
    },
  ],
  [
    "only the push knows of the encryption",
    () => {
      channel = {};
      delete person?.e2ee;
    },
    { encrypted: true },
  ],
])("a reply stays on the device if %s", async (_, prepare, data = {}) => {
  await prepare();
  await reply(data);
  expect(shownBody()).toContain("marzipan");
  expect(server.mock.calls.filter(([url, { method }]) => method === "POST" && url.endsWith("/messages"))).toEqual([]);
});
