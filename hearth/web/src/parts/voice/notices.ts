// Announces changes to the call on every screen, and follows a move to the new channel.
import { createEffect, createMemo, createRoot, on, onCleanup } from "solid-js";
import { playSound } from "../../actions/voice/voiceTalk.ts";
import { voice as text } from "../../i18n/voice.ts";
import { channelName, channels } from "../../store/guilds/channels.ts";
import { own } from "../../store/voice/voice.ts";
import { moved, notice, unblurredCamera } from "../../store/voice/voiceRoom.ts";
import { path } from "../../ui/router.ts";
import { say } from "../../ui/toast.tsx";
import { confirm, dropQuestion, question } from "../shell/dialogs.ts";
import { showCall } from "./showCall.ts";

function followMove(move: ReturnType<typeof moved>): void {
  const channel = move && channels[move.to];
  if (!channel) return;
  say(text.moved({ channel: channelName(channel) }));
  if (path() === `/channels/${channel.guild_id}/${move.from}`) showCall(channel);
}

/** A toast would be gone before the user returns to a hidden page. */
function sayWhenVisible(message: string): void {
  if (document.hidden) document.addEventListener("visibilitychange", () => sayWhenVisible(message), { once: true });
  else say(message);
}

/** Reach the user of a locked phone, who still hears the call and believes that the others hear them. */
function warnOfSuspendedMicrophone(): void {
  const { text: title, way: body } = text.failure.background;
  const navigate = `/channels/${own.guildId ?? "@me"}/${own.channelId}`;
  const tag = "microphone";
  const alerts = import("../notifications/alerts.ts");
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
});
