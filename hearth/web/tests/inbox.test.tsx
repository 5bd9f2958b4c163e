// @vitest-environment happy-dom
// The inbox's rows, with the real stores and a scripted server.
import { cleanup, fireEvent, render, screen } from "@solidjs/testing-library";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { Mentions } from "../src/parts/notifications/inbox/Mentions.tsx";
import { Excerpt } from "../src/parts/notifications/inbox/Row.tsx";
import { connectionIs } from "../src/store/users/session.ts";
import { bob, GROUP, logIn, M1, M2, message, receive } from "./support/session.ts";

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
