// @vitest-environment happy-dom
// The inbox's rows, with the real stores and a scripted server.
import { cleanup, fireEvent, render, screen } from "@solidjs/testing-library";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { Mentions } from "../src/parts/notifications/inbox/Mentions.tsx";
import { Excerpt } from "../src/parts/notifications/inbox/Row.tsx";
import { Saved } from "../src/parts/notifications/inbox/Saved.tsx";
import { Unread } from "../src/parts/notifications/inbox/Unread.tsx";
import { MessageCard } from "../src/parts/shell/Panel.tsx";
import { connectionIs } from "../src/store/users/session.ts";
import { bob, GROUP, logIn, M1, M2, message, receive, TEXT } from "./support/session.ts";

const dismiss = vi.fn<() => Response>();
const rows = () => screen.queryAllByRole("article");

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
  const undo = await screen.findByRole("button", { name: "Undo" });
  expect(rows()).toHaveLength(0);
  fireEvent.click(undo);
  await vi.waitFor(() => expect(undo.isConnected).toBe(false));
  expect(saves).toEqual([{ due_at }]);
  expect(rows()).toHaveLength(1);
});

test("Undo makes a conversation unread from where it was", async () => {
  receive("MESSAGE_ACK", { channel_id: TEXT, message_id: M1 });
  receive("MESSAGE_CREATE", message(M2));
  const fetched = vi.spyOn(globalThis, "fetch");
  render(() => <Unread />);
  fireEvent.click(screen.getByRole("button", { name: "Mark as read" }));
  expect(rows()).toHaveLength(0);
  const undo = screen.getByRole("button", { name: "Undo" });
  fireEvent.click(undo);
  await vi.waitFor(() => expect(undo.isConnected).toBe(false));
  expect(fetched).toHaveBeenCalledWith(expect.stringContaining(`/${TEXT}/messages/${M1}/ack`), expect.anything());
  expect(rows()).toHaveLength(1);
});
