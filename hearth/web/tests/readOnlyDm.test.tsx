// @vitest-environment happy-dom
// A DM between people who are no friends and share no community offers neither a message box nor a call.
import { cleanup, render, screen } from "@solidjs/testing-library";
import { afterEach, expect, test, vi } from "vitest";
import { ChannelType, RelationshipType } from "../src/core/api/types.ts";
import { Composer } from "../src/parts/messages/composer/Composer.tsx";
import { Header } from "../src/parts/shell/Header.tsx";
import { logIn, NEW, receive, storedChannel, user } from "./support/session.ts";

afterEach(cleanup);

test("a read-only DM has no call button until the two are friends", async () => {
  const stranger = user("9", "eve");
  vi.stubGlobal("fetch", () => Promise.resolve(Response.json({ user: stranger, mutual_guilds: [] })));
  logIn();
  receive("CHANNEL_CREATE", { id: NEW, type: ChannelType.DM, recipients: [stranger] });
  render(() => <Header title="eve" channel={storedChannel(NEW)} />);
  render(() => <Composer channel={storedChannel(NEW)} name="eve" />);
  await screen.findByText(/you can only read this conversation/);
  expect(screen.queryByRole("button", { name: "Call" })).toBeNull();
  receive("RELATIONSHIP_ADD", { id: stranger.id, type: RelationshipType.FRIEND, user: stranger });
  expect(screen.queryByRole("button", { name: "Call" })).not.toBeNull();
  expect(screen.queryByRole("textbox")).not.toBeNull();
});
