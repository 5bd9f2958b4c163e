// @vitest-environment happy-dom
import { createRoot } from "solid-js";
import { beforeEach, expect, test, vi } from "vitest";
import {
  GUILD,
  logIn,
  M1,
  M2,
  M3,
  message,
  OTHER_TEXT,
  receive,
  storedChannel,
  TEXT,
} from "../../../../tests/support/session.ts";
import { idAt } from "../../../core/api/snowflake.ts";
import { serverNow } from "../../../core/time/serverClock.ts";
import { place } from "../../../store/messages/messages.ts";
import { lastRead } from "../../../store/notifications/reads.ts";
import { connectionIs } from "../../../store/users/session.ts";
import { commandFor } from "./keys.ts";
import { createPass } from "./pass.ts";
import { trackProgress } from "../../messages/timeline/progress.ts";

vi.hoisted(() => vi.useFakeTimers());

beforeEach(() => {
  logIn();
  connectionIs("ready");
  vi.stubGlobal("fetch", () => Promise.resolve(new Response(null, { status: 204 })));
  receive("MESSAGE_CREATE", message(M3));
  receive("MESSAGE_CREATE", message(M1, { channel_id: OTHER_TEXT }));
});

function open(ids: string[], more = {}) {
  const page = ids.map((id) => message(id));
  place(TEXT, page, "newest", { atStart: true, atEnd: true, ...more });
  return trackProgress(storedChannel(TEXT), { maySkip: true });
}

test.each<[string, string[], object, string[][], string | undefined]>([
  ["ends at the last row on screen", [M1, M2, M3], {}, [[M1, M2]], M2],
  ["survives scrolling back", [M1, M2, M3], {}, [[M1], [M2, M3], [M1]], M3],
  ["may skip rows", [M1, M2, M3], {}, [[M1], [M3]], M3],
  ["needs the first unread message", [M1, M2, M3], {}, [[M2, M3]], undefined],
  ["distrusts a history that starts later", [M2, M3], { atStart: false }, [[M2, M3]], undefined],
  ["stops at a gap", [M1, M3], { gapAfter: M1 }, [[M1, M3]], M1],
  ["stops at the end of a page", [M1, M2], { atEnd: false }, [[M1, M2]], M2],
  ["covers a deleted newest message", [M1, M2], {}, [[M1, M2, "~pending"]], M3],
])("progress %s", (_, ids, more, screens, expected) => {
  expect(screens.map(open(ids, more)).at(-1)).toBe(expected);
});

test("a message that has only just arrived wasn't read", () => {
  const seen = open([M3]);
  const id = idAt(Math.floor(serverNow()));
  receive("MESSAGE_CREATE", message(id));
  expect(seen([M3, id])).toBe(M3);
  vi.advanceTimersByTime(2000);
  expect(seen([M3, id])).toBe(id);
});

test("a pass shows each conversation once, and undoes each step", async () => {
  const marks = () => [TEXT, OTHER_TEXT].map((id) => lastRead(storedChannel(id)));
  const before = marks();
  const pass = createRoot(createPass);
  pass.advance(M2);
  expect([pass.current(), pass.lastStep()?.result]).toEqual([OTHER_TEXT, "partial"]);
  pass.advance();
  expect([pass.current(), ...marks()]).toEqual([undefined, M2, before[1]]);
  await pass.undo();
  await pass.undo();
  expect([pass.current(), pass.remaining(), ...marks()]).toEqual([TEXT, 2, ...before]);
});

test("losing a conversation doesn't put the next one under the user's typing", () => {
  const pass = createRoot(createPass);
  receive("CHANNEL_DELETE", { id: TEXT, guild_id: GUILD });
  expect(pass.current()).toBe(TEXT);
  pass.advance();
  expect(pass.current()).toBe(OTHER_TEXT);
});

test.each([
  ["<div></div>", "read continue -"],
  ["<textarea data-composer></textarea>", "read - -"],
  ["<textarea data-composer>half a</textarea>", "- - -"],
  ["<textarea data-edit></textarea>", "- - -"],
])("the keys in %s", (html, expected) => {
  document.body.innerHTML = html;
  const commands: string[] = [];
  const target = document.body.firstChild as HTMLElement;
  target.addEventListener("keydown", (event) => commands.push(commandFor(event) ?? "-"));
  for (const key of ["ArrowRight", " ", "d"]) target.dispatchEvent(new KeyboardEvent("keydown", { key }));
  expect(commands.join(" ")).toBe(expected);
});

test("a message whose ID is ahead of the clock can be read", () => {
  const seen = open([M3]);
  const id = idAt(Math.floor(serverNow()) + 7_200_000);
  receive("MESSAGE_CREATE", message(id));
  expect(seen([M3, id])).toBe(id);
});
