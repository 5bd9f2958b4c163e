// Actions on a stage: open and close it, ask to speak, and invite speakers.
import { request } from "../../api/client.ts";
import { changedFields } from "../../core/api/edits.ts";
import type { Channel, Id } from "../../core/api/types.ts";
import { serverNow } from "../../core/time/serverClock.ts";
import { myId } from "../../store/users/session.ts";
import * as store from "../../store/voice/voice.ts";

let isAudienceExpected = false;

/** Note that the user knows why they are about to be in the audience. */
export function expectAudience(): void {
  isAudienceExpected = true;
}

/** Return whether the user knows why they are in the audience. Each change of their role uses this up. */
export function takeAudienceExpectation(): boolean {
  const wasExpected = isAudienceExpected;
  isAudienceExpected = false;
  return wasExpected;
}

export interface StageForm {
  topic: string;
  privacy_level: number;
}

/** Open a stage, or save what differs from `initial`. `notify` mentions everyone who can see it. */
export async function openStage(channelId: Id, initial: StageForm, body: StageForm, notify: boolean): Promise<void> {
  if (store.stages[channelId]) await request("PATCH", `/stage-instances/${channelId}`, { body: changedFields(initial, body) });
  else await request("POST", "/stage-instances", { body: { ...body, channel_id: channelId, send_start_notification: notify } });
}

export async function closeStage(channelId: Id): Promise<void> {
  await request("DELETE", `/stage-instances/${channelId}`);
}

async function changeOwn(channel: Channel, change: { suppress?: boolean; request_to_speak_timestamp?: string | null }): Promise<void> {
  await request("PATCH", `/guilds/${channel.guild_id}/voice-states/@me`, { body: { channel_id: channel.id, ...change } });
}

/** Step down, cancel a request to speak, or decline an invitation. */
async function joinAudience(channel: Channel): Promise<void> {
  expectAudience();
  try {
    await changeOwn(channel, { suppress: true, request_to_speak_timestamp: null });
  } catch (error) {
    isAudienceExpected = false;
    throw error;
  }
}

/** Ask to speak, or cancel the request. */
export async function askToSpeak(channel: Channel, on: boolean): Promise<void> {
  await (on ? changeOwn(channel, { request_to_speak_timestamp: new Date(serverNow()).toISOString() }) : joinAudience(channel));
}

/** Accept or decline an invitation to speak. */
export async function answerInvitation(channel: Channel, yes: boolean): Promise<void> {
  await (yes ? changeOwn(channel, { request_to_speak_timestamp: null }) : joinAudience(channel));
}

/** Join the speakers, which needs MUTE_MEMBERS, or move yourself to the audience. */
export async function setOnStage(channel: Channel, on: boolean): Promise<void> {
  await (on ? changeOwn(channel, { suppress: false, request_to_speak_timestamp: null }) : joinAudience(channel));
}

/** Invite somebody to speak, or move them to the audience, which also ends their request or invitation. */
export async function letSpeak(channel: Channel, userId: Id, on: boolean): Promise<void> {
  if (userId === myId()) return setOnStage(channel, on);
  await request("PATCH", `/guilds/${channel.guild_id}/voice-states/${userId}`, { body: { channel_id: channel.id, suppress: !on } });
}
