// Announces changes to the call on every screen, and follows a move to the new channel.
import { createEffect, createMemo, createRoot, on, onCleanup } from "solid-js";
import { expectAudience, takeAudienceExpectation } from "../../actions/voice/stage.ts";
import { playSound } from "../../actions/voice/voiceTalk.ts";
import { room } from "../../i18n/room.ts";
import { voice as text } from "../../i18n/voice.ts";
import { channelName, channels } from "../../store/guilds/channels.ts";
import { restriction } from "../../store/voice/restriction.ts";
import { callChannelId, currentVoice, own, type StageRole, stageRoleOf, stages } from "../../store/voice/voice.ts";
import { moved, notice, unblurredCamera } from "../../store/voice/voiceRoom.ts";
import { narrow } from "../../ui/media.ts";
import { path } from "../../ui/router.ts";
import { say } from "../../ui/toast.tsx";
import { confirm, dropQuestion, question } from "../shell/dialogs.ts";
import { inMainWindow } from "../shell/pages.ts";
import { showCall } from "./showCall.ts";
import { roomInSight, streamAudioWords } from "./VoiceNotes.tsx";

function followMove(move: ReturnType<typeof moved>): void {
  const channel = move && channels[move.to];
  if (!channel) return;
  sayWhenVisible(text.moved({ channel: channelName(channel) }));
  if (path() === `/channels/${channel.guild_id}/${move.from}`) showCall(channel);
}

/** A toast would be gone before the user returns to a hidden page. */
function sayWhenVisible(message: string): void {
  if (document.hidden) document.addEventListener("visibilitychange", () => sayWhenVisible(message), { once: true });
  else say(message);
}

/** Announce each new note of the call on the screens that have no place for notes. */
function announceNote(note: () => string): void {
  const areNotesInSight = () => inMainWindow() && (roomInSight() || !narrow());
  createEffect(on(createMemo(note), (message) => message && !areNotesInSight() && sayWhenVisible(message), { defer: true }));
}

/** Return the user's voice state in this tab's call. */
function joinedVoice(): ReturnType<typeof currentVoice> {
  const voice = currentVoice();
  return voice?.channel_id === callChannelId() ? voice : undefined;
}

/** Play a sound for a moderator's mute or deafen, and say when it ends, because its note only disappears. */
function announceModeration(flag: "mute" | "deaf", lifted: () => string): void {
  const isOn = createMemo(() => joinedVoice()?.[flag]);
  createEffect(
    on(isOn, (now, before) => {
      if (now === undefined || before === undefined) return;
      playSound(now ? "mute" : "unmute");
      if (!now) sayWhenVisible(lifted());
    }),
  );
}

function lossOf(role: StageRole): string {
  if (role === "asked") return room.stage.requestDeclined;
  return role === "invited" ? room.stage.invitationEnded : room.stage.movedToAudience;
}

/** Say that a stage has ended, or that somebody else has sent the user back to its audience. */
function announceStageChanges(): void {
  let last: { channelId?: string | null; stageId?: string; role?: StageRole } = {};
  createEffect(() => {
    const channelId = callChannelId();
    const voice = joinedVoice();
    const stageId = stages[channelId ?? ""]?.id;
    const before = last.channelId === channelId ? last : {};
    // The role is unknown during a reconnection, after which it may be gone.
    const role = voice ? stageRoleOf(voice) : before.role;
    const hasEnded = before.stageId !== undefined && stageId === undefined;
    last = { channelId, stageId, role };
    if (hasEnded) {
      // The move to the audience follows, and needs no second notice.
      if (role !== "listener") expectAudience();
      return sayWhenVisible(room.stage.ended);
    }
    if (role === before.role || takeAudienceExpectation() || !before.role) return;
    if (role === "invited") playSound("join");
    if (role === "listener") sayWhenVisible(lossOf(before.role));
  });
}

/** Reach the user of a locked phone, who still hears the call and believes that the others hear them. */
function warnOfSuspendedMicrophone(): void {
  const { text: title, way: body } = text.failure.background;
  const navigate = `/channels/${own.guildId ?? "@me"}/${own.channelId}`;
  const tag = "microphone";
  const alerts = import("../notifications/tray.ts");
  playSound("mute");
  alerts.then(({ show }) => show({ title, body, navigate, tag, silent: false })).catch(() => {});
  onCleanup(() => void alerts.then(({ close }) => close(tag)).catch(() => {}));
}

/** The question ends with its call, so that it can't turn on a camera in the next one. */
function askToSkipBlur(run: () => Promise<void>): void {
  const { title, body, action } = text.noBlur;
  const asked = { title, text: body, action, harmless: true, run };
  confirm(asked);
  onCleanup(() => question() === asked && dropQuestion());
}

createRoot(() => {
  const isCutOff = createMemo(() => own.deafMic?.text === text.failure.background.text && !own.selfMute && !own.selfDeaf);
  createEffect(on(isCutOff, (isOff) => isOff && warnOfSuspendedMicrophone()));
  createEffect(on(notice, sayWhenVisible, { defer: true }));
  createEffect(on(unblurredCamera, (camera) => camera && askToSkipBlur(camera.turnOn)));
  createEffect(on(moved, followMove, { defer: true }));
  announceNote(() => (own.failure ? `${own.failure.text} ${own.failure.way}` : ""));
  announceNote(restriction);
  announceNote(streamAudioWords);
  announceModeration("mute", () => text.lifted.muted);
  announceModeration("deaf", () => text.lifted.deafened);
  announceStageChanges();
});
