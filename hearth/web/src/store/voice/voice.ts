// Voice states of everyone, calls, stages, and the person's own connection to voice.
import { createSignal } from "solid-js";
import { createStore, produce, reconcile } from "solid-js/store";
import { type Call, type Channel, ChannelType, type Id, type Stage, type VoiceState } from "../../core/api/types.ts";
import type { Failure } from "../../voice/machine.ts";
import type { Quality } from "../../voice/quality.ts";
import { channels, isPrivate, may } from "../guilds/channels.ts";
import type { Reducers } from "../events.ts";
import { guilds, nameIn, noteMember } from "../guilds/guilds.ts";
import { myId, session } from "../users/session.ts";
import { browserSessionId } from "./voiceDevice.ts";
import { popped, roomEnded, setPopped, watchNothing } from "./voiceRoom.ts";

/** Guild or private channel → user → voice state. */
const [states, setStates] = createStore<Record<Id, Record<Id, VoiceState>>>({});
const [calls, setCalls] = createStore<Record<Id, Call>>({});
/** Channel → its live stage. */
const [stages, setStages] = createStore<Record<Id, Stage>>({});
export { calls, stages };
/** The guilds that an outage kept out of this session. */
export const unavailableGuilds = new Set<Id>();

/** The person's own connection. `asking`: waiting for a token. `waiting`: interrupted. */
export type Phase = "none" | "asking" | "connecting" | "connected" | "waiting" | "failed";

/** The server's reason why this tab must not return to its call. */
export type Refusal = "moderator" | "elsewhere" | "ended" | "full" | "permission";

interface Own {
  phase: Phase;
  /** Whether the person was connected before, so that this is a reconnection. */
  again: boolean;
  /** Whether the current connection has replaced an earlier one. */
  reconnected: boolean;
  /** The channel, unless the phase is "none". */
  channelId: Id | null;
  guildId: Id | null;
  failure: Failure | null;
  refusal: Refusal | null;
  /** The voice session of the last connection, until the user joins by hand. */
  rejoinSessionId: string;
  /** Why the microphone does not work. The person can still listen. */
  deafMic: Failure | null;
  quality: Quality | null;
  selfMute: boolean;
  selfDeaf: boolean;
  camera: MediaStream | null;
  screen: MediaStream | null;
}

const NOWHERE: Own = {
  phase: "none", again: false, channelId: null, guildId: null, failure: null, deafMic: null, quality: null,
  selfMute: false, selfDeaf: false, camera: null, screen: null, refusal: null, reconnected: false, rejoinSessionId: "",
};
const [own, setOwn] = createStore<Own>({ ...NOWHERE });
export { own };

/** The token and address that the main gateway sent last. */
export interface Server {
  token: string;
  endpoint: string | null;
  /** A guild, or the private channel of a call. */
  home: Id;
}

const [server, setServer] = createSignal<Server | null>(null, { equals: false });
/** Counts the sessions of the main gateway. A new session has no voice state. */
const [renewed, setRenewed] = createSignal(0);
/** The last rejoin that the server has refused. */
const [refused, setRefused] = createSignal<{ session_id: string; reason: Refusal }>();
/** The last time that the server has refused to create a voice room. */
const [joinRefused, setJoinRefused] = createSignal<{ channel_id: Id; reason: string }>();
export { joinRefused, refused, renewed, server };

interface Knock {
  id: string;
  name: string;
}

const [knockList, setKnockList] = createSignal<{ channel_id: Id; knocks: Knock[] }>();

// Queries

/** Return the visitors who wait to be let into this tab's call. */
export const knocks = (): Knock[] => (knockList()?.channel_id === callChannelId() && knockList()?.knocks) || [];

export const homeOf = (channel: Channel): Id => channel.guild_id ?? channel.id;

/** Return the voice states of a channel, sorted by name. */
export function voicesIn(channel: Channel): VoiceState[] {
  return Object.values(states[homeOf(channel)] ?? {})
    .filter((one) => one.channel_id === channel.id)
    .sort((a, b) => nameIn(channel.guild_id, a.user_id).localeCompare(nameIn(channel.guild_id, b.user_id)));
}

/** Return a guild's visible voice channels that have somebody in them, except the inactive channel. */
export function activeVoiceChannels(guildId: Id): Channel[] {
  const ids = new Set(Object.values(states[guildId] ?? {}).map((state) => state.channel_id ?? ""));
  return [...ids].flatMap((id) => channels[id] ?? []).filter((channel) => channel.id !== guilds[guildId]?.afk_channel_id && may(channel, "VIEW_CHANNEL"));
}

export const isStage = (channel: Channel): boolean => channel.type === ChannelType.STAGE;

/** On a stage: speakers, people invited to speak, and people who asked to speak. */
export const isSpeaker = (one: VoiceState): boolean => !one.suppress && one.request_to_speak_timestamp === null;
export const isInvited = (one: VoiceState): boolean => !one.suppress && one.request_to_speak_timestamp !== null;
export const hasAsked = (one: VoiceState): boolean => one.suppress && one.request_to_speak_timestamp !== null;

export type StageRole = "speaker" | "invited" | "asked" | "listener";

/** Return somebody's role on a stage, or undefined in any other channel. */
export function stageRoleOf(one: VoiceState): StageRole | undefined {
  if (channels[one.channel_id ?? ""]?.type !== ChannelType.STAGE) return undefined;
  if (isSpeaker(one)) return "speaker";
  if (isInvited(one)) return "invited";
  return hasAsked(one) ? "asked" : "listener";
}

/** Return everyone who can be heard. On a stage these are the speakers. */
export function speakersIn(channel: Channel): VoiceState[] {
  const all = voicesIn(channel);
  return isStage(channel) ? all.filter(isSpeaker) : all;
}

/** Return the audience of a stage, with requests to speak first, the oldest at the top. */
export function audienceOf(channel: Channel): VoiceState[] {
  const asked = (one: VoiceState) => (hasAsked(one) ? (one.request_to_speak_timestamp as string) : "~");
  return voicesIn(channel).filter((one) => !isSpeaker(one)).sort((a, b) => (asked(a) < asked(b) ? -1 : Number(asked(a) > asked(b))));
}

export function moderatesStage(channel: Channel): boolean {
  return may(channel, "MANAGE_CHANNELS") && may(channel, "MUTE_MEMBERS") && may(channel, "MOVE_MEMBERS");
}

/** Return whether the person may not speak, because SPEAK is missing or they are in the audience. */
export function silenced(): boolean {
  const state = myVoice();
  const channel = myChannel();
  return state !== undefined && (state.suppress || (channel !== undefined && isStage(channel) && !isSpeaker(state)));
}

/** Return whether the user appears muted, by choice or for lack of a microphone. */
export const isMuted = (): boolean => own.selfMute || own.selfDeaf || own.deafMic !== null;

export function voiceOf(home: Id | null | undefined, userId: Id): VoiceState | undefined {
  return home ? states[home]?.[userId] : undefined;
}

/** Return the channel that the person is in, or is joining. */
export function myChannel(): Channel | undefined {
  return own.channelId ? channels[own.channelId] : undefined;
}

/** Return the voice room that the user is in, if they have created it by joining this channel. */
export function myRoomOf(lobby: Channel): Channel | undefined {
  const channel = own.phase === "failed" ? undefined : myChannel();
  return lobby.creates_rooms && channel?.temporary?.lobby_id === lobby.id && channel.temporary.creator_id === myId() ? channel : undefined;
}

/** Return whether a channel is a voice room that the user may name, limit and lock. */
export function managesRoom(channel: Channel): boolean {
  return Boolean(channel.temporary) && may(channel, channel.temporary?.creator_id === myId() ? "CONNECT" : "MANAGE_CHANNELS");
}

/** Return the person's voice state if it belongs to this window. */
export function myVoice(): VoiceState | undefined {
  return own.phase === "none" ? undefined : voiceOf(own.guildId ?? own.channelId, myId());
}

/** Return the user's voice states on all devices. */
export function allMyVoices(): VoiceState[] {
  return Object.values(states).flatMap((home) => home[myId()] ?? []);
}

/** Return whether this tab has a call, or is joining one. */
export const isInCall = (): boolean => own.phase !== "none" && own.phase !== "failed";

/** Return the channel of this tab's call. A call that has failed has none. */
export const callChannelId = (): Id | null => (isInCall() ? own.channelId : null);

/** Return the user's voice state, whichever tab or device has the call. Offline, only this tab's call is known. */
export function currentVoice(): VoiceState | undefined {
  if (isInCall()) return myVoice();
  return session.connection === "ready" ? allMyVoices()[0] : undefined;
}

/** Return the user's voice state if their call is beyond the reach of this browser's controls. */
export function voiceOnOtherDevice(): VoiceState | undefined {
  const voice = isInCall() ? undefined : currentVoice();
  return voice?.session_id === browserSessionId() ? undefined : voice;
}

/** Return whether a channel is full for the person. */
export function isFull(channel: Channel): boolean {
  if (channel.creates_rooms || channel.temporary?.creator_id === myId()) return false;
  const limit = channel.user_limit ?? 0;
  return limit > 0 && voicesIn(channel).length >= limit && !voiceOf(homeOf(channel), myId());
}

/** Return whether the person may join a voice channel or call now. */
export function canJoin(channel: Channel): boolean {
  return may(channel, "CONNECT") && (!isFull(channel) || may(channel, "MOVE_MEMBERS"));
}

/** Return the private channels in which somebody calls the person. */
export function ringing(): Id[] {
  return Object.values(calls).filter((call) => call.ringing.includes(myId()) && call.channel_id !== callChannelId()).map((call) => call.channel_id);
}

// Changes by actions

export function ownIs(change: Partial<Own>): void {
  setOwn(change);
  if (change.phase === "connected" || change.phase === "failed") setOwn("again", change.phase === "connected");
}

export function ownEnded(): void {
  setOwn({ ...NOWHERE });
  roomEnded();
  watchNothing();
}

type Told = { id: Id; unavailable?: boolean; voice_states?: VoiceState[]; stage_instances?: Stage[] };

const byUser = (list: VoiceState[] | undefined) => Object.fromEntries((list ?? []).map((one) => [one.user_id, one]));

/** Return the guild or private channel of a voice state. After a call it has no channel, so its session decides. */
function homeOfState(d: VoiceState): Id | undefined {
  if (d.guild_id) return d.guild_id;
  if (d.channel_id) return d.channel_id;
  return Object.keys(states).find((home) => channels[home] && isPrivate(channels[home]) && states[home]?.[d.user_id]?.session_id === d.session_id);
}

function note(d: VoiceState & { by_moderator?: boolean }): void {
  const home = homeOfState(d);
  if (!home) return;
  const { member, ...state } = d;
  if (d.user_id === myId() && d.channel_id !== knockList()?.channel_id) setKnockList();
  if (d.by_moderator && home === own.guildId) setOwn("refusal", "moderator");
  if (popped()?.userId === d.user_id && home === (own.guildId ?? own.channelId) && d.channel_id !== own.channelId) setPopped(null);
  if (member && d.guild_id && guilds[d.guild_id]) noteMember(d.guild_id, member);
  if (d.channel_id === null) setStates(home, produce((all) => void delete all?.[d.user_id]));
  else {
    if (!states[home]) setStates(home, {});
    setStates(home, d.user_id, reconcile(state as VoiceState));
  }
}

function noteStage(d: Stage): void {
  setStages(d.channel_id, d);
}

/** Replace the live stages of a guild. */
function noteStages(guildId: Id, list: Stage[]): void {
  setStages(
    produce((all) => {
      for (const one of Object.values(all)) if (one.guild_id === guildId) delete all[one.channel_id];
      for (const one of list) all[one.channel_id] = one;
    }),
  );
}

export const reducers: Reducers = {
  READY(d: { guilds: Told[] }) {
    setStates(reconcile(Object.fromEntries(d.guilds.map((guild) => [guild.id, byUser(guild.voice_states)]))));
    setCalls(reconcile({}));
    setKnockList();
    unavailableGuilds.clear();
    for (const guild of d.guilds) if (guild.unavailable) unavailableGuilds.add(guild.id);
    setStages(reconcile(Object.fromEntries(d.guilds.flatMap((guild) => guild.stage_instances ?? []).map((one) => [one.channel_id, one]))));
    setRenewed((count) => count + 1);
  },
  GUILD_CREATE(d: Told) {
    unavailableGuilds.delete(d.id);
    setStates(d.id, reconcile(byUser(d.voice_states)));
    noteStages(d.id, d.stage_instances ?? []);
  },
  GUILD_DELETE(d: Told) {
    setStates(produce((all) => void delete all[d.id]));
    noteStages(d.id, []);
  },
  STAGE_INSTANCE_CREATE: noteStage,
  STAGE_INSTANCE_UPDATE: noteStage,
  STAGE_INSTANCE_DELETE(d: Stage) {
    setStages(produce((all) => void delete all[d.channel_id]));
  },
  CHANNEL_DELETE(d: { id: Id }) {
    setStates(produce((all) => void delete all[d.id]));
    setStages(produce((all) => void delete all[d.id]));
    setCalls(produce((all) => void delete all[d.id]));
  },
  VOICE_STATE_UPDATE: note,
  GUEST_KNOCKS_UPDATE: setKnockList,
  VOICE_SERVER_UPDATE(d: { token: string; endpoint: string | null; guild_id: Id | null; channel_id?: Id }) {
    const home = d.guild_id ?? d.channel_id;
    if (home) setServer({ token: d.token, endpoint: d.endpoint, home });
  },
  VOICE_REJOIN_REFUSED(d: { session_id: string; reason: Refusal }) {
    setRefused(d);
  },
  VOICE_JOIN_REFUSED(d: { channel_id: Id; reason: string }) {
    setJoinRefused(d);
  },
  CALL_CREATE(d: Call & { voice_states?: VoiceState[] }) {
    setCalls(d.channel_id, { channel_id: d.channel_id, ringing: d.ringing });
    for (const state of d.voice_states ?? []) note({ ...state, guild_id: null });
  },
  CALL_UPDATE(d: Call & { missed?: Id[] }) {
    const cause = d.missed?.length ? "timeout" : "user";
    setCalls(d.channel_id, { channel_id: d.channel_id, ringing: d.ringing, stoppedBy: d.ringing.length ? undefined : cause });
  },
  CALL_DELETE(d: { channel_id: Id }) {
    setCalls(produce((all) => void delete all[d.channel_id]));
    setStates(produce((all) => void delete all[d.channel_id]));
  },
};
