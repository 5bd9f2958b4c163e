// @vitest-environment happy-dom
// No stray key or gesture destroys typed text.
import { globSync, readFileSync } from "node:fs";
import { cleanup, fireEvent, render, screen } from "@solidjs/testing-library";
import type { JSX } from "solid-js";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { MessageEditor } from "../src/parts/messages/editor/MessageEditor.tsx";
import { Dialog } from "../src/ui/Dialog.tsx";
import { follow, navigate, navigateUp, path } from "../src/ui/router.ts";
import { cancelOnEscape, protectForm } from "../src/ui/unsaved/forms.ts";
import { settle } from "./support/history.ts";
import { ann, logIn, M1, message } from "./support/session.ts";

// In a small window, Back uses history entries of its own, which `test_touch.py` tries in a browser.
vi.hoisted(() => vi.stubGlobal("matchMedia", () => Object.assign(new EventTarget(), { matches: false })));
await vi.hoisted(async () => (await import("./support/history.ts")).stubHistory());

const SOURCES = `${import.meta.dirname}/../src`;

const onClose = vi.fn<() => void>();
const field = () => document.querySelector("input, textarea") as HTMLInputElement;
const dialog = () => document.querySelector("dialog") as HTMLDialogElement;
const isAsking = () => screen.queryByText("Discard what you typed?") !== null;
const escape = () => fireEvent.keyDown(field(), { key: "Escape" });
const cancel = () => fireEvent(dialog(), new Event("cancel", { cancelable: true }));
const inDialog = (children: () => JSX.Element) => () => (
  <Dialog title="Poll" onClose={onClose}>
    {children()}
  </Dialog>
);
const poll = inDialog(() => <input value="Lunch" />);

function type(value: string): void {
  fireEvent.focusIn(field());
  fireEvent.input(field(), { target: { value } });
}

const back = () => history.go(-1);

beforeEach(() => {
  onClose.mockReset();
  logIn();
  navigate("/before");
  navigate("/form");
});

afterEach(async () => {
  cleanup();
  await vi.dynamicImportSettled();
});

test.each<[string, () => JSX.Element, () => unknown]>([
  ["Escape in a dialog", poll, escape],
  ["a close request", poll, cancel],
  ["a close request that can't be refused", poll, () => dialog().close()],
  ["Back over a dialog", poll, back],
  ["Escape in an edit", () => <MessageEditor message={message(M1, { author: ann })} onDone={onClose} />, escape],
  ["Escape in an inline form", () => <form ref={cancelOnEscape(onClose)} children={<input />} />, escape],
])("%s asks before it discards text", async (_, view, stray) => {
  render(view);
  type("Where do we eat?");
  stray();
  fireEvent.keyDown(await screen.findByText("Keep editing", {}, { timeout: 30_000 }), { key: "Escape" });
  expect([isAsking(), onClose.mock.calls.length, field().value]).toEqual([false, 0, "Where do we eat?"]);
  expect([path(), location.pathname]).toEqual(["/form", "/form"]);
  stray();
  fireEvent.click(await screen.findByText("Discard"));
  expect([isAsking(), onClose.mock.calls.length]).toEqual([false, 1]);
});

const withLink = () => [
  <input />,
  <a href="/before" onClick={follow}>
    Away
  </a>,
];
const form = () => <form ref={protectForm}>{withLink()}</form>;
const clickLink = () => fireEvent.click(screen.getByText("Away"));

test.each<[string, () => JSX.Element, () => unknown, string]>([
  ["a link", form, clickLink, "/before"],
  ["a link in a dialog", inDialog(withLink), clickLink, "/before"],
  ["a button or shortcut", form, () => navigate("/other"), "/other"],
  ["Back", form, back, "/before"],
  ["the arrow to the previous page", form, () => navigateUp("/before"), "/before"],
  ["the arrow to an unvisited page", form, () => navigateUp("/other"), "/other"],
])("%s asks before it leaves typed text", async (_, view, leave, target) => {
  render(view);
  type("Where do we eat?");
  for (const [answer, wanted] of Object.entries({ "Keep editing": "/form", Discard: target })) {
    leave();
    fireEvent.click(await screen.findByText(answer));
    await settle();
    expect([path(), location.pathname, isAsking()]).toEqual([wanted, wanted, false]);
  }
});

test.each<[string, () => JSX.Element, boolean]>([
  ["a redirect", form, true],
  ["a dialog that opens what it has created", poll, false],
])("%s doesn't ask", (_, view, replace) => {
  render(view);
  type("Pottery");
  navigate("/other", { replace });
  expect([path(), isAsking()]).toEqual(["/other", false]);
});

test.each<[string, () => JSX.Element, string]>([
  ["unchanged text", poll, "Lunch"],
  ["an emptied field", poll, " "],
  ["a search", inDialog(() => <input type="search" />), "bob"],
  ["a revealed password", inDialog(() => <input type="text" autocomplete="current-password" />), "secret"],
  ["a picker's field", inDialog(() => <div popover="manual" children={<input />} />), "cat"],
  ["a draft", () => <Dialog keepsDraft title="Topic" onClose={onClose} children={<input />} />, "Pots"],
])("a dialog closes at once with %s", (_, view, text) => {
  render(view);
  type(text);
  cancel();
  expect([isAsking(), onClose.mock.calls.length]).toEqual([false, 1]);
});

test("the browser asks before it unloads typed text, and only then", () => {
  const mayUnload = () => dispatchEvent(new Event("beforeunload", { cancelable: true }));
  const { unmount } = render(poll);
  expect(mayUnload()).toBe(true);
  type("Dinner");
  expect(mayUnload()).toBe(false);
  unmount();
  expect(mayUnload()).toBe(true);
});

/** Forms that neither keep a draft nor ask, by reason. */
const UNPROTECTED = {
  "It holds a query, a name, an address or a credential.": `
    parts/messages/search/SearchBox views/console/community/Messages views/console/community/Why views/console/server/Mail
    views/imports/FromBot views/imports/Invitation views/imports/Move views/imports/Started views/users/Friends
    views/users/auth/Card views/users/auth/Entry views/users/auth/MailPage views/users/auth/Sso views/voice/remotes/TalkButton`,
  "Its parent has the text.": "views/console/setup/SetupParts views/moderation/AutomodEditor",
};

test("every form keeps a draft, or asks", () => {
  const unprotected = globSync("{parts,views}/**/*.tsx", { cwd: SOURCES }).filter((file) => {
    const source = readFileSync(`${SOURCES}/${file}`, "utf8");
    return source.includes("<form") && !/[dD]rafts?\.ts"|unsaved\/forms\.ts"|askToDiscard/.test(source);
  });
  const listed = Object.values(UNPROTECTED).flatMap((files) => files.trim().split(/\s+/));
  expect(unprotected.sort(), "Use `draftOf` or `protectForm`.").toEqual(listed.map((file) => `${file}.tsx`).sort());
});
