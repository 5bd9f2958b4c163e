// Navigates to a call.
import type { Channel } from "../../core/api/types.ts";
import { setChatting, setPane } from "../../store/shell/place.ts";
import { narrow } from "../../ui/media.ts";
import { navigate } from "../../ui/router.ts";
import { call } from "../../actions/voice/voice.ts";
import { attempt } from "../../ui/toast.tsx";
import { setCameraOn } from "../../actions/voice/voiceVideo.ts";
import { calls } from "../../store/voice/voice.ts";

/** Close whatever hides the call on a phone. */
export function uncoverCall(): void {
  setPane("none");
  if (narrow()) setChatting(false);
}

export function showCall(channel: Channel): void {
  navigate(`/channels/${channel.guild_id ?? "@me"}/${channel.id}`);
  uncoverCall();
}

/** Answer an incoming call. An open dialog stays, with what was typed into it. */
export function answerCall(channel: Channel): void {
  if (!document.querySelector("dialog:modal, dialog[open][aria-modal]")) showCall(channel);
  void attempt(() => call(channel, false));
}

/** Start or join a DM's call with the camera on. If the camera fails, the call continues without it. */
export function startVideoCall(channel: Channel): void {
  void attempt(() => call(channel, !calls[channel.id]));
  void attempt(() => setCameraOn(true));
}
