// @vitest-environment happy-dom
// What the user is told about their call, after each change from outside the tab.
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { createRoot } from "solid-js";
import { rejoinAfterReload } from "../src/actions/voice/rejoin.ts";
import { call, join, joinUnmuted, leave, retry, setDeafened, setMuted } from "../src/actions/voice/voice.ts";
import { askToSpeak } from "../src/actions/voice/stage.ts";
import { wishes } from "../src/actions/voice/voiceTalk.ts";
import { changeBlur, flipCamera, setCameraOn } from "../src/actions/voice/voiceVideo.ts";
import { beginConversation, NO_KEYS } from "../src/core/e2ee/contacts.ts";
import { keyStoreOf } from "../src/store/e2ee/keys.ts";
import { question } from "../src/parts/shell/dialogs.ts";
import { printableTalkKeys } from "../src/parts/shell/keyboard/focus.ts";
import { headphonesControl, microphoneControl } from "../src/parts/voice/audioControls.ts";
import { startVideoCall } from "../src/parts/voice/showCall.ts";
import { dismissRequests, hasUnseenInvitation, unseenRequests } from "../src/parts/voice/stagePrompts.ts";
import { streamAudioWords } from "../src/parts/voice/VoiceNotes.tsx";
import { voiceWords } from "../src/parts/voice/Voices.tsx";
import "../src/parts/voice/notices.ts";
import { setPlace } from "../src/store/shell/place.ts";
import { began, connectionIs } from "../src/store/users/session.ts";
import { restriction } from "../src/store/voice/restriction.ts";
import { callStatus, expectsAudio } from "../src/store/voice/status.ts";
import { own, ownIs, ringing, voiceOf } from "../src/store/voice/voice.ts";
import { camera, changeVolume, setBlur, setCamera, setMode, setPriorityKey, setSounds } from "../src/store/voice/voiceDevice.ts";
import { notice, setStreamedDevice, watched, watchUser } from "../src/store/voice/voiceRoom.ts";
import type { VoiceState } from "../src/core/api/types.ts";
import { navigate, path } from "../src/ui/router.ts";
import type { EncryptionStatus } from "../src/voice/dave/protocol.ts";
import { MICROPHONE_SUSPENDED, NO_ANSWER, NO_ROUTE } from "../src/voice/failures.ts";
import { type Failure, Machine } from "../src/voice/machine.ts";
import type { TalkListener } from "../src/voice/talk.ts";
import {
  ann,
  bob,
  cat,
  channel,
  GROUP,
  GUILD,
  guild,
  logIn,
  member,
  NEW,
  ready,
  receive,
  role,
  storedChannel,
  VOICE,
} from "./support/session.ts";

const { command, openCamera, show, listeners } = vi.hoisted(() => ({
  command: vi.fn(),
  openCamera: vi.fn(),
  show: vi.fn(),
  listeners: [] as TalkListener[],
}));
vi.mock("../src/actions/users/session.ts", () => ({ command, connection: null }));
vi.mock("../src/actions/voice/remotes/receiver.ts", () => ({}));
const alerts = vi.hoisted(() => ({ show: vi.fn(), close: vi.fn() }));
vi.mock("../src/parts/notifications/tray.ts", () => alerts);
const say = vi.hoisted(() => vi.fn());
vi.mock("../src/ui/toast.tsx", async (original) => ({ ...(await original<object>()), say }));
vi.mock("../src/voice/devices.ts", () => ({ openCamera, openOppositeCamera: () => openCamera("back") as unknown }));
vi.mock("../src/voice/talk.ts", () => ({
  Talk: function (...parameters: TalkListener[]) {
    listeners.push(parameters[4] as TalkListener);
    return { stop() {}, wish() {}, fit() {}, setListed() {}, show };
  },
}));

const [STREAM, VIEW, CONNECT, SPEAK, USE_VAD] = [1 << 9, 1 << 10, 1 << 20, 1 << 21, 1 << 25];
const KEYS: EncryptionStatus = { state: "encrypted", code: "1", reason: null, userIds: [] };
const STATE = {
  user_id: ann.id,
  guild_id: GUILD,
  channel_id: VOICE,
  session_id: "here",
  self_mute: false,
  self_deaf: false,
  self_video: false,
};
let talk: TalkListener;

const everyone = (denied = 0) => ({
  ...role(GUILD, "@everyone"),
  permissions: String((STREAM | VIEW | CONNECT | SPEAK | USE_VAD) & ~denied),
});
const deny = (bits: number) => receive("GUILD_ROLE_UPDATE", { guild_id: GUILD, role: everyone(bits) });
const update = (change = {}) => receive("VOICE_STATE_UPDATE", { ...STATE, ...change });
const drop = () => update({ channel_id: null });
const newSession = (...states: object[]) =>
  receive(
    "READY",
    ready({ guilds: [guild(GUILD, { roles: [everyone()], channels: [channel(VOICE, { type: 2 })], voice_states: states })] }),
  );
const requests = () => command.mock.calls.map(([, d]) => d as typeof STATE).filter((d) => d.channel_id);

async function connect(change = {}): Promise<void> {
  update(change);
  receive("VOICE_SERVER_UPDATE", { guild_id: GUILD, token: "token" });
  await vi.dynamicImportSettled();
  talk = listeners.pop() as TalkListener;
  talk.phase("connected");
}

async function connectToGroup(): Promise<void> {
  receive("CALL_CREATE", { channel_id: GROUP, ringing: [] });
  update({ guild_id: null, channel_id: GROUP });
  receive("VOICE_SERVER_UPDATE", { guild_id: null, channel_id: GROUP, token: "token" });
  await vi.dynamicImportSettled();
}

beforeEach(async () => {
  vi.useFakeTimers();
  vi.stubGlobal("RTCPeerConnection", {});
  setSounds(false);
  began("token");
  logIn();
  deny(0);
  connectionIs("ready");
  setMuted(false);
  join(storedChannel(VOICE));
  await connect();
  command.mockClear();
  say.mockClear();
});
afterEach(() => {
  leave();
  localStorage.clear();
});

const DISCONNECTS: [cause: string, ...steps: (() => void)[]][] = [
  ["A moderator", () => update({ channel_id: null, by_moderator: true })],
  ["another tab", () => update({ session_id: "there" })],
  ["another tab", drop, () => update({ guild_id: null, channel_id: GROUP, session_id: "there" })],
  ["another tab", () => newSession({ ...STATE, session_id: "there" })],
  ["deleted", () => receive("CHANNEL_DELETE", channel(VOICE)), drop],
  ["access to this community", drop, () => receive("GUILD_DELETE", { id: GUILD })],
  [
    "timed out",
    () => receive("GUILD_MEMBER_UPDATE", member(ann, { communication_disabled_until: "2999-01-01T00:00:00Z" })),
    drop,
  ],
  ["permission", () => deny(CONNECT), drop],
];

for (const order of ["voice socket first", "main gateway first", "while offline"]) {
  test.each(DISCONNECTS)(`a disconnect names its cause, and is final: %s, ${order}`, (cause, ...steps) => {
    if (order === "voice socket first") talk.dismissed();
    if (order === "while offline") {
      connectionIs("waiting");
      talk.renew();
    }
    for (const step of steps) step();
    connectionIs("ready");
    vi.advanceTimersByTime(2_000);
    expect(own.failure?.way).toContain(cause);
    expect(requests()).toEqual([]);
  });
}

test.each([drop, () => newSession(), () => receive("READY", ready({ guilds: [{ id: GUILD, unavailable: true }] }))])(
  "a connection that was only lost is restored (%#)",
  (lose) => {
    lose();
    vi.advanceTimersByTime(2_000);
    expect([own.phase, own.failure, requests().length]).toEqual(["asking", null, 1]);
  },
);

function failureOf(code: number): Failure {
  const identity = { server_id: "", channel_id: "", user_id: "", session_id: "", token: "" };
  return (new Machine("", identity, Math.random).closed(code, 0).at(-1) as { failure: Failure }).failure;
}

test.each<[string, () => void]>([
  ["no answer", () => talk.failed(NO_ANSWER)],
  ["no route", () => talk.failed(NO_ROUTE)],
  ["a rejected offer", () => talk.failed(failureOf(4020))],
  ["a rate limit", () => talk.failed(failureOf(4021))],
  ["a spent token", () => talk.renew()],
])("a connected call outlasts %s, however often, with growing pauses", async (_, breakDown) => {
  const camera = { getTracks: () => [] } as unknown as MediaStream;
  const flags = { self_mute: true, self_video: true };
  setMuted(true);
  ownIs({ camera });
  update(flags);
  const pauses: number[] = [];
  for (let i = 0; i < 8; i += 1) {
    command.mockClear();
    const brokeAt = Date.now();
    breakDown();
    while (!requests().length && own.phase === "asking") vi.advanceTimersByTime(100);
    pauses.push(Date.now() - brokeAt);
    expect(requests()).toMatchObject([{ ...flags, rejoin_session_id: "here" }]);
    await connect(flags);
  }
  expect([pauses[0], own.camera !== null]).toEqual([0, true]);
  expect(pauses[7]).toBeGreaterThanOrEqual(7_000);
  expect(pauses[7]).toBeLessThanOrEqual(10_000);
  vi.advanceTimersByTime(11_000);
  command.mockClear();
  breakDown();
  expect(requests()).toHaveLength(1);
});

test("a rejoin that gets no answer is repeated for as long as it takes", () => {
  talk.renew();
  vi.advanceTimersByTime(3_600_000);
  expect(own.phase).toBe("asking");
  expect(requests().length).toBeGreaterThan(170);
});

test.each([4012, 4017])("a page that can't take part stops trying (%d)", (code) => {
  talk.failed(failureOf(code));
  expect([own.phase, requests()]).toEqual(["failed", []]);
});

test("a first join reports its failure", () => {
  leave();
  join(storedChannel(VOICE));
  vi.advanceTimersByTime(10_000);
  expect([own.failure?.text, requests()]).toMatchObject([NO_ANSWER.text, [{ rejoin_session_id: undefined }]]);
});

test.each([
  ["moderator", "A moderator"],
  ["elsewhere", "another tab"],
  ["ended", "start a new one"],
  ["full", "filled up"],
  ["permission", "permission"],
])("a refused rejoin is final until the user joins by hand: %s", (reason, words) => {
  newSession();
  receive("VOICE_REJOIN_REFUSED", { session_id: "earlier", reason });
  expect(own.phase).toBe("asking");
  receive("VOICE_REJOIN_REFUSED", { session_id: "here", reason });
  vi.advanceTimersByTime(60_000);
  expect(own.failure?.way).toContain(words);
  retry();
  expect(requests()).toMatchObject([{ rejoin_session_id: "here" }, { rejoin_session_id: undefined }]);
});

test("a refused voice room ends no call", () => {
  receive("CHANNEL_CREATE", channel(NEW, { type: 2, guild_id: GUILD, creates_rooms: true }));
  const refuse = () => {
    join(storedChannel(NEW));
    command.mockClear();
    receive("VOICE_JOIN_REFUSED", { channel_id: NEW, reason: "rate" });
    vi.advanceTimersByTime(60_000);
  };
  refuse();
  expect(own).toMatchObject({ phase: "connected", channelId: VOICE, rejoinSessionId: "here" });
  expect(command).not.toHaveBeenCalled();
  expect(notice()).toContain("too quickly");
  leave();
  refuse();
  expect(own.failure?.way).toContain("too quickly");
});

test("a watched screen returns after a long outage", async () => {
  talk.streams(bob.id, [{ type: "screen", ssrc: 1, active: true }]);
  watchUser(bob.id);
  connectionIs("waiting");
  talk.renew();
  vi.advanceTimersByTime(600_000);
  connectionIs("ready");
  await connect();
  talk.streams(bob.id, [{ type: "screen", ssrc: 2, active: true }]);
  expect(watched()).toEqual([2]);
});

test("the view follows a move", async () => {
  navigate(`/channels/${GUILD}/${VOICE}`);
  receive("CHANNEL_CREATE", channel(NEW, { type: 2 }));
  talk.dismissed();
  await connect({ channel_id: NEW });
  expect(path()).toBe(`/channels/${GUILD}/${NEW}`);
});

test.each<[string, () => void]>([
  ["muted you", () => update({ mute: true })],
  ["deafened you", () => update({ deaf: true })],
  ["permission to speak", () => update({ suppress: true })],
  ["inactive channel", () => receive("GUILD_UPDATE", { id: GUILD, afk_channel_id: VOICE, roles: [everyone()] })],
  ["push to talk", () => deny(USE_VAD)],
])("a restriction is explained: %s", (words, restrict) => {
  expect(restriction()).toBe("");
  restrict();
  expect(restriction()).toContain(words);
});

test.each([
  ["a short sleep", 14, 0, false],
  ["a long sleep", 16, 0, true],
  ["a long sleep that is noticed late", 16, 30, true],
  ["a change of the clock", 16, 90, false],
])("after %s, a rejoin turns off the microphone and the camera: %#", (_, minutes, noticedAfterS, isOff) => {
  ownIs({ camera: { getTracks: () => [] } as unknown as MediaStream });
  vi.setSystemTime(Date.now() + minutes * 60_000);
  vi.advanceTimersByTime(noticedAfterS * 1000);
  talk.renew();
  expect(requests().at(-1)).toMatchObject({ self_mute: isOff, rejoin_session_id: "here" });
  expect(own.camera === null).toBe(isOff);
});

test("a mute can't undo a disconnect that this tab has missed", () => {
  setMuted(true);
  expect(requests()).toMatchObject([{ self_mute: true, rejoin_session_id: "here" }]);
});

test("a join that has waited for a connection for long is muted", () => {
  leave();
  connectionIs("waiting");
  join(storedChannel(VOICE));
  vi.setSystemTime(Date.now() + 16 * 60_000);
  connectionIs("ready");
  expect(requests().at(-1)).toMatchObject({ self_mute: true });
});

test("a DM call doesn't return after a long sleep", () => {
  ownIs({ channelId: GROUP, guildId: null });
  vi.setSystemTime(Date.now() + 16 * 60_000);
  talk.renew();
  expect([own.failure?.text, requests()]).toEqual(["The call has ended.", []]);
});

test("the camera stops when its permission is revoked", () => {
  const stop = vi.fn();
  ownIs({ camera: { getTracks: () => [{ stop }] } as unknown as MediaStream });
  deny(STREAM);
  expect([own.camera, stop.mock.calls.length, requests()]).toEqual([null, 1, []]);
});

test.each<[string, () => void]>([
  ["connecting", () => talk.encryption({ ...KEYS, awaitsKeys: true })],
  ["paused", () => talk.encryption({ ...KEYS, state: "exposed" })],
  ["paused", () => talk.encryption({ ...KEYS, state: "blocked" })],
  ["paused", () => talk.audioBlocked(true)],
  ["waiting", () => talk.stalled(true)],
])("a silent call is %s, not connected", (status, silence) => {
  expect(callStatus()).toBe("connecting");
  talk.encryption(KEYS);
  expect(callStatus()).toBe("connected");
  silence();
  expect(callStatus()).toBe(status);
});

test("audio is expected only from other people, and not while deafened", () => {
  talk.encryption(KEYS);
  const bot = { ...cat, id: NEW, bot: true };
  update({ user_id: bot.id, member: member(bot) });
  for (const speaker of [ann, bot, bob]) {
    talk.speaking(speaker.id, true);
    expect(expectsAudio()).toBe(speaker === bob);
  }
  update({ deaf: true });
  expect(expectsAudio()).toBe(false);
});

test("others see a failed microphone as muted, and a lost unmute is repeated", () => {
  talk.microphone({ text: "blocked", way: "", again: true });
  update({ self_mute: true });
  talk.microphone(null);
  vi.advanceTimersByTime(10_000);
  update();
  vi.advanceTimersByTime(60_000);
  expect(requests().map((d) => d.self_mute)).toEqual([true, false, false]);
});

test("a channel that requires push to talk keeps the key out of the message box", () => {
  expect(printableTalkKeys()).toEqual([]);
  deny(USE_VAD);
  expect(printableTalkKeys()).toEqual(["Backquote"]);
});

test("the priority key claims priority only with the permission, and until it is released or the window loses focus", () => {
  const PRIORITY_SPEAKER = 1 << 8;
  const send = (type: string, code = "KeyP") => {
    dispatchEvent(new KeyboardEvent(type, { code, key: "p" }));
    return [wishes().held, wishes().priority];
  };
  setPriorityKey("KeyP");
  onTestFinished(() => setPriorityKey(""));
  expect(send("keydown")).toEqual([false, false]);
  receive("GUILD_ROLE_UPDATE", {
    guild_id: GUILD,
    role: { ...everyone(), permissions: String(VIEW | CONNECT | PRIORITY_SPEAKER) },
  });
  expect(printableTalkKeys()).toEqual(["Backquote", "KeyP"]);
  expect(send("keydown", "Backquote")).toEqual([true, false]);
  expect(send("keydown")).toEqual([true, true]);
  expect(send("keyup")).toEqual([true, false]);
  expect(send("keydown")).toEqual([true, true]);
  deny(USE_VAD);
  expect(send("keyup", "Backquote")).toEqual([true, false]);
  expect(send("blur")).toEqual([false, false]);
});

test.each([GROUP, VOICE])("a video call rings, and its camera never starts in a later call (%#)", async (channelId) => {
  const [fetch, stop] = [vi.fn(() => Promise.resolve(Response.json({}))), vi.fn()];
  const permission = Promise.withResolvers();
  vi.stubGlobal("fetch", fetch);
  openCamera.mockReturnValue(permission.promise);
  startVideoCall(storedChannel(GROUP));
  await connectToGroup();
  join(storedChannel(channelId));
  permission.resolve({ getTracks: () => [{ stop }], getVideoTracks: () => [] });
  await vi.dynamicImportSettled();
  expect(fetch).toHaveBeenCalledWith(expect.stringContaining(`${GROUP}/call/ring`), expect.anything());
  expect([own.camera !== null, stop.mock.calls.length]).toEqual(channelId === GROUP ? [true, 0] : [false, 1]);
});

/** Let cameras open. Only those in the returned set blur. */
function plugCameras(): Set<string> {
  const blurring = new Set(["front"]);
  openCamera.mockImplementation((id: string) => {
    const deviceId = id || "front";
    const track = Object.assign(new EventTarget(), {
      getSettings: () => ({ deviceId, backgroundBlur: blurring.has(deviceId) }),
      stop: () => (media.active = false),
    });
    const media = Object.assign(new EventTarget(), { active: true, getTracks: () => [track], getVideoTracks: () => [track] });
    return Promise.resolve(media);
  });
  setBlur(true);
  onTestFinished(() => {
    setBlur(false);
    setCamera("");
  });
  return blurring;
}

const UNBLURRED_STARTS: Record<string, (blurring: Set<string>) => unknown> = {
  "turned on": async (blurring) => {
    await setCameraOn(false);
    blurring.clear();
    await setCameraOn(true);
  },
  flipped: flipCamera,
  chosen: () => setCamera("back"),
  "changed by the system": (blurring) => {
    blurring.clear();
    own.camera?.getVideoTracks()[0]?.dispatchEvent(new Event("configurationchange"));
  },
  "deaf to the setting": (blurring) => {
    setBlur(false);
    blurring.clear();
    return changeBlur(true);
  },
};

test.each(Object.entries(UNBLURRED_STARTS))("a camera without blur is sent only with consent: %s", async (_, start) => {
  const blurring = plugCameras();
  await setCameraOn(true);
  expect([own.camera?.active, question()]).toEqual([true, null]);
  show.mockClear();
  await start(blurring);
  await vi.dynamicImportSettled();
  expect(own.camera).toBeNull();
  expect(show.mock.calls.filter(([, media]) => media)).toEqual([]);
  expect(await openCamera.mock.results.at(-1)?.value).toMatchObject({ active: false });
  await question()?.run();
  expect(show).toHaveBeenLastCalledWith("camera", own.camera);
  expect(own.camera?.getVideoTracks()[0]?.getSettings().backgroundBlur).toBe(false);
});

test("consent to a camera without blur covers neither another camera nor the next call", async () => {
  plugCameras().clear();
  await setCameraOn(true);
  await question()?.run();
  await flipCamera();
  expect([own.camera, camera()]).toEqual([null, ""]);
  leave();
  expect(question()).toBeNull();
  join(storedChannel(VOICE));
  await setCameraOn(true);
  expect([own.camera, question()?.title]).toEqual([null, "Turn on camera without blur?"]);
});

test.each([false, true])(
  "a microphone lost in the background has a notification until it returns (muted: %s)",
  async (isMuted) => {
    setMuted(isMuted);
    for (const [failure, effect] of [
      [MICROPHONE_SUSPENDED, alerts.show],
      [null, alerts.close],
    ] as const) {
      effect.mockClear();
      talk.microphone(failure);
      await vi.dynamicImportSettled();
      expect(effect).toHaveBeenCalledTimes(Number(!isMuted));
    }
    expect(own.selfMute).toBe(isMuted);
  },
);

test("a call whose code fails to load says so, and can be retried", async () => {
  leave();
  join(storedChannel(VOICE));
  vi.doMock("../src/actions/voice/remotes/receiver.ts", () => Promise.reject(new Error("offline")));
  receive("VOICE_SERVER_UPDATE", { guild_id: GUILD, token: "token" });
  await vi.dynamicImportSettled();
  vi.doMock("../src/actions/voice/remotes/receiver.ts", () => ({}));
  expect([own.phase, own.failure?.again]).toEqual(["failed", true]);
  retry();
  await connect();
  expect(own.phase).toBe("connected");
});

function storeInOtherTab(name: string, value: unknown): void {
  const key = `hearth.voice.${name}`;
  if (value === null) localStorage.removeItem(key);
  else localStorage.setItem(key, JSON.stringify(value));
  dispatchEvent(new StorageEvent("storage", { key }));
}

const notices = () => say.mock.calls.map(([message]) => message as string);

function stubRequests() {
  const fetch = vi.fn((_url: string, _init: RequestInit) => Promise.resolve(Response.json({})));
  vi.stubGlobal("fetch", fetch);
  return fetch;
}

/** Count the requests that ring everyone. */
const rings = (fetch: ReturnType<typeof stubRequests>) =>
  fetch.mock.calls.filter(([, { body }]) => body === '{"recipients":null}').length;

test("the call follows a mute, a deafen and a volume from another tab, but not its log-out", () => {
  storeInOtherTab("muted", true);
  expect([wishes().muted, requests()]).toMatchObject([true, [{ self_mute: true }]]);
  storeInOtherTab("muted", null);
  expect(wishes().muted).toBe(true);
  storeInOtherTab("muted", false);
  expect(wishes().muted).toBe(false);
  storeInOtherTab("deafened", true);
  storeInOtherTab("volumes", { [bob.id]: 0 });
  expect(wishes()).toMatchObject({ muted: true, deafened: true, volumes: { [bob.id]: 0 } });
  changeVolume(bob.id, 100);
});

test("a second tab shows a mute only once the call has applied it", () => {
  leave();
  microphoneControl().onClick();
  expect([localStorage.getItem("hearth.voice.muted"), microphoneControl().icon]).toEqual(["true", "mic"]);
  update({ self_mute: true });
  expect(microphoneControl()).toMatchObject({ icon: "micOff", label: "Unmute" });
});

test("a call on another device is shown as it is, and its mute continues here", () => {
  leave();
  update({ session_id: "there" });
  microphoneControl().onClick();
  expect([microphoneControl().icon, localStorage.getItem("hearth.voice.muted")]).toEqual(["mic", "false"]);
  expect(notices()).toEqual([expect.stringContaining("another device")]);
  update({ session_id: "there", self_mute: true });
  join(storedChannel(VOICE));
  expect(own.selfMute).toBe(true);
});

test("taking a call back from another device keeps its mute", () => {
  update({ session_id: "there", self_mute: true });
  vi.advanceTimersByTime(2_000);
  expect([own.phase, microphoneControl().icon]).toEqual(["failed", "micOff"]);
  retry();
  expect(requests().at(-1)?.self_mute).toBe(true);
});

test("joining unmuted doesn't open the microphone of another tab's call", async () => {
  setMuted(true);
  update({ self_mute: true });
  leave();
  const joining = joinUnmuted(storedChannel(GROUP));
  expect(localStorage.getItem("hearth.voice.muted")).toBe("true");
  await connectToGroup();
  await joining;
  expect(wishes().muted).toBe(false);
});

test.each<[string, string, string, () => void]>([
  ["micOff", "ears", "Mute. A moderator muted you.", () => update({ mute: true })],
  ["micOff", "ears", "Mute. You don't have permission", () => update({ suppress: true })],
  ["mic", "earsOff", "Deafen. A moderator deafened you.", () => update({ deaf: true })],
  ["micOff", "earsOff", "Undeafen", () => setDeafened(true)],
  ["micOff", "ears", "No microphone", () => talk.microphone({ text: "blocked", way: "", again: true })],
])("the buttons show %s and %s: %s", (microphone, headphones, label, change) => {
  change();
  const controls = [microphoneControl(), headphonesControl()];
  expect(controls.map(({ icon }) => icon)).toEqual([microphone, headphones]);
  expect(controls.map((control) => control.label).join()).toContain(label);
});

test.each([
  [{ self_mute: true, self_deaf: true }, 100, ", deafened"],
  [{ mute: true, deaf: true }, 100, ", muted by a moderator, deafened by a moderator"],
  [{ self_mute: true }, 0, ", muted, muted for you"],
])("somebody with %j at %d percent is marked%s", (flags, percent, words) => {
  update({ user_id: bob.id, ...flags });
  changeVolume(bob.id, percent);
  onTestFinished(() => changeVolume(bob.id, 100));
  expect(voiceWords(voiceOf(GUILD, bob.id) as VoiceState)).toBe(words);
});

test("a streamer reads that viewers hear a device only while they do", () => {
  onTestFinished(() => void setStreamedDevice(null));
  setStreamedDevice({ name: "Cable" });
  expect(streamAudioWords()).toContain("Viewers hear Cable");
  update({ mute: true });
  expect(streamAudioWords()).toContain("Viewers don't hear Cable");
  setStreamedDevice({ name: "Cable", isRefused: true });
  expect(streamAudioWords()).toContain("Can't stream Cable");
});

test("a moderator's actions are announced on a page that has no notes", () => {
  navigate("/settings/profile");
  onTestFinished(() => navigate("/channels/@me"));
  update({ mute: false });
  update({ mute: true });
  update({ mute: false });
  update({ channel_id: null, by_moderator: true });
  vi.advanceTimersByTime(2_000);
  expect(notices()).toEqual([
    "A moderator muted you.",
    "A moderator lifted your mute.",
    "You were disconnected from voice. A moderator removed you.",
  ]);
});

async function ringGroup() {
  const fetch = stubRequests();
  const calling = call(storedChannel(GROUP), true);
  await vi.advanceTimersByTimeAsync(300);
  expect(rings(fetch)).toBe(0);
  await connectToGroup();
  await calling;
  receive("CALL_UPDATE", { channel_id: GROUP, ringing: [bob.id] });
  return fetch;
}

test.each([
  [{}, "Call declined."],
  [{ missed: [bob.id] }, "No answer."],
])("a call rings once it exists, ends without an answer, and can ring again (%#)", async (fields, outcome) => {
  const fetch = await ringGroup();
  command.mockClear();
  receive("CALL_UPDATE", { channel_id: GROUP, ringing: [], ...fields });
  expect([own.phase, own.failure?.text]).toEqual(["failed", outcome]);
  expect(command).toHaveBeenCalledExactlyOnceWith(4, expect.objectContaining({ channel_id: null }));
  receive("CALL_DELETE", { channel_id: GROUP });
  retry();
  await connectToGroup();
  await vi.advanceTimersByTimeAsync(0);
  expect([rings(fetch), own.failure]).toEqual([2, null]);
});

test("a call ends without an answer even if no event says so, and frees the push-to-talk key", async () => {
  setMode("push");
  onTestFinished(() => setMode("activity"));
  await ringGroup();
  vi.advanceTimersByTime(30_000);
  expect(own.failure).toBeNull();
  vi.advanceTimersByTime(5_000);
  expect([own.failure?.text, printableTalkKeys()]).toEqual(["No answer.", []]);
  retry();
  await connectToGroup();
  expect(own.failure).toBeNull();
});

test.each([
  { state: "rings", type: "reload", isApp: false, count: 1 },
  { state: "was answered", type: "reload", isApp: false, count: 0 },
  { state: "rings", type: "navigate", isApp: false, count: 0 },
  { state: "rings", type: "navigate", isApp: true, count: 1 },
])(
  "after a $type (app: $isApp), a call that $state and has ended is placed $count times",
  async ({ state, type, isApp, count }) => {
    vi.spyOn(performance, "getEntriesByType").mockReturnValue([{ type } as PerformanceNavigationTiming]);
    const loadPage = () => onTestFinished(createRoot((dispose) => (rejoinAfterReload({ isApp }), dispose)));
    onTestFinished(() => sessionStorage.clear());
    loadPage();
    const fetch = await ringGroup();
    if (state === "was answered") update({ user_id: bob.id, session_id: "bob", guild_id: null, channel_id: GROUP });
    dispatchEvent(new Event("pagehide"));
    leave();
    receive("CALL_DELETE", { channel_id: GROUP });
    fetch.mockClear();
    loadPage();
    await vi.advanceTimersByTimeAsync(0);
    await connectToGroup();
    expect(rings(fetch)).toBe(count);
  },
);

test("an answered call continues, also after the other person has left", async () => {
  await ringGroup();
  update({ user_id: bob.id, session_id: "bob", guild_id: null, channel_id: GROUP });
  receive("CALL_UPDATE", { channel_id: GROUP, ringing: [] });
  update({ user_id: bob.id, session_id: "bob", guild_id: null, channel_id: null });
  vi.advanceTimersByTime(60_000);
  expect(own.failure).toBeNull();
});

test("somebody who calls back rings, and replaces the outcome", async () => {
  await ringGroup();
  receive("CALL_UPDATE", { channel_id: GROUP, ringing: [] });
  receive("CALL_UPDATE", { channel_id: GROUP, ringing: [ann.id] });
  expect([own.phase, ringing()]).toEqual(["none", [GROUP]]);
});

test("a refused call ends at once, and says why", async () => {
  stubRequests().mockResolvedValue(Response.json({ code: 50007, message: "No" }, { status: 403 }));
  await call(storedChannel(GROUP), true);
  expect(own.failure).toMatchObject({ text: "Couldn't place the call.", again: true });
});

test("a call that is hung up before it exists rings nobody", async () => {
  const fetch = stubRequests();
  const calling = call(storedChannel(GROUP), true);
  leave();
  await calling;
  expect(rings(fetch)).toBe(0);
});

const AT = "2027-01-01T00:00:00Z";
const ROLES = {
  listener: { channel_id: NEW, suppress: true, request_to_speak_timestamp: null },
  asked: { channel_id: NEW, suppress: true, request_to_speak_timestamp: AT },
  invited: { channel_id: NEW, suppress: false, request_to_speak_timestamp: AT },
  speaker: { channel_id: NEW, suppress: false, request_to_speak_timestamp: null },
};
const LIVE_STAGE = { id: "1", guild_id: GUILD, channel_id: NEW, topic: "news" };

async function joinStage(role: keyof typeof ROLES): Promise<void> {
  navigate("/channels/@me");
  receive("CHANNEL_CREATE", channel(NEW, { type: 13, guild_id: GUILD }));
  receive("STAGE_INSTANCE_CREATE", LIVE_STAGE);
  join(storedChannel(NEW));
  await connect(ROLES[role]);
}

test.each([
  ["speaker", "You were moved to the audience."],
  ["asked", "Your request to speak was declined."],
  ["invited", "You're no longer invited to speak."],
] as const)("a user who was %s is told of the return to the audience", async (role, words) => {
  await joinStage(role);
  update(ROLES.listener);
  expect(notices()).toEqual([words]);
  expect(microphoneControl()).toMatchObject({ icon: "micOff", label: "Mute. You're in the audience." });
});

test("canceling a request needs no notice, and the end of a stage only one", async () => {
  stubRequests();
  await joinStage("asked");
  await askToSpeak(storedChannel(NEW), false);
  update(ROLES.listener);
  update(ROLES.speaker);
  receive("STAGE_INSTANCE_DELETE", LIVE_STAGE);
  update(ROLES.listener);
  expect(notices()).toEqual(["The stage has ended."]);
});

test("invitations and requests to speak follow the user to other pages", async () => {
  const MUTE_MEMBERS = 1 << 22;
  await joinStage("invited");
  update({ user_id: bob.id, ...ROLES.asked });
  expect([hasUnseenInvitation(), unseenRequests()]).toEqual([true, []]);
  const permissions = String(VIEW | CONNECT | MUTE_MEMBERS);
  receive("GUILD_ROLE_UPDATE", { guild_id: GUILD, role: { ...everyone(), permissions } });
  expect(unseenRequests()).toMatchObject([{ user_id: bob.id }]);
  dismissRequests();
  update({ user_id: cat.id, ...ROLES.asked });
  expect(unseenRequests()).toMatchObject([{ user_id: cat.id }]);
  setPlace({ guild: GUILD, channel: NEW, message: null });
  expect([hasUnseenInvitation(), unseenRequests()]).toEqual([false, []]);
});

test("a call in an encrypted conversation requires encryption, whatever the server says about the channel", () => {
  const contacts = beginConversation(NO_KEYS.contacts, GROUP, "0", [], []);
  join(storedChannel(GROUP));
  expect(wishes().encryption).toBe("preferred");
  keyStoreOf(ann.id).write({ ...NO_KEYS, contacts });
  onTestFinished(() => keyStoreOf(ann.id).write(NO_KEYS));
  receive("CHANNEL_UPDATE", { id: GROUP, type: 3, recipients: [bob], voice_encryption: "off" });
  expect(wishes().encryption).toBe("required");
});

test("the server can't move a DM's call to another channel", async () => {
  join(storedChannel(GROUP));
  await connectToGroup();
  update({ guild_id: GROUP, channel_id: VOICE });
  receive("VOICE_SERVER_UPDATE", { guild_id: GROUP, token: "other" });
  await vi.dynamicImportSettled();
  expect(own.channelId).toBe(GROUP);
});
