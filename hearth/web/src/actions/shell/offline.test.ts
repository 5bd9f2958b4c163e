// @vitest-environment happy-dom
import { expect, test, vi } from "vitest";
import { GUILD, logIn, M1, M2, message, TEXT, THREAD } from "../../../tests/support/session.ts";
import { place } from "../../store/messages/messages.ts";
import * as known from "../../store/shell/known.ts";
import { setPlace } from "../../store/shell/place.ts";
import { prepare } from "./offline.ts";

vi.hoisted(() => vi.useFakeTimers());
vi.mock("./worker.ts", () => ({ installWorker: () => Promise.resolve() }));

test("a channel that opened at its first unread message is cached", async () => {
  const save = vi.spyOn(known, "keepKnown");
  logIn();
  setPlace({ guild: GUILD, channel: TEXT, message: null });
  place(TEXT, [message(M1)], "around", { atEnd: false });
  await prepare();
  expect(save.mock.lastCall?.[0].channels).toMatchObject([{ id: TEXT, messages: JSON.stringify([message(M1)]) }]);
});

test("a switch saves only its channel, and only if that changed", async () => {
  await prepare();
  const [saveAll, saveOne] = [vi.spyOn(known, "keepKnown").mockClear(), vi.spyOn(known, "keepChannel")];
  place(THREAD, [message(M2, { channel_id: THREAD })], "newest", { atEnd: true });
  for (const channel of [THREAD, TEXT, THREAD]) {
    setPlace({ guild: GUILD, channel, message: null });
    await vi.advanceTimersByTimeAsync(2000);
  }
  expect(saveOne.mock.calls.map(([record]) => record.channel.id)).toEqual([THREAD]);
  expect(saveAll).not.toHaveBeenCalled();
});
