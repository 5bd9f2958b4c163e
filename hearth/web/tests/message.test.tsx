// @vitest-environment happy-dom
// A message's toolbar and files, and the lists that wait for the server.
import { cleanup, fireEvent, render, screen } from "@solidjs/testing-library";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { MemberRow } from "../src/parts/guilds/MemberList.tsx";
import { MessageEditor } from "../src/parts/messages/editor/MessageEditor.tsx";
import { Message } from "../src/parts/messages/Message.tsx";
import { doomed } from "../src/parts/messages/messageMenu.ts";
import { Saved } from "../src/parts/notifications/inbox/Saved.tsx";
import { connectionIs } from "../src/store/users/session.ts";
import { ann, loadHistory, logIn, M1, message, storedChannel, TEXT } from "./support/session.ts";

// Lazy imports are compiled on first use, which is slow on a busy machine.
const SLOW = { timeout: 30_000 };
const ignore = () => {};

beforeEach(() => {
  vi.stubGlobal("fetch", () => Promise.reject(new TypeError("offline")));
  logIn();
  connectionIs("ready");
});

afterEach(async () => {
  cleanup();
  await vi.dynamicImportSettled();
});

test.each([
  ["mouse", true],
  ["key", true],
  ["touch", false],
])("a message reached by %s has a toolbar: %s", (pointerType, hasToolbar) => {
  loadHistory(message(M1));
  render(() => <Message id={M1} channel={storedChannel(TEXT)} head marked={false} reachable onFocus={ignore} onJump={ignore} />);
  const article = screen.getByRole("article");
  if (pointerType === "key") fireEvent.keyDown(document.body, { key: "Tab" });
  else for (const name of ["pointerEnter", "pointerDown", "pointerUp"] as const) fireEvent[name](article, { pointerType });
  fireEvent.focusIn(article);
  expect(screen.queryByRole("group", { name: "Message actions" }) !== null).toBe(hasToolbar);
});

test("removing all that a message has asks to delete it", async () => {
  const attachments = [{ id: "1", filename: "wrong.pdf" }];
  render(() => <MessageEditor message={message(M1, { author: ann, content: "", attachments })} onDone={ignore} />);
  fireEvent.click(await screen.findByLabelText("Remove wrong.pdf", {}, SLOW));
  expect(doomed()?.id).toBe(M1);
});

test("offline, missing members and saved messages have no placeholder", async () => {
  connectionIs("waiting");
  render(() => [<MemberRow item={undefined} />, <Saved />]);
  expect((await screen.findByRole("alert")).textContent).toContain("Can't reach the server");
  expect(document.body.textContent).toContain("This will load when you reconnect.");
  connectionIs("ready");
  expect(document.body.textContent).not.toContain("This will load when you reconnect.");
});
