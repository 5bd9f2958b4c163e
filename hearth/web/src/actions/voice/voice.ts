// Joining and leaving voice, calls, muting, and what moderators do to others in voice.
import { batch, createEffect, createMemo, createRoot, on, onCleanup } from "solid-js";
import { request } from "../../api/client.ts";
import type { Channel, Id } from "../../core/api/types.ts";
import { claimToggle } from "../../core/voice/remotes/duplicates.ts";
import { voice as text } from "../../i18n/voice.ts";
import { isAgeGated } from "../../store/moderation/ageGate.ts";
import { myId, session } from "../../store/users/session.ts";
import { disconnectCause, expectsAudio } from "../../store/voice/status.ts";
import * as store from "../../store/voice/voice.ts";
import * as device from "../../store/voice/voiceDevice.ts";
import * as room from "../../store/voice/voiceRoom.ts";
import { preloadWorker } from "../../voice/dave/loader.ts";
import { MICROPHONE_SUSPENDED, NO_ANSWER, NO_ROUTE } from "../../voice/failures.ts";
import { obstacle, supportsFallback } from "../../voice/features.ts";
import type { Failure } from "../../voice/machine.ts";
import type { TalkListener } from "../../voice/talk.ts";
import { command, connection } from "../users/session.ts";
import { forgetAbsence, takeLongAbsence } from "./absence.ts";
import { awaitJoin } from "./awaitJoin.ts";
import { missingAnswer, ringOnceJoined } from "./ringing.ts";
import { ask, currentTalk, differs, encryptionMode, playSound, replaceTalk, sendFlags, wishes } from "./voiceTalk.ts";
import { hide } from "./voiceVideo.ts";

const ASK_MS = 10_000;
/** How long to wait for the events that explain a disconnect. */
const CAUSE_MS = 1_000;
/** How long the server may take to confirm a mute or deafen. */
const FLAGS_MS = 8_000;
/** Maximum tokens in a row for a call that has never connected. */
const MOST_RENEWALS = 4;
/** The pause before the second attempt in a row. It doubles with each further one. */
const RETRY_MS = { first: 500, longest: 10_000 };
/** A connection that ends sooner counts as a failed attempt. Each one changes everyone's keys. */
const STABLE_MS = 10_000;

const loadTalk = async () => (await Promise.all([import("../../voice/talk.ts"), import("./remotes/receiver.ts")]))[0];
let asking: ReturnType<typeof setTimeout> | undefined;
let renewals = 0;
let connectedAt = Infinity;
/** The voice session of the last connection, until another one is requested. */
let sessionId = "";
/** The state of the call that the last join has interrupted. */
let beforeJoin: Partial<typeof store.own> = {};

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
  sessionId = "";
  if (voice?.channel_id === channelId && differs(voice)) ask(channelId, guildId);
  ask(channelId, guildId);
}

/** Start on the user's request, which overrules earlier decisions. */
function beginAfresh(rejoinSessionId = ""): void {
  renewals = 0;
  sessionId = "";
  forgetAbsence();
  store.ownIs({ refusal: null, rejoinSessionId });
  begin();
}

/**
 * Handle the end of a connection. Once a call has connected, only a decision ends it, never a broken connection.
 * A first attempt reports its failure instead, unless the whole server is away.
 */
function fail(failure: Failure): void {
  clearTimeout(asking);
  replaceTalk(null)?.stop();
  room.roomEnded();
  store.ownIs({ quality: null });
  if (failure.transient && store.own.again) return renew();
  if (failure.transient && (session.connection !== "ready" || !navigator.onLine)) return store.ownIs({ phase: "asking" });
  hide();
  room.setPopped(null);
  ask(null, store.own.guildId);
  const needsFallback = failure === NO_ROUTE && !supportsFallback();
  store.ownIs({ phase: "failed", failure: needsFallback ? { ...failure, ...text.failure.noFallback } : failure });
}

/** End a call that nobody has taken, so that no microphone stays open for a late answer. */
function hangUp(outcome: Failure): void {
  playSound("leave");
  fail(outcome);
}

/** A laptop that wakes up days later must not surprise its user by sending anything, or by starting a DM call. */
function stopSending(): void {
  replaceTalk(null)?.stop();
  const wasSending = store.own.camera || store.own.screen || !store.own.selfMute;
  hide();
  if (!store.own.guildId) return store.ownIs({ refusal: "ended" });
  if (wasSending) room.setNotice(text.longAbsence);
  setMuted(true);
}

/** Connect again, unless the user was removed or has moved on to another device. */
function reconnect(): void {
  if (takeLongAbsence()) stopSending();
  const cause = session.connection === "ready" && disconnectCause(sessionId);
  if (cause) fail(cause);
  else begin();
}

/** Reconnect at once, or after a pause if the last attempt has failed too. */
function renew(): void {
  if (performance.now() - connectedAt > STABLE_MS) renewals = 0;
  connectedAt = Infinity;
  renewals += 1;
  if (!store.own.again && renewals > MOST_RENEWALS) return fail(NO_ANSWER);
  if (!store.own.again || renewals === 1) return reconnect();
  store.ownIs({ phase: "asking" });
  clearTimeout(asking);
  const pauseMs = Math.min(RETRY_MS.first * 2 ** (renewals - 2), RETRY_MS.longest);
  asking = setTimeout(reconnect, pauseMs * (0.7 + 0.3 * Math.random()));
}

/** End a connection that the server has dropped, and wait for a new token or the cause. */
function awaitCause(expectsToken = !currentTalk()): void {
  clearTimeout(asking);
  replaceTalk(null)?.stop();
  room.roomEnded();
  store.ownIs({ phase: "waiting" });
  asking = setTimeout(() => {
    const cause = disconnectCause(sessionId);
    // If the voice state is unchanged, the room has moved, and the main gateway is on the machine that has failed.
    if (session.connection !== "ready" || (expectsToken && !cause && store.myVoice())) awaitCause(expectsToken);
    else if (cause) fail(cause);
    else renew();
  }, CAUSE_MS);
}

/** The controls have shown the other device's mute, so it continues when this tab takes the call over. */
function keepMuteOfOtherDevice(): void {
  if (store.voiceOnOtherDevice()?.self_mute) device.setMuted(true);
}

/** Join a channel's voice, and leave the current one. `rejoinSessionId` continues a voice session, with its place on a stage. */
export function join(channel: Channel, rejoinSessionId?: string): void {
  if (isAgeGated(channel.id)) return;
  if (store.own.channelId === channel.id && store.own.phase !== "failed") return;
  if (store.myRoomOf(channel)) return;
  loadTalk().catch(() => {});
  if (encryptionMode(channel.id) !== "off") preloadWorker();
  const guildId = channel.guild_id ?? null;
  const { phase, again, deafMic, guildId: was } = store.own;
  if (phase !== "asking") beforeJoin = { phase, again, deafMic };
  keepMuteOfOtherDevice();
  if (phase !== "none" && was !== guildId) leave();
  store.ownIs({
    again: false,
    channelId: channel.id,
    guildId,
    selfMute: device.muted(),
    selfDeaf: device.deafened(),
    deafMic: null,
  });
  beginAfresh(rejoinSessionId);
}

/** Join with an open microphone. The call that the user comes from must not hear it, in this tab or another. */
export async function joinUnmuted(channel: Channel): Promise<void> {
  if (store.isInCall() || !store.currentVoice()) {
    leave();
    setMuted(false);
    return join(channel);
  }
  join(channel);
  if (await awaitJoin(channel.id)) setMuted(false);
}

/** Return to the call that a refused join would have replaced. Return false if there is none. */
function keepCall(): boolean {
  const voice = store.myVoice();
  if (!voice || !currentTalk()) return false;
  clearTimeout(asking);
  sessionId = voice.session_id;
  store.ownIs({ ...beforeJoin, channelId: voice.channel_id, rejoinSessionId: sessionId });
  syncFlags();
  return true;
}

/** Join or start a call. `ring` calls the others. */
export async function call(channel: Channel, ring: boolean): Promise<void> {
  join(channel);
  if (ring) await ringOnceJoined(channel.id, hangUp);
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
  const startsCall = !channel.guild_id && (store.own.failure?.unanswered ?? !store.calls[channel.id]);
  keepMuteOfOtherDevice();
  copyFlags();
  beginAfresh();
  if (startsCall) void ringOnceJoined(channel.id, hangUp);
}

export function retryMicrophone(): void {
  currentTalk()?.retryMicrophone();
}

/** Mute or unmute yourself. Unmuting also ends deafness. */
export function setMuted(on: boolean): void {
  if (!on && store.own.deafMic?.again) retryMicrophone();
  batch(() => {
    device.setMuted(on);
    if (!on) device.setDeafened(false);
    copyFlags();
  });
  tellFlags(on);
}

/** Deafen yourself or hear again. Deafened people are muted too. */
export function setDeafened(on: boolean): void {
  batch(() => {
    device.setDeafened(on);
    copyFlags();
  });
  tellFlags(on);
}

function copyFlags(): void {
  store.ownIs({ selfMute: device.muted(), selfDeaf: device.deafened() });
}

/** Apply a mute or deafen that another tab has stored. */
function followOtherTab(): void {
  const hasDeafChanged = store.own.selfDeaf !== device.deafened();
  if (store.own.phase === "none" || (!hasDeafChanged && store.own.selfMute === device.muted())) return;
  // A shortcut in that tab may arrive once more, from the companion.
  claimToggle(hasDeafChanged ? "deafen" : "mute", "shortcut");
  copyFlags();
  tellFlags(hasDeafChanged ? device.deafened() : device.muted());
}

function tellFlags(off: boolean): void {
  if (!store.isInCall()) return;
  playSound(off ? "mute" : "unmute");
  syncFlags();
}

/** Without a connection, the request would rejoin. The next connection sends the flags itself. */
function syncFlags(): void {
  if (store.own.phase !== "asking" && currentTalk()) sendFlags();
}

/** Mute, deafen, move or disconnect another person. */
export async function moderateVoice(
  guildId: Id,
  userId: Id,
  change: { mute?: boolean; deaf?: boolean; channel_id?: Id | null },
): Promise<void> {
  await request("PATCH", `/guilds/${guildId}/members/${userId}`, { body: change });
}

// Events of the connection

const listener = (): TalkListener => ({
  phase(phase) {
    if (phase === "connected") {
      if (store.own.phase !== "connected" && store.own.phase !== "waiting") playSound("join");
      connectedAt = Math.min(connectedAt, performance.now());
      // A new gateway session lacks the participants of a DM call, and unlisted key holders would pause it.
      if (store.own.channelId && !store.own.guildId) lookForCall(store.own.channelId);
    }
    store.ownIs({ phase });
  },
  dismissed() {
    replaceTalk(null);
    if (store.own.phase !== "asking") awaitCause();
  },
  failed: fail,
  renew() {
    replaceTalk(null);
    room.roomEnded();
    // The main gateway has reconnected as well, so a token was requested already.
    if (store.own.phase !== "asking") renew();
  },
  speaking: room.speakingIs,
  streams: room.streamsAre,
  picture: room.pictureIs,
  left: room.hasLeft,
  quality: (quality) => store.ownIs({ quality }),
  figures: room.setFigures,
  microphone(failure) {
    const { text: cause, way } = MICROPHONE_SUSPENDED;
    if (store.own.deafMic?.text === cause) room.setNotice(`${cause} ${way}`);
    store.ownIs({ deafMic: failure });
    syncFlags();
  },
  expectsAudio,
  stalled: room.setStalled,
  plain: device.setPlainNoise,
  audioBlocked: room.setAudioBlocked,
  encryption: room.setEncryption,
  probe: async (needsUdp) => (await import("./voiceCheck.ts")).isMediaReachable(needsUdp),
});

/** Connect with the token that the main gateway sent. */
async function connect(server: store.Server): Promise<void> {
  const voice = store.voiceOf(server.home, myId());
  const { guildId, channelId, phase } = store.own;
  if (phase === "none" || (guildId ?? channelId) !== server.home || !voice?.channel_id) return;
  // Nobody can be moved out of a DM's call, and a move would take an open microphone to where encryption is optional.
  if (!guildId && voice.channel_id !== channelId) return;
  if (takeLongAbsence()) stopSending();
  const cause = store.own.refusal && disconnectCause(sessionId);
  if (cause) return fail(cause);
  clearTimeout(asking);
  replaceTalk(null)?.stop();
  room.roomEnded();
  // A channel that the user has asked for is no move.
  if (store.own.rejoinSessionId && voice.channel_id !== channelId) room.setMoved({ from: channelId, to: voice.channel_id });
  sessionId = voice.session_id;
  store.ownIs({ rejoinSessionId: sessionId });
  device.setBrowserSessionId(sessionId);
  room.roomBegan();
  store.ownIs({ phase: "connecting", reconnected: store.own.again, channelId: voice.channel_id, failure: null, quality: null });
  const Talk = (await loadTalk().catch(() => null))?.Talk;
  if (store.server() !== server || store.own.phase !== "connecting" || currentTalk()) return;
  if (!Talk) return fail(NO_ANSWER);
  const mine = store.myVoice();
  if (mine && differs(mine)) ask(voice.channel_id, guildId);
  const identity = {
    server_id: server.home,
    channel_id: voice.channel_id,
    user_id: myId(),
    session_id: voice.session_id,
    token: server.token,
  };
  replaceTalk(
    new Talk(`${location.origin.replace(/^http/, "ws")}/voice?v=8`, identity, wishes(), store.own, listener(), connection),
  );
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
  createEffect(
    on(store.renewed, () => store.own.phase !== "none" && store.own.phase !== "failed" && reconnect(), { defer: true }),
  );
  createEffect(
    on(
      () => session.connection,
      (state) => state === "ready" && store.own.phase === "asking" && reconnect(),
      { defer: true },
    ),
  );
  createEffect(
    on(store.refused, (refused) => {
      if (store.own.phase !== "asking" || refused?.session_id !== store.own.rejoinSessionId) return;
      store.ownIs({ refusal: refused.reason });
      reconnect();
    }),
  );
  createEffect(
    on(store.joinRefused, (refused) => {
      if (store.own.phase !== "asking" || refused?.channel_id !== store.own.channelId) return;
      const ways: Record<string, string> = text.noRoom.reasons;
      const way = ways[refused.reason] ?? text.noRoom.reasons.unavailable;
      if (keepCall()) room.setNotice(`${text.noRoom.title} ${way}`);
      else fail({ text: text.noRoom.title, way, again: refused.reason !== "permission" });
    }),
  );
  createEffect(() => {
    if (session.phase === "out") leave();
  });
  createEffect(() => {
    const next = wishes();
    currentTalk()?.wish(next);
  });
  createEffect(reportListed);
  createEffect(on([device.muted, device.deafened], followOtherTab, { defer: true }));
  createEffect(on(missingAnswer, (failure) => failure && hangUp(failure)));
  // Somebody calls back, which replaces what is left of the last call.
  createEffect(() => store.own.phase === "failed" && store.ringing().includes(store.own.channelId ?? "") && leave());
  // The voice state has ended, or belongs to another tab now.
  createEffect(
    on(
      () => store.myVoice()?.session_id,
      (current) => {
        if (
          sessionId &&
          current !== sessionId &&
          !["none", "asking", "failed"].includes(store.own.phase) &&
          session.connection === "ready"
        )
          awaitCause();
      },
    ),
  );
  // A request that was lost with its socket or rate limited would leave the user muted on the server.
  const unconfirmedFlags = createMemo(() => {
    const voice = store.own.phase === "connected" && session.connection === "ready" && store.myVoice();
    const wanted = [store.isMuted(), store.own.selfDeaf].join();
    return voice && [voice.self_mute, voice.self_deaf].join() !== wanted ? wanted : "";
  });
  createEffect(() => {
    if (!unconfirmedFlags()) return;
    const timer = setInterval(() => ask(store.own.channelId, store.own.guildId), FLAGS_MS);
    onCleanup(() => clearInterval(timer));
  });
  createEffect(() => {
    const channel = store.myChannel();
    if (channel && store.own.phase === "connected") currentTalk()?.fit(store.speakersIn(channel).length);
  });
  // A sound tells that others join or leave. The audience of a stage is silent.
  createEffect(
    on(
      () => {
        const channel = store.own.phase === "connected" ? store.myChannel() : undefined;
        return channel
          ? store
              .speakersIn(channel)
              .map((one) => one.user_id)
              .filter((id) => id !== myId())
          : null;
      },
      (now, before) => {
        if (!now || !before) return;
        if (now.some((id) => !before.includes(id))) playSound("join");
        else if (before.some((id) => !now.includes(id))) playSound("leave");
      },
    ),
  );
});

if (typeof addEventListener === "function") addEventListener("online", () => store.own.phase === "asking" && reconnect());
