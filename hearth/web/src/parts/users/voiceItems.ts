// The items of the user menu for somebody in a voice channel or call.
import { letSpeak } from "../../actions/voice/stage.ts";
import { moderateVoice } from "../../actions/voice/voice.ts";
import type { Channel, Id, VoiceState } from "../../core/api/types.ts";
import { userProfile } from "../../i18n/userProfile.ts";
import { voiceCard as text } from "../../i18n/voiceCard.ts";
import { channelName, channels, channelTree, isVoice, may } from "../../store/guilds/channels.ts";
import { myId } from "../../store/users/session.ts";
import { homeOf, myChannel, own, stageRoleOf, voiceOf } from "../../store/voice/voice.ts";
import { changeVolume, volumeOf } from "../../store/voice/voiceDevice.ts";
import { attempt } from "../../ui/toast.tsx";
import type { Section } from "../shell/sections.ts";
import { canMoveMembersTo } from "../voice/memberDrag.ts";
import { guests } from "../../i18n/guests.ts";
import { users } from "../../store/users/users.ts";
import { guestRemoval } from "../voice/guestRemoval.ts";

/** In percent. */
export const MAX_VOLUME = 200;

const volumesBeforeMute = new Map<Id, number>();

/** Return a user's voice state in a guild, or in the call that this client has joined. */
export function voiceStateOf(id: Id, guildId: Id | undefined): VoiceState | undefined {
  const joined = myChannel();
  return voiceOf(guildId, id) ?? (joined && voiceOf(homeOf(joined), id));
}

export function voiceItems(id: Id, guildId: Id | undefined): Section {
  const state = voiceStateOf(id, guildId);
  const channel = channels[state?.channel_id ?? ""];
  if (!state || !channel) return [];
  return [
    ...(id === myId() ? [] : volumeItems(id)),
    ...(guildId && channel.guild_id === guildId ? moderatorItems(guildId, channel, state) : []),
  ];
}

function volumeItems(id: Id): Section {
  const value = volumeOf(id);
  const onInput = (percent: number) => changeVolume(id, percent);
  const toggleMute = () => {
    if (value) volumesBeforeMute.set(id, value);
    changeVolume(id, value ? 0 : (volumesBeforeMute.get(id) ?? 100));
  };
  const note = text.percent({ number: value });
  return [
    { text: userProfile.menu.volume, note, slider: { value, max: MAX_VOLUME, step: 5, onInput } },
    { text: text.muteForYou, toggle: true, checked: value === 0, run: toggleMute },
  ];
}

function stageItems(channel: Channel, state: VoiceState): Section {
  const role = stageRoleOf(state);
  if (!role) return [];
  const setSpeaking = (on: boolean) => () => void attempt(() => letSpeak(channel, state.user_id, on));
  if (role === "speaker") return [{ text: text.toAudience, icon: "down", run: setSpeaking(false) }];
  if (role === "invited") return [{ text: text.withdrawInvitation, icon: "close", run: setSpeaking(false) }];
  const items: Section = [{ text: text.inviteToSpeak, icon: "mic", run: setSpeaking(true) }];
  if (role === "asked") items.push({ text: text.declineRequest, icon: "close", run: setSpeaking(false) });
  return items;
}

function moderatorItems(guildId: Id, channel: Channel, state: VoiceState): Section {
  const { user_id: id, mute, deaf } = state;
  const change = (to: Parameters<typeof moderateVoice>[2]) => () => void attempt(() => moderateVoice(guildId, id, to));
  const items: Section = [];
  if (may(channel, "MUTE_MEMBERS")) {
    if (id !== myId()) items.push(...stageItems(channel, state));
    items.push({ text: text.muteForAll, toggle: true, checked: mute, run: change({ mute: !mute }) });
  }
  if (may(channel, "DEAFEN_MEMBERS")) {
    items.push({ text: text.deafenForAll, fold: "phone", toggle: true, checked: deaf, run: change({ deaf: !deaf }) });
  }
  const remove = guestRemoval(guildId, id);
  if (remove) items.push({ text: guests.remove, icon: "logout", bad: true, run: remove });
  if (may(channel, "MOVE_MEMBERS") && !users[id]?.guest) {
    const destinations = channelTree(guildId)
      .flatMap((branch) => branch.channels)
      .filter((other) => isVoice(other) && other.id !== channel.id)
      .filter(canMoveMembersTo)
      .map((other) => ({ text: channelName(other), run: change({ channel_id: other.id }) }));
    if (destinations.length) items.push({ text: text.move, fold: "phone", items: destinations });
    if (id !== myId() || own.phase === "none") {
      items.push({ text: text.disconnect, icon: "hangUp", bad: true, run: change({ channel_id: null }) });
    }
  }
  return items;
}
