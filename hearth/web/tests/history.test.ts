// @vitest-environment happy-dom
// On a phone, each action is one step in the history, and each step comes back as it was left.
import { createComputed, createRoot, createSignal } from "solid-js";
import { beforeEach, expect, test, vi } from "vitest";
import { openHome } from "../src/parts/shell/home.ts";
import { returnToMainWindow } from "../src/parts/shell/keyboard/navigation.ts";
import { pane, panel, setHomeTab, setPane, setPanel } from "../src/store/shell/place.ts";
import { claimEntries, createEntrySignal, forgetEntries } from "../src/ui/history/entries.ts";
import { closeOnBack, navigate, navigateUp, path } from "../src/ui/router.ts";
import { keepLayoutInHistory } from "../src/views/shell/layoutHistory.ts";
import { settle } from "./support/history.ts";
import { logIn } from "./support/session.ts";

await vi.hoisted(async () => {
  vi.stubGlobal("matchMedia", () => Object.assign(new EventTarget(), { matches: true }));
  (await import("./support/history.ts")).stubHistory();
});

type Step = () => unknown;

let closeDialog: (() => void) | undefined;
const dismiss = () => {
  closeDialog?.();
  closeDialog = undefined;
};
const dialog = () => (closeDialog = closeOnBack(dismiss));
const open = (name: string) => () => navigate(`/channels/${name}`);
const search = () => setPanel("search");
const closeSearch = () => setPanel("none");
const settings = () => navigate("/settings");
const back = () => history.go(-1);
const forward = () => history.go(1);
const both = (first: Step, second: Step) => () => [first(), second()];
const shown = () =>
  [path().split("/").pop(), pane(), panel(), closeDialog ? "dialog" : "none"].filter((name) => name !== "none").join("+");

async function run(...steps: Step[]): Promise<void> {
  for (const step of steps) {
    step();
    await settle();
  }
}

logIn();
createRoot(keepLayoutInHistory);
beforeEach(() => run(open("start"), open("a")));

test.each<[string, Step[], string]>([
  ["a search result", [search, open("b")], "b a+search a"],
  ["a panel that closes before its link opens", [search, both(closeSearch, open("b"))], "b a+search a"],
  ["a closed panel", [search, closeSearch], "a"],
  ["a panel that closes after a return", [search, open("b"), back, closeSearch], "a"],
  ["the open channel's own row", [openHome, open("a")], "a a+nav a"],
  ["a channel from the list", [open("g/b"), openHome, open("g/c")], "c c+nav b a"],
  ["a DM from its tab", [openHome, () => setHomeTab("dms"), open("@me/d")], "d d+nav a+nav a"],
  ["a channel that the list lacks", [open("g/b"), openHome, open("h/c")], "c b+nav b a"],
  ["a search from the home screen", [openHome, search, closeSearch], "a+nav a"],
  ["a panel from a menu", [dialog, both(dismiss, search)], "a+search a"],
  ["a dialog that replaces the home screen", [openHome, both(() => setPane("none"), dialog)], "a+dialog a"],
  ["a link in a dialog", [dialog, both(open("b"), dismiss)], "b a"],
  ["going up from a dialog", [open("b"), dialog, both(() => navigateUp("/channels/a"), dismiss)], "a"],
  ["a dialog that stays", [dialog, open("b")], "b+dialog b a"],
  ["Forward to a closed dialog", [dialog, back, forward], "a"],
  ["a jump past a dialog", [open("b"), dialog, () => history.go(-2)], "a"],
  ["a redirect", [search, open("b"), () => navigate("/channels/c", { replace: true })], "c a+search a"],
  ["closed settings", [openHome, settings, () => returnToMainWindow()], "a+nav settings a+nav a"],
])("Back retraces %s", async (_, steps, views) => {
  await run(...steps);
  for (const view of views.split(" ")) {
    expect(shown()).toBe(view);
    await run(back);
  }
  expect(shown()).toBe("start");
});

test("leaving the home screen never uncovers the previous page", async () => {
  await run(openHome);
  const uncovered: string[] = [];
  const dispose = createRoot((end) => {
    // The shell derives its place from the path in the same way.
    const [page, setPage] = createSignal("");
    createComputed(() => setPage(path()));
    createComputed(() => pane() === "none" && uncovered.push(page()));
    return end;
  });
  await run(open("b"));
  dispose();
  expect(uncovered).toEqual(["/channels/b"]);
});

const mountField = () => createRoot((dispose) => [...createEntrySignal("query", ""), dispose] as const);

test.each<[string, Step[], string]>([
  ["gets its value back", [back], "kiln"],
  ["gets it after a visit too short to load", [back, forward, back], "kiln"],
  ["starts empty on a new visit", [open("a")], ""],
  ["starts empty for another user", [() => claimEntries("other"), back], ""],
  ["starts empty after a logout", [forgetEntries, back], ""],
])("a component that loads late %s", async (_, steps, wanted) => {
  const [, setQuery, unmount] = mountField();
  await run(() => setQuery("kiln"), open("b"), unmount, ...steps);
  const [query, , dispose] = mountField();
  dispose();
  expect(query()).toBe(wanted);
});

test("a secret in the fragment isn't stored", () => {
  navigate("/login#reset=secret");
  dispatchEvent(new Event("pagehide"));
  expect(sessionStorage.getItem("hearth.history")).toContain("/login");
  expect(sessionStorage.getItem("hearth.history")).not.toContain("secret");
});
