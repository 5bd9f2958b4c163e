// @vitest-environment happy-dom
// Which pages add the companion's game to their presence.
import { expect, test, vi } from "vitest";
import { keepStatus } from "../src/actions/users/presence.ts";
import { began, connectionIs } from "../src/store/users/session.ts";
import { logIn, receive } from "./support/session.ts";

const command = vi.hoisted(() => vi.fn<(op: number, presence: { activities: { name: string }[] }) => void>());
vi.mock("../src/actions/users/session.ts", () => ({ command, connection: null }));

const shown = () => command.mock.lastCall?.[1].activities.map(({ name }) => name);

function setVisibility(value: DocumentVisibilityState, isPhone: boolean): void {
  vi.stubGlobal("matchMedia", () => ({ matches: isPhone }));
  Object.defineProperty(document, "visibilityState", { value, configurable: true });
  dispatchEvent(new Event("visibilitychange"));
}

test("a page withdraws the game before it can freeze", () => {
  vi.useFakeTimers();
  began("token");
  logIn();
  connectionIs("ready");
  keepStatus();
  receive("VOICE_REMOTE_SIGNAL", { remote_id: "1", action: "activity", activity: { name: "Chess" } });
  setVisibility("hidden", true);
  expect(shown()).toEqual([]);
  setVisibility("visible", true);
  expect(shown()).toEqual(["Chess"]);
  setVisibility("hidden", false);
  expect(shown()).toEqual(["Chess"]);
  dispatchEvent(new Event("freeze"));
  expect(shown()).toEqual([]);
  dispatchEvent(new Event("resume"));
  expect(shown()).toEqual(["Chess"]);
});
