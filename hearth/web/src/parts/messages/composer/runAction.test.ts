// @vitest-environment happy-dom
import { beforeEach, expect, test, vi } from "vitest";
import { ann, loadHistory, logIn, M1, M2, message, storedChannel, TEXT } from "../../../../tests/support/session.ts";
import { MessageFlag } from "../../../core/api/types.ts";
import { queuedReactions } from "../../../actions/messages/unfinished.ts";
import { readAll } from "../../../store/shell/kept.ts";
import { runAction } from "./runAction.ts";

const REPLACE = { kind: "replace", search: "one", replacement: "uno" } as const;
const takeText = vi.fn<() => boolean>(() => true);

beforeEach(() => {
  vi.useFakeTimers();
  vi.stubGlobal("fetch", () => new Promise(() => {}));
  takeText.mockClear();
  logIn();
});

test("on a silent link, an edit is stored at once, and a second one can't undo it", async () => {
  loadHistory(message(M1, { author: ann, content: "one" }), message(M2));
  void runAction(REPLACE, storedChannel(TEXT), false, takeText);
  await vi.advanceTimersByTimeAsync(1);
  expect(Object.values(readAll("unfinished."))).toMatchObject([{ body: { content: "uno" } }]);
  await expect(runAction(REPLACE, storedChannel(TEXT), false, takeText)).rejects.toThrow(/sen[dt]/);
  expect(takeText).toHaveBeenCalledOnce();
});

test("on a silent link, a reaction to the last public message is stored at once", async () => {
  loadHistory(message(M1), message(M2, { flags: MessageFlag.EPHEMERAL }));
  void runAction({ kind: "react", emoji: "🎉" }, storedChannel(TEXT), false, takeText);
  await vi.advanceTimersByTimeAsync(1);
  expect(queuedReactions()).toMatchObject([{ id: M1 }]);
});

test("the text stays in the composer while the server looks for the message", async () => {
  void runAction(REPLACE, storedChannel(TEXT), false, takeText);
  await vi.advanceTimersByTimeAsync(1000);
  expect(takeText).not.toHaveBeenCalled();
});
