// @vitest-environment happy-dom
// On a phone, each action is one step in the history, and each step comes back as it was left.
import { createComputed, createRoot, createSignal } from "solid-js";
import { beforeEach, expect, test, vi } from "vitest";
import { parsePlace } from "../src/core/guilds/channels/route.ts";
import { returnToMainWindow } from "../src/parts/shell/keyboard/navigation.ts";
import { isAvailable } from "../src/parts/shell/keyboard/shortcuts.ts";
import { land } from "../src/parts/shell/landing.ts";
import { ensureOrigin, goBack, goHome, isInView, leadsToList } from "../src/parts/shell/pages.ts";
import { revealSetting } from "../src/parts/shell/revealSetting.ts";
import { isCatchingUp, setCatchingUp } from "../src/store/notifications/catchUp.ts";
import {
  chatting,
  isCovered,
  pane,
  panel,
  setChatting,
  setHomeTab,
  setPane,
  setPanel,
  setPlace,
} from "../src/store/shell/place.ts";
import { claimEntries, createEntrySignal, forgetEntries } from "../src/ui/history/entries.ts";
import { closeOnBack, navigate, navigateUp, path } from "../src/ui/router.ts";
import { keepLayoutInHistory } from "../src/views/shell/layoutHistory.ts";
import { settle } from "./support/history.ts";
import { bob, GROUP, GUILD, logIn, M1, receive, TEXT, VOICE } from "./support/session.ts";

await vi.hoisted(async () => {
  vi.stubGlobal("matchMedia", () => Object.assign(new EventTarget(), { matches: true }));
  (await import("./support/history.ts")).stubHistory();
});

vi.mock("../src/actions/voice/voice.ts", () => ({}));

type Step = () => unknown;

let closeDialog: (() => void) | undefined;
const dismiss = () => {
  closeDialog?.();
  closeDialog = undefined;
};
const dialog = () => (closeDialog = closeOnBack(dismiss));
const open = (name: string) => () => navigate(`/channels/${name}`);
const openHome = () => [setHomeTab("communities"), setPane("nav")];
const inbox = () => setPanel("inbox");
const catchUp = () => setCatchingUp(true);
const chat = () => setChatting(true);
const search = () => setPanel("search");
const closeSearch = () => setPanel("none");
const settings = () => navigate("/settings");
const back = () => history.go(-1);
const forward = () => history.go(1);
const both = (first: Step, second: Step) => () => [first(), second()];
const shown = () =>
  [path().split("/").pop(), chatting() && "chat", pane(), panel(), isCatchingUp() && "catchUp", closeDialog && "dialog"]
    .filter((name) => name && name !== "none")
    .join("+");

async function run(...steps: Step[]): Promise<void> {
  for (const step of steps) {
    step();
    await settle();
  }
}

logIn();
createRoot(keepLayoutInHistory);
createRoot(() => createComputed(() => setPlace(parsePlace(path(), () => false))));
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
  ["a first page without a conversation", [() => navigate("/"), () => land("/channels/@me")], "@me+nav a"],
  ["the way to Home", [goHome], "@me+nav a"],
  ["closed settings", [openHome, settings, () => navigate("/settings/keys"), () => returnToMainWindow()], "a+nav a"],
  ["the arrow to a list", [open("g/b"), openHome, open("g/c"), goBack, open("g/d"), goBack], "d+nav b a"],
  ["the arrow to the inbox", [openHome, inbox, open("g/b"), goBack], "a+nav+inbox a+nav a"],
  ["the arrow from a thread", [open("g/b"), open("g/thread"), goBack], "b a"],
  ["the arrow after a jump within a channel", [open("g/b"), open(`g/b/${M1}`), goBack], "a"],
  ["the arrow from a search result in the same channel", [open("g/b"), search, open(`g/b/${M1}`), goBack], "b+search b a"],
  ["the arrow from a call's chat", [open("g/b"), chat, goBack], "b a"],
  ["the arrow to the settings", [settings, open("g/b"), goBack], "settings a"],
  ["a link in Catch up", [inbox, catchUp, open("g/b")], "b a+inbox+catchUp a+inbox a"],
  ["a closed Catch up", [inbox, catchUp, () => setCatchingUp(false)], "a+inbox a"],
])("Back retraces %s", async (_, steps, views) => {
  await run(...steps);
  for (const view of views.split(" ")) {
    expect(shown()).toBe(view);
    await run(back);
  }
  expect(shown()).toBe("start");
});

/** Open a path in an entry that the router knows nothing about, as a link from another app does. */
const arrive = (to: string) => () => {
  history.pushState({ index: (history.state as { index: number }).index + 1 }, "", to);
  history.go(0);
};
const general = `/channels/${GUILD}/${TEXT}`;

test.each<[string, Step[], string]>([
  ["Back", [arrive(general), ensureOrigin, back], `${TEXT}+nav`],
  ["the arrow", [arrive(general), goBack], `${TEXT}+nav`],
  ["the arrow below a dialog", [arrive(general), dialog, ensureOrigin, dismiss, goBack], `${TEXT}+nav`],
  ["closing the settings", [arrive("/settings"), () => navigate("/settings/keys"), () => returnToMainWindow(general)], TEXT],
])("after a link from outside, %s stays in the app and leaves no loop", async (_, steps, view) => {
  await run(...steps);
  expect(shown()).toBe(view);
  await run(back);
  expect(shown()).toBe("a");
});

test("a list stays the origin, however many channels were opened from it", async () => {
  await run(open("g/b"), openHome, inbox);
  for (let visit = 0; visit < 50; visit++) await run(open("g/c"), goBack);
  await run(open("g/c"));
  expect(leadsToList()).toBe(false);
  await run(goBack, back);
  expect(shown()).toBe("b+nav");
});

test.each<[string, Step]>([
  ["the home screen", openHome],
  ["the search", search],
  ["the members", () => setPane("members")],
  ["Catch up", catchUp],
  ["the settings", settings],
])("a channel below %s is out of view", async (_, cover) => {
  await run(() => navigate(general), cover);
  expect([isInView(TEXT), isCovered()]).toEqual([false, true]);
  await run(back);
  expect([isInView(TEXT), isCovered()]).toEqual([true, false]);
});

test("a voice channel's messages are in view only with its chat", async () => {
  await run(open(`${GUILD}/${VOICE}`));
  expect(isInView(VOICE)).toBe(false);
  await run(chat);
  expect(isInView(VOICE)).toBe(true);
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

test("a setting is revealed although the search box is still leaving the history", async () => {
  const label = Object.assign(document.createElement("label"), { textContent: "Accent color" });
  const main = document.body.appendChild(document.createElement("main"));
  main.append(label);
  await run(dialog, () => [dismiss(), settings(), revealSetting("Accent color")]);
  await vi.waitFor(() => expect(label.dataset.found).toBe(""), 4000);
  main.remove();
});

test("a secret in the fragment isn't stored", () => {
  navigate("/login#reset=secret");
  dispatchEvent(new Event("pagehide"));
  expect(sessionStorage.getItem("hearth.history")).toContain("/login");
  expect(sessionStorage.getItem("hearth.history")).not.toContain("secret");
});

test("no command acts on the conversation below the home screen", async () => {
  const available = () => (["call", "read", "readAll", "pins", "members"] as const).filter(isAvailable);
  await run(open(`@me/${GROUP}`));
  expect(available()).toHaveLength(5);
  await run(openHome);
  expect(available()).toEqual([]);
});

test("no command covers a DM with a member list, which it lacks", async () => {
  receive("CHANNEL_CREATE", { id: "70", type: 1, recipients: [bob] });
  await run(open("@me/70"));
  expect([isAvailable("pins"), isAvailable("members")]).toEqual([true, false]);
});
