// @vitest-environment happy-dom
// On a phone, unsent work survives leaving a conversation, and the home list shows what is in each.
import { cleanup, fireEvent, render, renderHook, screen } from "@solidjs/testing-library";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { RelationshipType } from "../src/core/api/types.ts";
import { lostChannel } from "../src/parts/guilds/channels/lostChannel.ts";
import { Composer } from "../src/parts/messages/composer/Composer.tsx";
import Recorder from "../src/parts/messages/composer/Recorder.tsx";
import { LastLine } from "../src/parts/home/LastLine.tsx";
import { SearchBox } from "../src/parts/messages/search/SearchBox.tsx";
import { attention } from "../src/parts/messages/timeline/attention.ts";
import { draftOf } from "../src/parts/shell/drafts.ts";
import { Panel } from "../src/parts/shell/Panel.tsx";
import Forum from "../src/parts/threads/forum/Forum.tsx";
// The panel loads this on demand, which would take most of a test's time limit.
import "../src/parts/voice/VoiceStrip.tsx";
import { channels, setLastMessage } from "../src/store/guilds/channels.ts";
import { draft, leave, outbox } from "../src/store/messages/outbox.ts";
import { replyingTo, setReplyingTo } from "../src/store/messages/targets.ts";
import { uploads } from "../src/store/messages/uploads.ts";
import { hasVoiceDrafts } from "../src/store/messages/voiceDrafts.ts";
import { draggedPane, panel, setDraggedPane, setHomeTab, setPane, setPanel, setPlace } from "../src/store/shell/place.ts";
import { connectionIs } from "../src/store/users/session.ts";
import { ownIs } from "../src/store/voice/voice.ts";
import { navigate } from "../src/ui/router.ts";
import styles from "../src/views/shell/Shell.module.css";
import { enableSwipes } from "../src/views/shell/swipes.ts";
import { settle } from "./support/history.ts";
import { ann, bob, FORUM, GROUP, GUILD, logIn, M1, M2, message, receive, storedChannel, TEXT } from "./support/session.ts";

const { endRecording } = await vi.hoisted(async () => {
  vi.stubGlobal("matchMedia", () => Object.assign(new EventTarget(), { matches: true }));
  (await import("./support/history.ts")).stubHistory();
  return { endRecording: vi.fn<() => Promise<object>>() };
});
vi.mock("../src/store/shell/settled.ts", async (original) => ({ ...(await original()), whenSettled() {} }));
vi.mock("../src/actions/messages/media/recording.ts", () => ({
  record(report: (seconds: number, levels: number[]) => void) {
    report(3, []);
    return Promise.resolve({ end: endRecording, stopped: new Promise(() => {}) });
  },
}));

const server = vi.fn<(url: string, init: { body?: string }) => Promise<Response>>();
const tap = (name: string) => fireEvent.click(screen.getByRole("button", { name }));
const type = (field: HTMLElement, value: string) => fireEvent.input(field, { target: { value } });
const inGroup = (id: string, more = {}) => message(id, { channel_id: GROUP, guild_id: undefined, ...more });
const showPreview = () => render(() => <LastLine channel={storedChannel(GROUP)} />).container.firstElementChild;

beforeEach(() => {
  vi.stubGlobal("fetch", server.mockReset().mockReturnValue(new Promise(() => {})));
  vi.spyOn(URL, "createObjectURL").mockReturnValue("blob:recording");
  endRecording.mockReset().mockResolvedValue({ file: new File([], "voice.webm"), seconds: 3, waveform: "" });
  logIn();
  connectionIs("ready");
  draft(GROUP, "");
});

afterEach(async () => {
  cleanup();
  await vi.dynamicImportSettled();
});

test.each<[string, object, (() => void)?]>([
  ["bob: it was , sorry", { content: "**it** was ||me||, sorry" }],
  ["You: hello", { author: ann }],
  ["Draft: ask @bob", {}, () => draft(GROUP, `ask <@${bob.id}>`)],
  ["Blocked message", {}, () => receive("RELATIONSHIP_ADD", { id: bob.id, type: RelationshipType.BLOCKED })],
])("the home list shows “%s”", (expected, fields, change) => {
  const line = showPreview();
  receive("MESSAGE_CREATE", inGroup(M1, fields));
  change?.();
  expect(line?.textContent).toBe(expected);
});

test("a preview omits a message that is deleted meanwhile", async () => {
  setLastMessage(GROUP, M2);
  server.mockImplementationOnce(() => {
    receive("MESSAGE_DELETE", inGroup(M2));
    return Promise.resolve(Response.json([{ channel_id: GROUP, message: inGroup(M2, { content: "oops" }) }]));
  });
  server.mockResolvedValueOnce(Response.json([{ channel_id: GROUP, message: inGroup(M1) }]));
  const line = showPreview();
  await vi.waitFor(() => expect(line?.textContent).toBe("bob: hello"), 30_000);
});

async function showRecorder(): Promise<void> {
  render(() => <Recorder channelId={GROUP} onSend={() => {}} onClose={cleanup} />);
  await settle();
}

test("leaving stops a recording, and keeps it until it is discarded", async () => {
  await showRecorder();
  cleanup();
  expect(endRecording).toHaveBeenCalledOnce();
  expect(showPreview()?.textContent).toBe("Draft: Voice message");
  await showRecorder();
  screen.getByRole("button", { name: "Play" });
  tap("Discard");
  expect(hasVoiceDrafts()).toBe(false);
});

const showComposer = () => render(() => <Composer channel={storedChannel(GROUP)} name="group" />);

async function startRecording(): Promise<void> {
  showComposer();
  tap("Record a voice message");
  await vi.dynamicImportSettled();
  await settle();
}

test("a voice message uploads from the outbox, and the composer is free at once", async () => {
  await startRecording();
  tap("Send voice message");
  await settle();
  screen.getByRole("button", { name: "Record a voice message" });
  expect(uploads).toMatchObject([{ nonce: outbox[0]?.nonce, state: "sending", spoken: { seconds: 3 } }]);
  leave();
});

test("leaving right after Send keeps a voice message's reply, and leaves a later one open", async () => {
  setReplyingTo(GROUP, inGroup(M1));
  await startRecording();
  tap("Send voice message");
  cleanup();
  setReplyingTo(GROUP, inGroup(M2));
  await settle();
  expect(outbox.at(-1)).toMatchObject({ replyTo: M1, uploading: true });
  expect(replyingTo(GROUP)?.id).toBe(M2);
  expect(hasVoiceDrafts()).toBe(false);
  leave();
});

function reopenForum(): void {
  cleanup();
  render(() => <Forum forum={storedChannel(FORUM)} />);
}

test("a forum's search returns as a search, and a title as a title, also after a reload", () => {
  reopenForum();
  type(screen.getByRole("searchbox"), "Kiln");
  reopenForum();
  tap("New post");
  cleanup();
  draftOf(`${FORUM}.title`, () => "").clear();
  reopenForum();
  expect(screen.getByRole<HTMLInputElement>("textbox", { name: "Title" }).value).toBe("Kiln");
  tap("Cancel");
  reopenForum();
  screen.getByRole("searchbox");
});

test("Back closes a filter's suggestions, and keeps the words", async () => {
  render(() => <SearchBox ref={() => {}} onDown={() => {}} />);
  const field = screen.getByRole<HTMLInputElement>("combobox");
  type(field, "kiln has:");
  screen.getByRole("listbox");
  history.go(-1);
  await settle();
  expect([screen.queryByRole("listbox"), field.value.trim()]).toEqual([null, "kiln"]);
});

test("a search closes the keyboard, and clearing it doesn't", () => {
  render(() => <SearchBox ref={() => {}} onDown={() => {}} />);
  const field = screen.getByRole("combobox");
  type(field, "kiln");
  fireEvent.keyDown(field, { key: "Enter" });
  expect(document.activeElement).not.toBe(field);
  tap("Clear search");
  expect(document.activeElement).toBe(field);
});

test("a panel that fills the screen shows a lost connection and the call", async () => {
  render(() => <Panel title="Inbox">rows</Panel>);
  ownIs({ phase: "connected", channelId: GROUP });
  await vi.dynamicImportSettled();
  await screen.findByRole("button", { name: "Disconnect" });
  ownIs({ phase: "none", channelId: null });
  vi.useFakeTimers();
  connectionIs("waiting");
  vi.advanceTimersByTime(60_000);
  vi.useRealTimers();
  expect(screen.getByRole("complementary").textContent).toContain("offline since");
});

test.each([
  ["pins", "none"],
  ["media", "none"],
  ["threads", "none"],
  ["inbox", "inbox"],
] as const)("losing the open channel turns the panel %s into %s", (opened, expected) => {
  setPlace({ guild: GUILD, channel: TEXT, message: null });
  renderHook(() =>
    lostChannel(
      () => channels[TEXT],
      () => {},
    ),
  );
  setPanel(opened);
  receive("CHANNEL_DELETE", { id: TEXT, guild_id: GUILD });
  expect(panel()).toBe(expected);
  setPanel("none");
  setPlace({ guild: null, channel: null, message: null });
});

test.each([
  ["dms", "@me", null, undefined],
  ["dms", "@me", GROUP, undefined],
  ["communities", GUILD, null, undefined],
  ["communities", GUILD, TEXT, "nav"],
] as const)("a swipe to the left on the tab %s above %s/%s drags %s", (tab, guild, channel, dragged) => {
  navigate("/channels/@me");
  setPlace({ guild, channel, message: null });
  setHomeTab(tab);
  setPane("nav");
  const { container } = render(() => <div class={styles.nav} />);
  const list = Object.assign(container.firstElementChild ?? container, { getAnimations: () => [] });
  const touch = (name: string, clientX: number) =>
    list.dispatchEvent(
      Object.assign(new Event(name, { bubbles: true, cancelable: true }), { touches: [{ clientX, clientY: 0 }] }),
    );
  enableSwipes(container);
  touch("touchstart", 300);
  touch("touchmove", 100);
  expect(draggedPane()).toBe(dragged);
  touch("touchcancel", 100);
  setDraggedPane(undefined);
  setPane("none");
  setPlace({ guild: null, channel: null, message: null });
});

test("nobody reads the conversation below the home screen", () => {
  vi.spyOn(document, "hasFocus").mockReturnValue(true);
  navigate("/channels/@me");
  setPane("nav");
  const { container } = render(() => {
    const isLooking = attention();
    return <p>{String(isLooking())}</p>;
  });
  expect(container.textContent).toBe("false");
  setPane("none");
  expect(container.textContent).toBe("true");
});
