// @vitest-environment happy-dom
// Every gateway event handler has a row in one of the tables, which asserts its effect.
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { setPlace } from "../../src/store/shell/place.ts";
import { ownEnded } from "../../src/store/voice/voice.ts";
import { eventHandlers } from "../support/apiUsage.ts";
import { logIn, receive } from "../support/session.ts";
import { botRows } from "./bots.ts";
import { channelRows } from "./channels.ts";
import { focusRows } from "./focus.ts";
import { guildRows } from "./guilds.ts";
import { messageRows } from "./messages.ts";
import { notificationRows } from "./notifications.ts";
import { userRows } from "./users.ts";
import { voiceRows } from "./voice.ts";

const rows = [botRows, channelRows, guildRows, messageRows, userRows, voiceRows, notificationRows, focusRows]
  .flatMap((table) => Object.entries(table))
  .flatMap(([file, events]) => Object.entries(events).map(([event, row]) => [file, event, row] as const));

beforeEach(() => {
  vi.useFakeTimers();
  vi.stubGlobal("fetch", () => Promise.reject(new TypeError("offline")));
  setPlace({ guild: null, channel: null, message: null });
  ownEnded();
  logIn();
});

afterEach(async () => {
  await vi.runOnlyPendingTimersAsync();
  vi.restoreAllMocks();
});

test("the tables list exactly the client's handlers", () => {
  expect(rows.map(([file, event]) => `${file} ${event}`).sort()).toEqual(eventHandlers().map((handler) => handler.join(" ")).sort());
});

test.each(rows)("%s handles %s", async (_file, event, row) => {
  // The server sends ephemeral messages as ordinary ones with a flag.
  const deliver = (payload: object) => receive(event.replace("EPHEMERAL_", ""), payload);
  let effects = 0;
  await row({
    sets(payload, read, expected) {
      expect(read(), "before the event").not.toEqual(expected);
      deliver(payload);
      expect(read()).toEqual(expected);
      effects += 1;
    },
    async eventuallySets(payload, read, expected) {
      await vi.runOnlyPendingTimersAsync();
      expect(read(), "before the event").not.toEqual(expected);
      deliver(payload);
      await vi.runOnlyPendingTimersAsync();
      expect(read()).toEqual(expected);
      effects += 1;
    },
    invalidates(payload, read) {
      const before = read();
      deliver(payload);
      expect(read()).not.toBe(before);
      effects += 1;
    },
    keeps(payload, read) {
      const before = JSON.stringify(read());
      deliver(payload);
      expect(JSON.stringify(read())).toBe(before);
    },
  });
  expect(effects, "asserted effects").toBeGreaterThan(0);
});
