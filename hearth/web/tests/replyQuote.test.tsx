// @vitest-environment happy-dom
// The reply bar quotes its message, and shows no more of it than the timeline does.
import { cleanup, render, screen } from "@solidjs/testing-library";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { Replying } from "../src/parts/messages/composer/Replying.tsx";
import { setReplyingTo } from "../src/store/messages/targets.ts";
import { bob, GUILD, loadHistory, logIn, M1, M2, message, receive, TEXT } from "./support/session.ts";

const original = message(M1, { content: "it was ||the butler||" });

function replyToOriginal(): void {
  setReplyingTo(TEXT, original);
  render(() => <Replying guildId={GUILD} channelId={TEXT} />);
}

beforeEach(logIn);
afterEach(cleanup);

test("the quote follows edits, and hides spoilers and a blocked user's text", () => {
  loadHistory(original);
  replyToOriginal();
  expect(document.body.textContent).toContain("it was");
  expect(document.body.innerHTML).not.toContain("butler");
  expect(JSON.stringify(Object.values(localStorage))).not.toContain("it was");
  receive("MESSAGE_UPDATE", { ...original, content: "the gardener" });
  expect(document.body.textContent).toContain("gardener");
  receive("RELATIONSHIP_ADD", { id: bob.id, type: 2, user: bob });
  expect(document.body.textContent).not.toContain("gardener");
});

test("an unloaded message is fetched, and its text goes when it's deleted", async () => {
  vi.stubGlobal("fetch", () => Promise.resolve(Response.json(original)));
  loadHistory(message(M2));
  replyToOriginal();
  await screen.findByText(/it was/);
  receive("MESSAGE_DELETE_BULK", { channel_id: TEXT, ids: [M1] });
  expect(document.body.textContent).not.toContain("it was");
  expect(document.body.textContent).toContain("was deleted");
});
