// The voice room that the person is in, as its media connection reports it: speakers, streams and video.
import { createSignal } from "solid-js";
import { createStore, produce, reconcile } from "solid-js/store";
import type { Id } from "../../core/api/types.ts";
import type { VideoDetails } from "../../core/voice/videoDetails.ts";
import type { EncryptionStatus } from "../../voice/dave/protocol.ts";
import type { Stream } from "../../voice/machine.ts";

interface Room {
  /** People who speak now. */
  speaking: Record<Id, boolean>;
  /** Streams of other people. */
  streams: Record<Id, Stream[]>;
  /** The video that arrives, by SSRC. */
  pictures: Record<number, MediaStream>;
}

const [room, setRoom] = createStore<Room>({ speaking: {}, streams: {}, pictures: {} });
export { room };

/** The screens that the person watches, by SSRC. */
export const [watched, setWatched] = createSignal<number[]>([]);
/** People whose watched screen was interrupted, and until when it is watched again by itself. */
const missed = new Map<Id, number>();
export const MISSED_MS = 60_000;
/** Streams that end because their publisher switches transports. The server may list them a little longer. */
const interrupted = new Set<number>();

/** The key of the tile that is shown large. It stays while the person visits other channels. */
export const [spotlight, setSpotlight] = createSignal<string | null>(null);

/** Return the key of the tile of a user's screen. */
export const screenKey = (userId: Id, index = 0): string => `${userId} ${index}`;

/** Whether the browser needs a user gesture before it plays the call. */
export const [audioBlocked, setAudioBlocked] = createSignal(false);

/** Whether others are speaking, but their audio doesn't arrive. */
export const [stalled, setStalled] = createSignal(false);

/** Null until the connection knows. */
export const [encryption, setEncryption] = createSignal<EncryptionStatus | null>(null);

/** A message about voice that is shown once. */
export const [notice, setNotice] = createSignal("", { equals: false });

/** A camera that was kept off because it doesn't blur, with the way to turn it on anyway. */
export const [unblurredCamera, setUnblurredCamera] = createSignal<{ turnOn: () => Promise<void> } | null>(null);

/** The last time that someone else moved the user. */
export const [moved, setMoved] = createSignal<{ from: Id | null; to: Id }>();

/** The video in a separate window. */
export interface Popped {
  userId: Id;
  type: Stream["type"];
  /** Null while the person's connection is interrupted. Their next stream of this type continues in the window. */
  ssrc: number | null;
  pixels: number;
}

export const [popped, setPopped] = createSignal<Popped | null>(null);

/** The statistics and limit of each video, by SSRC. */
export const [figures, setFigures] = createSignal<Record<number, VideoDetails>>({});

/** Whether somebody speaks now, in the person's own room. */
export function isSpeaking(userId: Id): boolean {
  return room.speaking[userId] ?? false;
}

/** Clear the room after its connection ended. It may come back. */
export function roomEnded(): void {
  for (const userId of Object.keys(room.streams)) miss(userId, Infinity);
  setRoom(reconcile({ speaking: {}, streams: {}, pictures: {} }));
  setWatched([]);
  interrupted.clear();
  setFigures({});
  setAudioBlocked(false);
  setStalled(false);
  setEncryption(null);
}

/** Start the wait for the screens that were watched. This tab's own outage doesn't count, however long it was. */
export function roomBegan(): void {
  for (const [userId, until] of missed) if (until === Infinity) missed.set(userId, performance.now() + MISSED_MS);
}

/** Return the users whose screens the person watches. */
export function watchedUsers(): Id[] {
  return Object.keys(room.streams).filter((userId) => room.streams[userId]?.some(({ ssrc }) => watched().includes(ssrc)));
}

/** Watch a user's screen in the spotlight, as soon as the room reports it. */
export function watchUser(userId: Id): void {
  const screen = room.streams[userId]?.find((stream) => stream.type === "screen" && stream.active);
  if (screen) setWatched([...new Set([...watched(), screen.ssrc])]);
  else missed.set(userId, performance.now() + MISSED_MS);
  setSpotlight(screenKey(userId));
}

/** Stop watching all screens for good, and close the separate window. */
export function watchNothing(): void {
  setWatched([]);
  missed.clear();
  setSpotlight(null);
  setPopped(null);
}

/** Note that somebody's connection was interrupted. */
function miss(userId: Id, waitMs = MISSED_MS): void {
  setPopped((at) => (at?.userId === userId ? { ...at, ssrc: null } : at));
  if ((room.streams[userId] ?? []).some((one) => watched().includes(one.ssrc))) missed.set(userId, performance.now() + waitMs);
}

export function speakingIs(userId: Id, on: boolean): void {
  if ((room.speaking[userId] ?? false) !== on) setRoom("speaking", userId, on);
}

/** Replace what somebody shows. */
export function streamsAre(userId: Id, listed: Stream[]): void {
  for (const { ssrc } of listed.filter((stream) => stream.interrupted)) {
    interrupted.add(ssrc);
    miss(userId);
  }
  const streams = listed.filter(({ ssrc }) => !interrupted.has(ssrc));
  hasStreams(userId, streams);
  setPopped((at) => {
    const shown = streams.filter((one) => one.active && one.type === at?.type);
    if (at?.userId !== userId || shown.some((one) => one.ssrc === at.ssrc)) return at;
    if (at.ssrc !== null) return null;
    return shown[0] ? { ...at, ssrc: shown[0].ssrc } : at;
  });
  const screen = streams.find((one) => one.type === "screen" && one.active);
  if (!screen || !missed.has(userId)) return;
  if (performance.now() < (missed.get(userId) as number)) setWatched([...watched(), screen.ssrc]);
  missed.delete(userId);
}

function hasStreams(userId: Id, streams: Stream[]): void {
  setRoom("streams", userId, streams);
  const all = new Set(Object.values(room.streams).flatMap((list) => list.map((one) => one.ssrc)));
  if (watched().some((ssrc) => !all.has(ssrc))) setWatched(watched().filter((ssrc) => all.has(ssrc)));
}

export function pictureIs(ssrc: number, media: MediaStream | null): void {
  if (media) setRoom("pictures", ssrc, media);
  else
    setRoom(
      "pictures",
      produce((all) => void delete all[ssrc]),
    );
}

/** Note that somebody's voice connection ended. The main gateway says whether they are still in the channel. */
export function hasLeft(userId: Id): void {
  miss(userId);
  speakingIs(userId, false);
  hasStreams(userId, []);
}

/** The device that the user's stream takes its sound from, if it could be a microphone, or one that it has refused. */
export const [streamedDevice, setStreamedDevice] = createSignal<{ name: string; isRefused?: true } | null>(null);
