// Announces changes to the call on every screen, and follows a move to the new channel.
import { createEffect, createRoot, on } from "solid-js";
import { voice as text } from "../../i18n/voice.ts";
import { channelName, channels } from "../../store/guilds/channels.ts";
import { moved, notice } from "../../store/voice/voiceRoom.ts";
import { path } from "../../ui/router.ts";
import { say } from "../../ui/toast.tsx";
import { showCall } from "./showCall.ts";

function followMove(move: ReturnType<typeof moved>): void {
  const channel = move && channels[move.to];
  if (!channel) return;
  say(text.moved({ channel: channelName(channel) }));
  if (path() === `/channels/${channel.guild_id}/${move.from}`) showCall(channel);
}

createRoot(() => {
  createEffect(on(notice, (message) => say(message), { defer: true }));
  createEffect(on(moved, followMove, { defer: true }));
});
