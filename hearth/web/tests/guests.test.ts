// @vitest-environment happy-dom
// A guest's page: what it offers, what it stores, and how it reads the answers to a knock.
import { createRoot } from "solid-js";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { followVisit, knock, knockError, leaveVisit, outcome, setOutcome, visit } from "../src/actions/voice/guests/visit.ts";
import { request, useToken } from "../src/api/client.ts";
import { ALL, GUEST } from "../src/core/guilds/permissions.ts";
import { actionsOf } from "../src/parts/messages/messageMenu.ts";
import { userSections } from "../src/parts/users/menuItems.ts";
import { permissionsIn } from "../src/store/guilds/channels.ts";
import { members } from "../src/store/guilds/guilds.ts";
import { userName } from "../src/store/users/users.ts";
import { atPointer } from "../src/ui/Menu.tsx";
import {
  ann,
  bob,
  cat,
  channel,
  GUILD,
  guild,
  M1,
  member,
  message,
  ready,
  receive,
  role,
  storedChannel,
  VOICE,
} from "./support/session.ts";

vi.mock("../src/core/shell/storage.ts", () => ({ isGuestPage: true, storage: () => sessionStorage }));

const asGuest = (account: object) => ({ ...account, guest: true });
const replies: [status: number, body: object][] = [];
const send = vi.fn(async () => {
  const [status, body] = replies.shift() ?? [200, { state: "waiting" }];
  return Response.json(body, { status });
});

beforeEach(() => {
  vi.useFakeTimers();
  vi.stubGlobal("fetch", send);
  send.mockClear();
});
afterEach(() => void vi.useRealTimers());

function arrive(): void {
  const roles = [{ ...role(GUILD, "@everyone"), permissions: String(ALL) }];
  const present = [member(asGuest(ann)), member(bob), member(asGuest(cat))];
  const guilds = [guild(GUILD, { roles, members: present, channels: [channel(VOICE, { type: 2 })] })];
  receive("READY", ready({ user: asGuest(ann), guilds, private_channels: [] }));
}

test("a guest is offered only the call and its chat, whatever @everyone can do", () => {
  arrive();
  expect(permissionsIn(GUILD, storedChannel(VOICE), ann.id)).toBe(GUEST);
  expect(permissionsIn(GUILD, undefined, ann.id)).toBe(0n);
  const actions = actionsOf(message(M1, { author: ann, channel_id: VOICE }), storedChannel(VOICE));
  expect(Object.keys(actions)).toEqual(["react", "quick", "reply", "edit", "remove"]);
  const items = userSections({ id: bob.id, guildId: GUILD, at: atPointer(0, 0) }).flat();
  expect(items.flatMap((item) => (item ? item.text : []))).toEqual(["Profile"]);
});

test("other guests are no members", () => {
  arrive();
  receive("VOICE_STATE_UPDATE", { user_id: cat.id, guild_id: GUILD, channel_id: VOICE, member: member(asGuest(cat)) });
  expect(Object.keys(members[GUILD] ?? {})).toEqual([ann.id, bob.id]);
});

test("former guests can be told apart", () => {
  const deleted = (id: bigint, guest: boolean) =>
    userName({ username: `deleted_user_${id.toString(16)}`, global_name: null, guest });
  const names = [1n, 2n, 3n].map((ms) => deleted((ms + 2n ** 38n) << 22n, true));
  expect(new Set(names).size).toBe(3);
  expect(names[0]).toMatch(/^Former guest \d+$/);
  expect(deleted(1n, false)).toBe("Deleted user");
});

test("a guest doesn't ask for what the server would refuse", async () => {
  useToken("guest");
  await expect(request("GET", `/users/${bob.id}/profile`)).rejects.toMatchObject({ status: 403 });
  expect(send).not.toHaveBeenCalled();
  await request("GET", `/channels/${VOICE}/messages`);
  expect(send).toHaveBeenCalledOnce();
  useToken(null);
});

const WAITING: (typeof replies)[number] = [200, { state: "waiting" }];
const LIMITED: (typeof replies)[number] = [429, { retry_after: 600 }];

test.each<[string, typeof replies, string | undefined]>([
  ["a denial", [WAITING, [200, { state: "denied" }]], "denied"],
  ["a dead link", [WAITING, [404, { code: 10006 }]], "expired"],
  ["a visit that has ended", [[200, { state: "ended" }]], "over"],
  ["too many knocks", [LIMITED], "Too many people have asked to join. Try again in a few minutes."],
  ["a rate limit during the wait", [WAITING, LIMITED], "waiting"],
  ["a restart during the wait", [WAITING, [503, {}]], "waiting"],
])("a knock handles %s, and leaves the browser's account alone", async (_, answers, expected) => {
  localStorage.setItem("hearth.token", '"account"');
  setOutcome();
  createRoot((dispose) => {
    onTestFinished(dispose);
    followVisit("code");
  });
  replies.push(...answers);
  knock({ code: "code", name: "Maya", guildId: GUILD, channelId: VOICE, canRegister: true });
  await vi.advanceTimersByTimeAsync(5000);
  expect(outcome() ?? visit()?.stage ?? knockError()).toBe(expected);
  leaveVisit();
  expect(sessionStorage.getItem("hearth.visit")).toBeNull();
  expect(localStorage.getItem("hearth.token")).toBe('"account"');
});
