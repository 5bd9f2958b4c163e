import { beforeEach, expect, test, vi } from "vitest";
import { claimToggle } from "../../../core/voice/remotes/duplicates.ts";
import type { RemoteSignal, RemoteStatus } from "../../../core/voice/remotes/signals.ts";
import { apply } from "../../../store/index.ts";
import { began, connectionIs } from "../../../store/users/session.ts";
import { own, ownIs } from "../../../store/voice/voice.ts";
import { setSounds } from "../../../store/voice/voiceDevice.ts";
import { setMuted } from "../voice.ts";
import { wishes } from "../voiceTalk.ts";
import "./receiver.ts";

let clock = 0;
vi.useFakeTimers();

function wait(ms: number): void {
  clock += ms;
  vi.advanceTimersByTime(ms);
}

function signal(...actions: RemoteSignal["action"][]): void {
  for (const action of actions) apply("VOICE_REMOTE_SIGNAL", { remote_id: "1", auth_session_id_hash: "here", action, sent_at_ms: (clock += 1) });
}

const state = () => ({ held: wishes().remoteUntil > 0, muted: own.selfMute, deafened: own.selfDeaf });

beforeEach(() => {
  wait(5000);
  setSounds(false);
  began("token");
  apply("AUTH_SESSION_CHANGE", { auth_session_id_hash: "here" });
  connectionIs("ready");
  ownIs({ phase: "connected" });
  setMuted(false);
  signal("release");
});

test("the tab with the call obeys", () => {
  signal("press", "mute", "mute", "deafen");
  expect(state()).toEqual({ held: true, muted: true, deafened: true });
  signal("release", "undeafen");
  expect(state()).toEqual({ held: false, muted: true, deafened: false });
  signal("unmute");
  expect(own.selfMute).toBe(false);
});

test("other tabs ignore signals", () => {
  ownIs({ phase: "none" });
  signal("press", "toggle_mute", "toggle_deafen");
  expect(state()).toEqual({ held: false, muted: false, deafened: false });
});

test("signals that a resume replays only silence", () => {
  connectionIs("connecting");
  signal("press", "toggle_mute", "toggle_mute", "deafen", "undeafen", "unmute");
  expect(state()).toEqual({ held: false, muted: true, deafened: true });
});

test("a key that is also the page's shortcut toggles once", () => {
  setMuted(claimToggle("mute", "shortcut"));
  signal("toggle_mute");
  expect(own.selfMute).toBe(true);
  wait(1500);
  signal("toggle_mute");
  expect([own.selfMute, claimToggle("mute", "shortcut")]).toEqual([false, false]);
});

test("a stalled connection's backlog only silences, but a changed clock is accepted", () => {
  setMuted(true);
  vi.advanceTimersByTime(5000);
  signal("toggle_mute", "press");
  expect(state()).toEqual({ held: false, muted: true, deafened: false });
  wait(4000);
  signal("toggle_mute", "press");
  expect(state()).toEqual({ held: true, muted: false, deafened: false });
});

test("only the tab with the call reports its status, and only while a remote asks", () => {
  const reports: RemoteStatus[] = [];
  vi.stubGlobal("fetch", (_url: string, init: { body: string }) => {
    reports.push(JSON.parse(init.body) as RemoteStatus);
    return Promise.resolve({ ok: true, status: 204 });
  });
  signal("mute", "unmute", "report", "deafen");
  ownIs({ phase: "none" });
  signal("report");
  setMuted(false);
  wait(10_000);
  ownIs({ phase: "connected" });
  expect(reports).toMatchObject([{ in_call: true, self_mute: false, self_deaf: false }, { in_call: true, self_mute: true, self_deaf: true }, { in_call: false }]);
});
