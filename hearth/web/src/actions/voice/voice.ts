// Joining and leaving voice, calls, muting, and what moderators do to others in voice.
import { createEffect, createRoot, on } from "solid-js";
import { request } from "../../api/client.ts";
import type { Channel, Id } from "../../core/api/types.ts";
import { voice as text } from "../../i18n/voice.ts";
import { channels } from "../../store/guilds/channels.ts";
import { isAgeGated } from "../../store/moderation/ageGate.ts";
import { myId, session } from "../../store/users/session.ts";
import * as store from "../../store/voice/voice.ts";
import * as device from "../../store/voice/voiceDevice.ts";
import * as room from "../../store/voice/voiceRoom.ts";
import { preloadWorker } from "../../voice/dave/loader.ts";
import { NO_ANSWER, NO_ROUTE } from "../../voice/failures.ts";
import { obstacle, supportsFallback } from "../../voice/features.ts";
import type { Failure } from "../../voice/machine.ts";
import type { TalkListener } from "../../voice/talk.ts";
import { command, connection } from "../users/session.ts";
import { ask, currentTalk, differs, encryptionMode, playSound, replaceTalk, sendFlags, wishes } from "./voiceTalk.ts";
import { hide } from "./voiceVideo.ts";

const ASK_MS = 10_000;
/** How long both gateways may take to say where a moderator moved the person. */
const MOVE_MS = 4_000;
/** Maximum tokens in a row that lead to no connection. */
const MOST_RENEWALS = 4;

const loadTalk = async () => (await Promise.all([import("../../voice/talk.ts"), import("./remotes/receiver.ts")]))[0];
let asking: ReturnType<typeof setTimeout> | undefined;
let renewals = 0;
/** The voice session of the last connection. */
let sessionId = "";

/** Ask the server for a token. The connection starts when it arrives. */
function begin(): void {
  const { channelId, guildId } = store.own;
  const missing = obstacle("listen");
  if (missing) return store.ownIs({ phase: "failed", failure: missing });
  store.ownIs({ phase: "asking", failure: null });
  clearTimeout(asking);
  // Requests without a connection are lost. This function runs again once there is one.
  if (session.connection !== "ready") return;
  asking = setTimeout(() => fail(NO_ANSWER), ASK_MS);
  // The server sends a token only for a request that changes nothing.
  const voice = store.myVoice();
  if (voice?.channel_id === channelId && differs(voice)) ask(channelId, guildId);
  ask(channelId, guildId);
}

function fail(failure: Failure): void {
  clearTimeout(asking);
  replaceTalk(null)?.stop();
  room.roomEnded();
  store.ownIs({ quality: null });
  // If the whole server is away, voice is not to blame: it returns together with the server.
  if ((failure === NO_ANSWER || failure === NO_ROUTE) && (session.connection !== "ready" || !navigator.onLine)) return store.ownIs({ phase: "asking" });
  hide();
  room.setPopped(null);
  ask(null, store.own.guildId);
  const needsFallback = failure === NO_ROUTE && !store.own.again && !supportsFallback();
  store.ownIs({ phase: "failed", failure: needsFallback ? { ...failure, ...text.failure.noFallback } : failure });
}

/** Wait for the channel that a moderator moved the person to. Without one, they were disconnected. */
function awaitMove(failure: Failure): void {
  clearTimeout(asking);
  // If the voice state is unchanged, the room has moved, and the main gateway is on the machine that has failed.
  const told = () => session.connection === "ready" && store.myVoice()?.session_id !== sessionId;
  asking = setTimeout(() => (told() ? fail(failure) : awaitMove(failure)), MOVE_MS);
}

/** Join a channel's voice, and leave the current one. */
export function join(channel: Channel): void {
  if (isAgeGated(channel.id)) return;
  if (store.own.channelId === channel.id && store.own.phase !== "failed") return;
  void loadTalk();
  if (encryptionMode(channel) !== "off") preloadWorker();
  const guildId = channel.guild_id ?? null;
  const { phase, guildId: was } = store.own;
  if (phase !== "none" && was !== guildId) leave();
  renewals = 0;
  store.ownIs({ again: false, channelId: channel.id, guildId, selfMute: device.muted(), selfDeaf: device.deafened(), deafMic: null });
  begin();
}

/** Join or start a call. `ring` calls the others. */
export async function call(channel: Channel, ring: boolean): Promise<void> {
  join(channel);
  if (ring) await request("POST", `/channels/${channel.id}/call/ring`, { body: { recipients: null } });
}

/** Ask whether a private channel has a call. The answer comes as an event. */
export function lookForCall(channelId: Id): void {
  command(13, { channel_id: channelId });
}

/** Decline a call, which continues without the person. */
export async function decline(channelId: Id): Promise<void> {
  await request("POST", `/channels/${channelId}/call/stop-ringing`, { body: {} });
}

export function leave(): void {
  if (store.own.phase === "none") return;
  const { guildId, phase } = store.own;
  clearTimeout(asking);
  replaceTalk(null)?.stop();
  hide();
  if (phase !== "failed") ask(null, guildId);
  if (phase === "connected") playSound("leave");
  store.ownEnded();
}

/** Try again after a failure. */
export function retry(): void {
  const channel = store.myChannel();
  if (!channel) return store.ownEnded();
  renewals = 0;
  begin();
}

export function retryMicrophone(): void {
  currentTalk()?.retryMicrophone();
}

/** Mute or unmute yourself. Unmuting also ends deafness. */
export function setMuted(on: boolean): void {
  device.setMuted(on);
  if (!on) device.setDeafened(false);
  store.ownIs({ selfMute: on, selfDeaf: device.deafened() });
  tellFlags(on);
}

/** Deafen yourself or hear again. Deafened people are muted too. */
export function setDeafened(on: boolean): void {
  device.setDeafened(on);
  store.ownIs({ selfDeaf: on, selfMute: device.muted() });
  tellFlags(on);
}

function tellFlags(off: boolean): void {
  if (store.own.phase === "none" || store.own.phase === "failed") return;
  playSound(off ? "mute" : "unmute");
  if (store.own.phase !== "asking") sendFlags();
}

/** Mute, deafen, move or disconnect another person. */
export async function moderateVoice(guildId: Id, userId: Id, change: { mute?: boolean; deaf?: boolean; channel_id?: Id | null }): Promise<void> {
  await request("PATCH", `/guilds/${guildId}/members/${userId}`, { body: change });
}

// Events of the connection

const listener = (): TalkListener => ({
  phase(phase) {
    if (phase === "connected") {
      if (store.own.phase !== "connected" && store.own.phase !== "waiting") playSound("join");
      renewals = 0;
      // A new gateway session lacks the participants of a DM call, and unlisted key holders would pause it.
      if (store.own.channelId && !store.own.guildId) lookForCall(store.own.channelId);
    }
    store.ownIs({ phase });
  },
  dismissed(failure) {
    replaceTalk(null);
    room.roomEnded();
    store.ownIs({ phase: "waiting" });
    awaitMove(failure);
  },
  failed: fail,
  renew() {
    replaceTalk(null);
    room.roomEnded();
    // The main gateway has reconnected as well, so a token was requested already.
    if (store.own.phase === "asking") return;
    renewals += 1;
    if (renewals > MOST_RENEWALS) return fail(NO_ANSWER);
    begin();
  },
  speaking: room.speakingIs,
  streams: room.streamsAre,
  picture: room.pictureIs,
  left: room.hasLeft,
  quality(quality, figures) {
    store.ownIs({ quality });
    room.setFigures(figures);
  },
  microphone: (failure) => store.ownIs({ deafMic: failure }),
  plain: device.setPlainNoise,
  audioBlocked: room.setAudioBlocked,
  encryption: room.setEncryption,
  probe: async () => (await import("./voiceCheck.ts")).isMediaReachable(),
});

/** Connect with the token that the main gateway sent. */
async function connect(server: store.Server): Promise<void> {
  const voice = store.voiceOf(server.home, myId());
  const { guildId, channelId, phase } = store.own;
  if (phase === "none" || (guildId ?? channelId) !== server.home || !voice?.channel_id) return;
  clearTimeout(asking);
  replaceTalk(null)?.stop();
  room.roomEnded();
  store.ownIs({ phase: "connecting", channelId: voice.channel_id, failure: null, quality: null });
  const { Talk } = await loadTalk();
  if (store.server() !== server || store.own.phase !== "connecting" || currentTalk()) return;
  const mine = store.myVoice();
  if (mine && differs(mine)) ask(voice.channel_id, guildId);
  sessionId = voice.session_id;
  const identity = { server_id: server.home, channel_id: voice.channel_id, user_id: myId(), session_id: voice.session_id, token: server.token };
  replaceTalk(new Talk(`${location.origin.replace(/^http/, "ws")}/voice?v=8`, identity, wishes(), store.own, listener(), connection));
  reportListed();
}

/** Tell the connection who may hold its keys. */
function reportListed(): void {
  const channel = store.myChannel();
  if (!channel) return;
  const userIds = store.voicesIn(channel).map((voice) => voice.user_id);
  const isLive = session.connection === "ready";
  currentTalk()?.setListed(channel.id, userIds, isLive);
}

createRoot(() => {
  createEffect(on(store.server, (server) => server && void connect(server)));
  // The main gateway has a new session, and the voice state ended with the old one.
  createEffect(on(store.renewed, () => store.own.phase !== "none" && store.own.phase !== "failed" && begin(), { defer: true }));
  createEffect(on(() => session.connection, (state) => state === "ready" && store.own.phase === "asking" && begin(), { defer: true }));
  createEffect(() => {
    if (session.phase === "out") leave();
  });
  createEffect(() => {
    const next = wishes();
    currentTalk()?.wish(next);
  });
  createEffect(reportListed);
  // A moderator, or another window of the same person, ended the connection.
  createEffect(
    on(store.myVoice, (voice, before) => {
      if (before && !voice && !["none", "asking", "failed"].includes(store.own.phase) && session.connection === "ready") {
        const gone = !store.own.channelId || !channels[store.own.channelId];
        fail(gone ? { text: text.failure.deleted, way: "", again: false } : { ...text.failure.dismissed, again: true });
      }
      if (voice?.channel_id && store.own.phase === "connected" && voice.channel_id !== store.own.channelId) store.ownIs({ channelId: voice.channel_id });
    }),
  );
  createEffect(() => {
    const channel = store.myChannel();
    if (channel && store.own.phase === "connected") currentTalk()?.fit(store.speakersIn(channel).length);
  });
  // A sound tells that others join or leave. The audience of a stage is silent.
  createEffect(
    on(
      () => {
        const channel = store.own.phase === "connected" ? store.myChannel() : undefined;
        return channel ? store.speakersIn(channel).map((one) => one.user_id).filter((id) => id !== myId()) : null;
      },
      (now, before) => {
        if (!now || !before) return;
        if (now.some((id) => !before.includes(id))) playSound("join");
        else if (before.some((id) => !now.includes(id))) playSound("leave");
      },
    ),
  );
});

if (typeof addEventListener === "function") addEventListener("online", () => store.own.phase === "asking" && begin());
