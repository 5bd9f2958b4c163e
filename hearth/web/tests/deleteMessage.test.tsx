// @vitest-environment happy-dom
// The question before an author deletes their shared page, whose history may have other people's words.
import { cleanup, render, screen } from "@solidjs/testing-library";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import DeleteMessage from "../src/parts/messages/DeleteMessage.tsx";
import { ann, bob, GUILD, guild, logIn, M1, message, receive } from "./support/session.ts";

beforeEach(logIn);
afterEach(cleanup);

const page = { role_ids: [], version_id: M1, editor_id: ann.id, has_coauthors: false };

test.each([
  { earlier: ann, owner: ann, says: /can't be undone/, isRefused: false },
  { earlier: bob, owner: ann, says: /You can restore it/, isRefused: false },
  { earlier: bob, owner: bob, says: /only a moderator/, isRefused: true },
])("with a version by $earlier.username, the dialog says $says", async ({ earlier, owner, says, isRefused }) => {
  const versions = [{ author_id: ann.id }, { author_id: earlier.id }];
  vi.stubGlobal("fetch", () => Promise.resolve(Response.json(versions)));
  receive("GUILD_UPDATE", guild(GUILD, { owner_id: owner.id }));
  render(() => <DeleteMessage message={message(M1, { author: ann, page })} onClose={() => {}} />);
  expect(screen.queryByText(/undone|restore/)).toBeNull();
  await screen.findByText(says);
  expect(screen.getByText("Delete").closest("button")?.disabled).toBe(isRefused);
});
