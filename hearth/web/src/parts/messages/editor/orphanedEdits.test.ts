// @vitest-environment happy-dom
import { createRoot } from "solid-js";
import { beforeEach, expect, test, vi } from "vitest";
import { ann, bob, loadHistory, logIn, M1, M2, message, receive, TEXT } from "../../../../tests/support/session.ts";
import { setUnsavedEdit, unsavedEdits } from "../../../store/messages/edits.ts";
import { draft, draftOf, leave, unsentIn } from "../../../store/messages/outbox.ts";
import { editing, setEditing } from "../../../store/messages/targets.ts";
import { keep, readAll } from "../../../store/shell/kept.ts";
import { connectionIs, ended } from "../../../store/users/session.ts";
import { say } from "../../../ui/toast.tsx";
import { rescueOrphanedEdits } from "./orphanedEdits.ts";

vi.mock("../../../ui/toast.tsx", () => ({ say: vi.fn<() => void>() }));

beforeEach(() => {
  for (const id of Object.keys(unsavedEdits)) setUnsavedEdit(id, undefined);
  localStorage.clear();
  vi.mocked(say).mockClear();
  leave();
  logIn();
  connectionIs("ready");
  return createRoot((dispose) => {
    rescueOrphanedEdits();
    return dispose;
  });
});

test.each([
  ["MESSAGE_DELETE", { id: M1 }],
  ["MESSAGE_DELETE_BULK", { ids: [M2, M1] }],
])("%s returns an edit's text to the message box", (name, payload) => {
  loadHistory(message(M1, { author: ann }));
  draft(TEXT, "next");
  setEditing(TEXT, M1);
  setUnsavedEdit(M1, { channelId: TEXT, text: "better" });
  receive(name, { channel_id: TEXT, ...payload });
  expect([draftOf(TEXT), editing(TEXT)]).toEqual(["better\nnext", null]);
  expect(readAll("edit.")).toEqual({});
  expect(say).toHaveBeenCalledOnce();
});

test("a reload opens an edit again, and a lost channel shows its text", () => {
  keep(`edit.${ann.id}.${M1}`, { channelId: TEXT, text: "better" });
  logIn();
  expect([editing(TEXT), unsentIn(TEXT)]).toEqual([M1, "better"]);
});

test("an edit returns if its message was deleted while the page was closed", async () => {
  vi.stubGlobal("fetch", () => Promise.resolve(new Response(JSON.stringify({ code: 10008 }), { status: 404 })));
  setUnsavedEdit(M1, { channelId: TEXT, text: "better" });
  loadHistory(message(M2));
  await vi.waitFor(() => expect(draftOf(TEXT)).toBe("better"));
});

test("an edit stays with its account", () => {
  keep(`edit.${bob.id}.${M2}`, { channelId: TEXT, text: "somebody else's" });
  logIn();
  setUnsavedEdit(M1, { channelId: TEXT, text: "better" });
  expect(unsentIn(TEXT)).toBe("better");
  ended("");
  expect(unsentIn(TEXT)).toBe("");
});
