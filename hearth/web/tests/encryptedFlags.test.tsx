// @vitest-environment happy-dom
// A message that the server could have made up is flagged outside the timeline too.
import { cleanup, render } from "@solidjs/testing-library";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { Message } from "../src/core/api/types.ts";
import { beginConversation, NO_CONTACTS, NO_KEYS } from "../src/core/e2ee/contacts.ts";
import { e2ee } from "../src/i18n/e2ee.ts";
import { MessagePreview } from "../src/parts/messages/markup/Markdown.tsx";
import { firstLine } from "../src/parts/messages/markup/plainText.ts";
import { Scheduled } from "../src/parts/messages/scheduled/Scheduled.tsx";
import { MessageCard } from "../src/parts/shell/Panel.tsx";
import { keyStoreOf } from "../src/store/e2ee/keys.ts";
import type { ScheduledMessage } from "../src/store/messages/scheduled.ts";
import { myId } from "../src/store/users/session.ts";
import { bob, GROUP, logIn, M1, message } from "./support/session.ts";

vi.mock("../src/actions/e2ee/conversations.ts", () => ({ recheck: () => Promise.resolve() }));

const inGroup = (more = {}) => message(M1, { channel_id: GROUP, guild_id: undefined, author: bob, content: "hello", ...more });
const signedWith = (key: string) => inGroup({ sealed: { status: "open", body: { key, at: 0 }, signed: "" } });

beforeEach(() => {
  logIn();
  const contacts = beginConversation(NO_CONTACTS, GROUP, "0", [{ user: bob.id, key: "accepted", recipient: "" }], []);
  keyStoreOf(myId()).write({ ...NO_KEYS, contacts });
});
afterEach(() => {
  cleanup();
  vi.unstubAllGlobals();
});

test.each<[string, () => Message, string]>([
  ["a plain message", () => inGroup(), e2ee.flags.plain],
  ["a message under another key", () => signedWith("other"), e2ee.flags.unaccepted],
])("%s is flagged in notifications, previews and pins", async (_, make, flag) => {
  const shown = make();
  expect(firstLine(shown, undefined)).toBe(`(${flag}) hello`);
  expect(render(() => <MessagePreview message={shown} />).container.textContent).toBe(`(${flag}) hello`);
  const { container } = render(() => <MessageCard message={shown} />);
  await vi.waitFor(() => expect(container.textContent).toContain(flag));
});

test("a signed message, a notice and a new conversation's first message have no flag", () => {
  expect(firstLine(signedWith("accepted"), undefined)).toBe("hello");
  expect(firstLine(inGroup({ content: "", encryption: "started" }), undefined)).toMatch(/^[^(]+ encrypted this conversation/);
  keyStoreOf(myId()).write(NO_KEYS);
  expect(firstLine(signedWith("other"), undefined)).toBe("hello");
});

test("a plain scheduled message is flagged, and offers its encryption", async () => {
  const one: Partial<ScheduledMessage> = { id: M1, channel_id: GROUP, scheduled_at: new Date().toISOString(), content: "hello" };
  vi.stubGlobal("fetch", () => Promise.resolve(Response.json([{ ...one, attachments: [], sticker_items: [] }])));
  const { baseElement } = render(() => <Scheduled onClose={() => {}} />);
  await vi.waitFor(() => expect(baseElement.textContent).toContain(`${e2ee.flags.plain}hello${e2ee.encrypt}`));
});
