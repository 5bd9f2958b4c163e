// A stage's invitation and requests to speak, for a user who is looking at something else.
import { createSignal } from "solid-js";
import type { Channel, VoiceState } from "../../core/api/types.ts";
import { channels, may } from "../../store/guilds/channels.ts";
import { chatting, place } from "../../store/shell/place.ts";
import { myId } from "../../store/users/session.ts";
import { audienceOf, callChannelId, currentVoice, hasAsked, isInvited, isStage } from "../../store/voice/voice.ts";
import { narrow } from "../../ui/media.ts";
import { inMainWindow } from "../shell/pages.ts";

const [dismissedKeys, setDismissedKeys] = createSignal<string[]>([]);

const keyOf = (request: VoiceState): string => `${request.user_id} ${request.request_to_speak_timestamp ?? ""}`;
const isInSight = (stage: Channel): boolean => inMainWindow() && place().channel === stage.id && !(chatting() && narrow());

/** Return the stage that the user is on, in any tab. */
export function joinedStage(): Channel | undefined {
  const channel = channels[currentVoice()?.channel_id ?? ""];
  return channel && isStage(channel) ? channel : undefined;
}

export function hasUnseenInvitation(): boolean {
  const stage = joinedStage();
  const voice = currentVoice();
  if (!stage || !voice || !isInvited(voice)) return false;
  // Only the tab with the call has the stage's controls.
  return !isInSight(stage) || callChannelId() !== stage.id;
}

/** Return the requests that the user can decide, and hasn't put off. */
export function unseenRequests(): VoiceState[] {
  const stage = joinedStage();
  if (!stage || isInSight(stage) || !may(stage, "MUTE_MEMBERS")) return [];
  const requests = audienceOf(stage).filter((voice) => hasAsked(voice) && voice.user_id !== myId());
  return requests.filter((request) => !dismissedKeys().includes(keyOf(request)));
}

/** Put off the current requests. They stay on the stage's own screen. */
export function dismissRequests(): void {
  setDismissedKeys([...dismissedKeys(), ...unseenRequests().map(keyOf)]);
}

export const hasStagePrompt = (): boolean => hasUnseenInvitation() || unseenRequests().length > 0;
