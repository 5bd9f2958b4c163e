// @vitest-environment happy-dom
import { expect, test, vi } from "vitest";
import { GUILD, logIn, M1, message, TEXT } from "../../../tests/support/session.ts";
import { place } from "../../store/messages/messages.ts";
import * as known from "../../store/shell/known.ts";
import { setPlace } from "../../store/shell/place.ts";
import { prepare } from "./offline.ts";

vi.hoisted(() => vi.useFakeTimers());
vi.mock("./worker.ts", () => ({ startWorker: () => Promise.resolve() }));

test("a channel that opened at its first unread message is cached", async () => {
  const save = vi.spyOn(known, "keepKnown");
  logIn();
  setPlace({ guild: GUILD, channel: TEXT, message: null });
  place(TEXT, [message(M1)], "around", { atEnd: false });
  await prepare();
  expect(save.mock.lastCall?.[0].channels).toMatchObject([{ id: TEXT, messages: JSON.stringify([message(M1)]) }]);
});
