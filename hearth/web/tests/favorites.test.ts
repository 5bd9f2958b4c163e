// @vitest-environment happy-dom
// Favorite channels and pinned DMs: their order, their limit, and changes from two devices.
import { beforeEach, expect, test, vi } from "vitest";
import { setFavorite } from "../src/actions/users/favorites.ts";
import { readAll } from "../src/store/shell/kept.ts";
import { favoriteIds, MAX_FAVORITES, sidebarDms, sidebarTree } from "../src/store/users/favorites.ts";
import { bob, channel, FORUM, GROUP, GUILD, logIn, message, receive, TEXT } from "./support/session.ts";

const DM = "17";

const share = (ids: string[]) => receive("USER_SETTINGS_UPDATE", { favorite_channels: ids });
const branches = () => sidebarTree(GUILD).map((branch) => branch.channels.map(({ id }) => id));
const manyIds = () => Array.from({ length: MAX_FAVORITES }, (_, index) => String(5000 + index));

let requests: string[] = [];

function answerWith(status: number, meanwhile = () => {}): void {
  vi.stubGlobal("fetch", (url: string, { method }: RequestInit) => {
    requests.push(`${method} ${url.split("/").at(-1)}`);
    meanwhile();
    return Promise.resolve(
      status === 204 ? new Response(null, { status }) : Response.json({ message: "No", code: 0 }, { status }),
    );
  });
}

beforeEach(() => {
  logIn();
  receive("CHANNEL_CREATE", { id: DM, type: 1, recipients: [bob] });
  requests = [];
});

test("a favorite is listed once, on top, until its channel goes", () => {
  share([FORUM]);
  expect(branches()[0]).toEqual([FORUM]);
  expect(branches().slice(1).flat()).not.toContain(FORUM);
  receive("CHANNEL_DELETE", channel(FORUM));
  expect(branches()[0]).toEqual([]);
});

test.each([
  [DM, GROUP],
  [GROUP, DM],
])("pinned %s stays above a new message in %s", (pinned, other) => {
  share([pinned]);
  receive("MESSAGE_CREATE", message("9000", { channel_id: other, guild_id: undefined }));
  expect(sidebarDms().map(({ id }) => id)).toEqual([pinned, other]);
});

test.each([
  [204, [DM, TEXT]],
  [400, [DM]],
])("the answer %i keeps what another device pinned meanwhile", async (status, expected) => {
  answerWith(status, () => share([DM]));
  const saving = setFavorite(TEXT, true).catch(() => {});
  expect([...favoriteIds()]).toEqual([TEXT]);
  await saving;
  expect([...favoriteIds()]).toEqual(expected);
});

test("the last of two quick changes wins", async () => {
  answerWith(204);
  await Promise.all([setFavorite(TEXT, true), setFavorite(TEXT, false)]);
  expect(requests).toEqual([`PUT ${TEXT}`, `DELETE ${TEXT}`]);
  expect([...favoriteIds()]).toEqual([]);
});

test("at the limit, only a channel that is gone makes room", async () => {
  answerWith(204);
  share(manyIds());
  for (const id of manyIds()) if (id !== "5007") receive("CHANNEL_CREATE", channel(id));
  await setFavorite(TEXT, true);
  await expect(setFavorite(FORUM, true)).rejects.toThrow("limit for favorites (100)");
  expect(requests).toEqual(["DELETE 5007", `PUT ${TEXT}`]);
});

test("favorites that were added offline outlive their page", async () => {
  vi.stubGlobal("fetch", () => new Promise(() => {}));
  for (const id of [FORUM, GROUP]) void setFavorite(id, true);
  await vi.waitFor(() => expect(Object.keys(readAll("unfinished."))).toHaveLength(2));
  // A new page doesn't know that the requests are under way.
  vi.resetModules();
  (await import("./support/session.ts")).logIn();
  answerWith(204);
  await (await import("../src/actions/messages/unfinished.ts")).sendUnfinished(() => {});
  expect(requests).toEqual([`PUT ${FORUM}`, `PUT ${GROUP}`]);
});
