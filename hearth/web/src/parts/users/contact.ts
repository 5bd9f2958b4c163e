// The actions that the user menu and the profile card share.
import { befriend, openDm } from "../../actions/users/social.ts";
import { call } from "../../actions/voice/voice.ts";
import type { Id } from "../../core/api/types.ts";
import { friends } from "../../i18n/friends.ts";
import { channels } from "../../store/guilds/channels.ts";
import { setPane } from "../../store/shell/place.ts";
import { callChannelId, calls } from "../../store/voice/voice.ts";
import { navigate } from "../../ui/router.ts";
import { attempt, say } from "../../ui/toast.tsx";
import { closeDialog } from "../shell/dialogs.ts";
import { hideProfile } from "./profile.ts";

/** Close everything that covers the conversation. */
export function closeOverlays(): void {
  hideProfile();
  closeDialog();
  setPane("none");
}

export function goTo(path: string): void {
  closeOverlays();
  navigate(path);
}

export function messageUser(id: Id): void {
  void attempt(async () => goTo(`/channels/@me/${await openDm([id])}`));
}

export function callUser(id: Id): void {
  void attempt(async () => {
    const channelId = await openDm([id]);
    goTo(`/channels/@me/${channelId}`);
    const channel = channels[channelId];
    if (channel && callChannelId() !== channelId) await call(channel, !calls[channelId]);
  });
}

export function sendFriendRequest(id: Id): void {
  void attempt(async () => {
    await befriend(id);
    say(friends.sent);
  });
}

export function editProfile(guildId?: Id): void {
  goTo(guildId ? `/settings/profile#${guildId}` : "/settings/profile");
}
