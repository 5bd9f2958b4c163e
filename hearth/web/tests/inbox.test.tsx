// @vitest-environment happy-dom
// The inbox's rows, with the real stores and a scripted server.
import { cleanup, fireEvent, render, screen } from "@solidjs/testing-library";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import Inbox from "../src/parts/notifications/inbox/Inbox.tsx";
import { Mentions } from "../src/parts/notifications/inbox/Mentions.tsx";
import { Excerpt } from "../src/parts/notifications/inbox/Row.tsx";
import { Saved } from "../src/parts/notifications/inbox/Saved.tsx";
import { Unread } from "../src/parts/notifications/inbox/Unread.tsx";
import { MessageCard } from "../src/parts/shell/Panel.tsx";
import { markGuildAsRead } from "../src/parts/notifications/reading.ts";
import { setConfirmedFocus } from "../src/store/messages/focus.ts";
import { totalMentions } from "../src/store/notifications/reads.ts";
import { connectionIs } from "../src/store/users/session.ts";
import {
  ann,
  bob,
  FORUM,
  GROUP,
  GUILD,
  logIn,
  M1,
  M2,
  message,
  NEW,
  OTHER_GUILD,
  OTHER_TEXT,
  receive,
  TEXT,
  THREAD,
  thread,
} from "./support/session.ts";

const dismiss = vi.fn<() => Response>();
const rows = () => screen.queryAllByRole("article");

async function undo(): Promise<void> {
  const button = screen.getByRole("button", { name: "Undo" });
  fireEvent.click(button);
  await vi.waitFor(() => expect(button.isConnected).toBe(false));
}

async function showMentions(): Promise<void> {
  render(() => (
    <aside>
      <Mentions />
    </aside>
  ));
  await screen.findAllByRole("article");
}

beforeEach(() => {
  dismiss.mockReset().mockImplementation(() => new Response(null, { status: 204 }));
  vi.stubGlobal("fetch", (_: string, { method }: RequestInit) =>
    Promise.resolve(method === "DELETE" ? dismiss() : Response.json([message(M2), message(M1)])),
  );
  logIn();
  connectionIs("ready");
});

afterEach(cleanup);

test("a held key clears only one row", async () => {
  await showMentions();
  screen.getAllByRole("link")[0]?.focus();
  for (const repeat of [false, true]) fireEvent.keyDown(document.activeElement as Element, { key: "d", code: "KeyD", repeat });
  expect(rows()).toHaveLength(1);
});

test("a mention that the server no longer lists can be cleared", async () => {
  dismiss.mockReturnValue(Response.json({ code: 10008, message: "Unknown Message" }, { status: 404 }));
  await showMentions();
  const [row] = rows();
  fireEvent.click(row?.querySelector("[data-clear]") as Element);
  await vi.waitFor(() => expect(row?.isConnected).toBe(false));
});

test("a row hides the group name that a blocked user chose", () => {
  const { container } = render(() => <Excerpt message={message(M1, { channel_id: GROUP, type: 4, content: "insult" })} />);
  expect(container.textContent).toContain("insult");
  receive("RELATIONSHIP_ADD", { id: bob.id, type: 2, user: bob });
  expect(container.textContent).not.toContain("insult");
});

test("a pin or a search result hides a blocked user's text until the reader asks", () => {
  receive("RELATIONSHIP_ADD", { id: bob.id, type: 2, user: bob });
  const { container } = render(() => <MessageCard message={message(M1, { content: "insult" })} />);
  expect(container.textContent).not.toContain("insult");
  fireEvent.click(screen.getByRole("button", { name: /^Blocked message/ }));
  expect(container.textContent).toContain("insult");
});

test("Undo brings back a saved message with its reminder", async () => {
  const due_at = new Date(Date.now() + 3_600_000).toISOString();
  const entry = { message: message(M1), save_data: { channel_id: TEXT, message_id: M1, due_at } };
  const saves: unknown[] = [];
  vi.stubGlobal("fetch", (_: string, { method, body }: RequestInit) => {
    if (method === "DELETE") return Promise.resolve(dismiss());
    if (method === "PUT") saves.push(JSON.parse(body as string));
    return Promise.resolve(Response.json(method === "PUT" ? entry : [entry]));
  });
  render(() => <Saved />);
  const row = await screen.findByRole("article");
  fireEvent.click(row.querySelector("[data-clear]") as Element);
  await screen.findByText("The message is no longer saved.");
  expect(rows()).toHaveLength(0);
  await undo();
  expect(saves).toEqual([{ due_at }]);
  expect(rows()).toHaveLength(1);
});

test("Undo brings back a dismissed mention", async () => {
  await showMentions();
  const fetched = vi.spyOn(globalThis, "fetch");
  fireEvent.click(rows()[0]?.querySelector("[data-clear]") as Element);
  await screen.findByText("The mention is removed from your inbox.");
  expect(rows()).toHaveLength(1);
  await undo();
  expect(fetched).toHaveBeenCalledWith(expect.stringContaining(`/mentions/${M2}`), expect.objectContaining({ method: "PUT" }));
  expect(rows()).toHaveLength(2);
});

/** Answer every request with `respond`, and return the bodies of the bulk read marks. */
function recordMarks(respond: (url: string) => Response = () => Response.json([])): object[] {
  const sent: object[] = [];
  vi.stubGlobal("fetch", (url: string, { body }: RequestInit) => {
    if (url.endsWith("/ack-bulk")) sent.push((JSON.parse(body as string) as { read_states: object }).read_states);
    return Promise.resolve(respond(url));
  });
  return sent;
}

test("Undo makes a conversation unread from where it was", async () => {
  receive("MESSAGE_ACK", { channel_id: TEXT, message_id: M1 });
  receive("MESSAGE_CREATE", message(M2));
  const sent = recordMarks();
  render(() => <Unread />);
  fireEvent.click(screen.getByRole("button", { name: "Mark as read" }));
  expect(rows()).toHaveLength(0);
  screen.getByText("#general is marked as read.");
  await undo();
  expect(sent.at(-1)).toEqual([{ channel_id: TEXT, message_id: M1, manual: true }]);
  await vi.waitFor(() => expect(rows()).toHaveLength(1));
});

function receiveMentionsEverywhere(): void {
  for (const id of [TEXT, THREAD, GROUP, OTHER_TEXT]) receive("MESSAGE_CREATE", message(M2, { channel_id: id, mentions: [ann] }));
}

test("Mark all as read takes one request, and so does its Undo", async () => {
  receiveMentionsEverywhere();
  setConfirmedFocus({ [OTHER_GUILD]: { channels: [] } });
  const sent = recordMarks();
  render(() => <Inbox />);
  fireEvent.click(screen.getByRole("button", { name: "Mark all as read" }));
  expect(totalMentions()).toBe(0);
  screen.getByText("4 conversations are marked as read.");
  await undo();
  expect(totalMentions()).toBe(4);
  expect(sent).toHaveLength(2);
  // The page doesn't know the newest message of a channel without events.
  expect(sent[0]).toContainEqual({ channel_id: OTHER_TEXT, message_id: M2, to_newest: true });
  expect(sent[0]).toContainEqual({ channel_id: TEXT, message_id: M2, to_newest: false });
  setConfirmedFocus({});
});

test("a refused Mark all as read leaves everything unread, and offers no Undo", async () => {
  receiveMentionsEverywhere();
  recordMarks(() => Response.json({ code: 50035, message: "Invalid Form Body" }, { status: 400 }));
  render(() => <Inbox />);
  fireEvent.click(screen.getByRole("button", { name: "Mark all as read" }));
  await vi.waitFor(() => expect(screen.queryByRole("button", { name: "Undo" })).toBeNull());
  expect(totalMentions()).toBe(4);
});

const CLOSED_THREAD = { id: NEW, guild_id: GUILD, parent_id: TEXT, last_message_id: M2, last_read_id: M1 };
const withClosedThread = (url: string) => Response.json(url.endsWith("/hidden-unread-states") ? [CLOSED_THREAD] : []);

test("Mark all as read counts the Unread list, and covers muted channels and closed threads too", async () => {
  receive("THREAD_CREATE", thread(M1, { parent_id: FORUM, newly_created: true, owner_id: bob.id }));
  receive("USER_GUILD_SETTINGS_UPDATE", { guild_id: OTHER_GUILD, muted: true, channel_overrides: [] });
  for (const id of [TEXT, OTHER_TEXT]) receive("MESSAGE_CREATE", message(M2, { channel_id: id }));
  const sent = recordMarks(withClosedThread);
  render(() => <Inbox />);
  fireEvent.click(screen.getByRole("radio", { name: "Unread" }));
  expect(rows()).toHaveLength(2);
  screen.getByText("New posts");
  fireEvent.click(screen.getByRole("button", { name: "Mark all as read" }));
  screen.getByText("2 conversations are marked as read.");
  await vi.waitFor(() => expect(sent.flat()).toMatchObject([TEXT, FORUM, OTHER_TEXT, NEW].map((id) => ({ channel_id: id }))));
  await undo();
  expect(sent.flat()).toContainEqual({ channel_id: NEW, message_id: M1, manual: true });
});

test("Mark all as read reports what it did when the list is empty", async () => {
  recordMarks(withClosedThread);
  render(() => <Inbox />);
  fireEvent.click(screen.getByRole("button", { name: "Mark all as read" }));
  await screen.findByText("1 conversation is marked as read.");
  await undo();
  const sent = recordMarks();
  const fetched = vi.spyOn(globalThis, "fetch");
  fireEvent.click(screen.getByRole("button", { name: "Mark all as read" }));
  await vi.waitFor(() => expect(fetched).toHaveResolved());
  expect([sent, screen.queryByRole("button", { name: "Undo" })]).toEqual([[], null]);
});

test("marking a community as read leaves the closed threads of others alone", async () => {
  receive("MESSAGE_CREATE", message(M2, { channel_id: OTHER_TEXT }));
  const sent = recordMarks(withClosedThread);
  markGuildAsRead(OTHER_GUILD);
  await new Promise((done) => setTimeout(done));
  await undo();
  expect(sent.flat()).not.toContainEqual(expect.objectContaining({ channel_id: NEW }));
});
