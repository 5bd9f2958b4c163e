// @vitest-environment happy-dom
import { createComponent, render } from "solid-js/web";
import { expect, onTestFinished, test, vi } from "vitest";
import { GUILD, loadHistory, logIn, M1, M2, message, storedChannel, TEXT } from "../../../../tests/support/session.ts";
import { setLastMessage } from "../../../store/guilds/channels.ts";
import { setConfirmedFocus } from "../../../store/messages/focus.ts";
import { noteRead } from "../../../store/notifications/reads.ts";
import type { Place } from "./rows.ts";
import { Timeline } from "./Timeline.tsx";

vi.hoisted(() => vi.useFakeTimers());
vi.mock("./attention.ts", () => ({ attention: () => () => true }));
vi.mock("./Beginning.tsx", () => ({ Beginning: () => null }));
vi.mock("./Row.tsx", () => ({
  Row: (props: { key: string; place?: Place }) => () => (props.place?.fresh ? `divider ${props.key}` : ""),
}));

test.each([
  ["a late unread mark adds the divider", [], true],
  ["a message that arrives in view adds none", [TEXT], false],
])("%s", async (_, channels, hasDivider) => {
  logIn();
  setConfirmedFocus({ [GUILD]: { channels } });
  noteRead(TEXT, M1);
  loadHistory(message(M1), message(M2));
  onTestFinished(render(() => createComponent(Timeline, { channel: storedChannel(TEXT), name: "" }), document.body));
  await vi.advanceTimersByTimeAsync(100);
  setLastMessage(TEXT, M2);
  expect(document.body.textContent.includes(`divider ${M2}`)).toBe(hasDivider);
});
