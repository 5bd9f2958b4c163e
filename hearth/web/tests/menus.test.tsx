// @vitest-environment happy-dom
// What menus and pickers offer, and to whom.
import { cleanup, fireEvent, render, screen } from "@solidjs/testing-library";
import { createRoot } from "solid-js";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { menuOf } from "../src/parts/messages/ContextMenu.tsx";
import { Picker } from "../src/parts/messages/pickers/Picker.tsx";
import { Reactors } from "../src/parts/messages/reactions/Reactors.tsx";
import { question } from "../src/parts/shell/dialogs.ts";
import { setDeveloperMode } from "../src/store/shell/prefs.ts";
import { shorten } from "../src/ui/menus/shorten.ts";
import { ann, bob, GROUP, GUILD, logIn, M1, message, receive, storedChannel, TEXT } from "./support/session.ts";

const reacted = message(M1, { reactions: ["a", "b"].map((name) => ({ emoji: { id: null, name }, count: 1, me: false })) });
const becomeOwner = () => receive("GUILD_UPDATE", { id: GUILD, owner_id: ann.id });
const menu = (channelId: string = TEXT, row: Element = document.body) =>
  createRoot(() => menuOf(reacted, storedChannel(channelId), row));
const offers = (label: string, items = menu()) =>
  shorten(items, false)
    .flatMap((item) => item.items ?? item)
    .some(({ text }) => text === label);

beforeEach(logIn);
afterEach(cleanup);

test("a phone's message menu is short and grouped, and loses no action", () => {
  becomeOwner();
  const top = shorten(menu(), true);
  const rows = top.filter(({ tile }) => !tile).map(({ text, apart }) => (apart ? `| ${text}` : text));
  expect(rows).toEqual(["Reply", "Forward", "Select", "| Copy text", "| View reactions", "More", "| Delete"]);
  expect(top.flatMap((item) => item.items ?? item)).toHaveLength(menu().filter(({ hidden }) => !hidden).length);
});

test.each([true, false])("developer mode %s decides whether IDs are offered", (enabled) => {
  setDeveloperMode(enabled);
  expect(offers("Copy message ID")).toBe(enabled);
});

test.each(["lake.png", ""])("an image can be saved unless downloads are hidden: '%s'", (name) => {
  const { container } = render(() => <a href="/lake.png" data-image={name} />);
  expect(offers("Save image", menu(TEXT, container))).toBe(name !== "");
});

test("only a community's moderators can clear reactions", () => {
  expect(offers("Remove all reactions")).toBe(false);
  becomeOwner();
  expect([TEXT, GROUP].map((id) => offers("Remove all reactions", menu(id)))).toEqual([true, false]);
});

test("a moderator removes one user's, one emoji's or all reactions", async () => {
  const deleted: string[] = [];
  vi.stubGlobal("fetch", (url: string, { method }: RequestInit) => {
    if (method === "DELETE") deleted.push(url.slice(url.indexOf("/reactions")));
    return Promise.resolve(Response.json([bob]));
  });
  becomeOwner();
  render(() => <Reactors message={reacted} onClose={() => {}} />);
  fireEvent.click(await screen.findByLabelText("Remove bob's reaction", {}, { timeout: 30_000 }));
  for (const label of ["Remove all a", "Remove all reactions"]) {
    fireEvent.click(screen.getByText(label));
    await vi.dynamicImportSettled();
    await question()?.run();
  }
  expect(deleted).toEqual([`/reactions/a/${bob.id}`, "/reactions/a", "/reactions"]);
});

test("keys reach the tiles that a picker has not rendered", () => {
  const tiles = (prefix: string, length: number) =>
    Array.from({ length }, (_, index) => ({ label: prefix + index, words: "", choose() {} }));
  render(() => (
    <Picker
      find="Find"
      nothing=""
      columns={8}
      rowPx={44}
      groups={[
        ["A", tiles("a", 3)],
        ["B", tiles("b", 2000)],
      ]}
      onClose={() => {}}
    />
  ));
  screen.getByLabelText("Find").focus();
  const visited = ["ArrowDown", "ArrowRight", "ArrowDown", "End", "ArrowUp", "ArrowRight", "Home", "ArrowUp"].map((key) => {
    fireEvent.keyDown(document.activeElement as Element, { key });
    return document.activeElement?.getAttribute("aria-label");
  });
  expect(visited).toEqual(["a0", "a1", "b1", "b1999", "b1991", "b1992", "a0", "Find"]);
  expect(document.querySelectorAll("[data-tile]").length).toBeLessThan(100);
});
