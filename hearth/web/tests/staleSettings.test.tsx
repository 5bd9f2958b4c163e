// @vitest-environment happy-dom
// A page that lacks the account's settings, or has an old copy, never overwrites what another device has saved.
import { cleanup, fireEvent, render, screen } from "@solidjs/testing-library";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { endChecklist } from "../src/actions/guilds/firstSteps.ts";
import { setFavoriteEmoji } from "../src/actions/messages/favoriteEmojis.ts";
import { moveStep } from "../src/parts/guilds/railMoves.ts";
import { Preferences } from "../src/parts/notifications/Preferences.tsx";
import { notePreferences, preferences } from "../src/store/notifications/alerts.ts";
import { connectionIs } from "../src/store/users/session.ts";
import { settings } from "../src/store/users/settings.ts";
import Privacy from "../src/views/users/Privacy.tsx";
import { cat, GUILD, logIn, NEW, OTHER_GUILD, ready, receive } from "./support/session.ts";

const WORK = { days: [0, 1, 2, 3, 4], start: "09:00", end: "17:00" };
const NAP = { days: [6], start: "13:00", end: "14:00" };
const copyOf = <T,>(value: T): T => JSON.parse(JSON.stringify(value)) as T;
const DEFAULTS = copyOf({ ...settings, ...preferences });

/** The server's settings and preferences, whose names differ. */
let saved: object;
let isDown: boolean;

beforeEach(() => {
  isDown = false;
  saved = DEFAULTS;
  vi.stubGlobal("fetch", (url: string, { body }: RequestInit) => {
    if (!/(settings|preferences)$/.test(url)) return Promise.resolve(Response.json([]));
    if (isDown) return Promise.resolve(Response.json({}, { status: 500 }));
    saved = { ...saved, ...(JSON.parse((body as string | undefined) ?? "{}") as object) };
    return Promise.resolve(Response.json(saved));
  });
  logIn();
  connectionIs("ready");
  notePreferences(copyOf(DEFAULTS));
});

afterEach(cleanup);

const saveElsewhere = (change: object) => (saved = { ...saved, ...change });
const expectSaved = (expected: object) => vi.waitFor(() => expect(saved).toMatchObject(expected));

test("preferences that failed to load can't be edited until a retry works", async () => {
  receive("READY", ready({ user: cat }));
  saveElsewhere({ keywords: ["dune"] });
  isDown = true;
  render(() => <Preferences />);
  const retry = await screen.findByRole("button", { name: "Try again" });
  expect(screen.queryByLabelText("Keywords")).toBeNull();
  isDown = false;
  fireEvent.click(retry);
  expect(await screen.findByLabelText("Keywords")).toHaveProperty("value", "dune");
});

test("an edit of keywords or quiet hours keeps those of another device", async () => {
  notePreferences(copyOf({ ...DEFAULTS, keywords: ["old"], quiet_hours: [NAP] }));
  saveElsewhere({ keywords: ["old", "dune"], quiet_hours: [WORK, NAP] });
  render(() => <Preferences />);
  fireEvent.click(screen.getByRole("button", { name: "Remove these quiet hours" }));
  fireEvent.input(screen.getByLabelText("Keywords"), { target: { value: "new" } });
  fireEvent.submit(screen.getByLabelText("Keywords"));
  await expectSaved({ keywords: ["new", "dune"], quiet_hours: [WORK] });
});

test("a privacy switch keeps the restrictions of another device", async () => {
  saveElsewhere({ restricted_guilds: [NEW], friend_source_flags: { mutual_guilds: true } });
  render(() => <Privacy />);
  fireEvent.click(screen.getAllByRole("switch", { name: "Den" })[0] as Element);
  fireEvent.click(screen.getByRole("switch", { name: "Community members" }));
  const closed = { all: false, mutual_friends: false, mutual_guilds: false };
  await expectSaved({ restricted_guilds: [NEW, GUILD], friend_source_flags: closed });
});

test("favorite emoji, checklists and folders keep those of another device", async () => {
  const folder = { id: 5, name: "Work", color: null, guild_ids: [GUILD, OTHER_GUILD] };
  saveElsewhere({ favorite_emojis: ["🔥"], guild_checklists: [GUILD, NEW], guild_folders: [folder] });
  moveStep(GUILD, 1);
  await Promise.all([setFavoriteEmoji({ id: null, name: "🍞" }, true), endChecklist(GUILD)]);
  const moved = { ...folder, guild_ids: [OTHER_GUILD, GUILD] };
  await expectSaved({ favorite_emojis: ["🔥", "🍞"], guild_checklists: [NEW], guild_folders: [moved] });
});

test("a page that closes before it has the server's list still saves", async () => {
  const fetched = vi.spyOn(globalThis, "fetch").mockReturnValueOnce(new Promise(() => {}));
  void setFavoriteEmoji({ id: null, name: "🍞" }, true);
  await vi.waitFor(() => expect(fetched).toHaveBeenCalled());
  dispatchEvent(new Event("pagehide"));
  await expectSaved({ favorite_emojis: ["🍞"] });
});
