// The commands of the header. Each is an icon if it has room, and otherwise an item of the header's menu.
import { call } from "../../actions/voice/voice.ts";
import { type Channel, ChannelType } from "../../core/api/types.ts";
import { hasThreads, isForum, isThread } from "../../core/threads/threads.ts";
import { call as callText } from "../../i18n/call.ts";
import { gallery } from "../../i18n/gallery.ts";
import { messages } from "../../i18n/messages.ts";
import { people } from "../../i18n/people.ts";
import { shell } from "../../i18n/shell.ts";
import { channels, isPrivate, isVoice, may, signedName } from "../../store/guilds/channels.ts";
import { threadLinks } from "../../i18n/threadLinks.ts";
import { inboxCount } from "../../store/notifications/counts.ts";
import { chatting, pane, panel, place, setChatting, setPane, setPanel } from "../../store/shell/place.ts";
import { membersOpen, setMembersOpen } from "../../store/shell/prefs.ts";
import { callChannelId, calls } from "../../store/voice/voice.ts";
import type { IconName } from "../../ui/Icon.tsx";
import { narrow, tight } from "../../ui/media.ts";
import { navigate } from "../../ui/router.ts";
import { attempt } from "../../ui/toast.tsx";
import { closeThread } from "../threads/navigation.ts";
import { showProfile } from "../users/profile.ts";
import { startVideoCall } from "../voice/showCall.ts";
import { openDialog } from "./dialogs.ts";
import { Rank } from "./headerFit.ts";
import { e2ee } from "../../i18n/e2ee.ts";
import { canEncrypt } from "../../store/e2ee/conversations.ts";
import { isEncrypted } from "../../store/e2ee/keys.ts";

const text = shell.header;

export interface HeaderCommand {
  rank: number;
  icon: IconName;
  text: string;
  /** `button` is the command's icon, or the button of the menu. */
  run: (button: HTMLElement) => void;
  pressed?: boolean;
  /** The number on its badge. */
  count?: () => number;
}

const showsMembers = () =>
  tight() ? pane() === "members" : membersOpen() && !place().thread && !chatting() && panel() === "none";

export function toggleMembers(): void {
  if (tight()) setPane(showsMembers() ? "none" : "members");
  else {
    setMembersOpen(!showsMembers());
    if (place().thread) closeThread();
    setChatting(false);
  }
  setPanel("none");
}

function panelCommand(rank: number, icon: IconName, label: string, name: ReturnType<typeof panel>): HeaderCommand {
  return { rank, icon, text: label, pressed: panel() === name, run: () => setPanel(panel() === name ? "none" : name) };
}

/** Return the commands for a conversation, or for another page, in the order of their icons. */
export function headerCommands(channel: Channel | undefined): HeaderCommand[] {
  // On phones, the inbox is a tab.
  const inbox = narrow() ? [] : [{ ...panelCommand(Rank.ALWAYS, "at", text.inbox, "inbox"), count: inboxCount }];
  if (!channel) return inbox;
  const { id: channelId, guild_id: guildId, type } = channel;
  const commands: HeaderCommand[] = [];
  const add = (rank: number, icon: IconName, label: string, run: HeaderCommand["run"], pressed?: boolean) =>
    commands.push({ rank, icon, text: label, run, pressed });

  // A phone's arrow leads to where the user came from, which may not be the thread's channel.
  const parent = narrow() && isThread(channel) && channels[channel.parent_id ?? ""];
  if (parent) add(Rank.MENU_ONLY, "hash", signedName(parent), () => navigate(`/channels/${guildId}/${parent.id}`));
  if (isPrivate(channel) && may(channel, "CONNECT") && callChannelId() !== channelId) {
    const isRunning = Boolean(calls[channelId]);
    add(Rank.ALWAYS, "phone", isRunning ? text.joinCall : text.call, () => void attempt(() => call(channel, !isRunning)));
    add(Rank.RARE, "camera", isRunning ? text.joinVideo : text.video, () => startVideoCall(channel));
  }
  const showEncryption = () => openDialog({ kind: "encryption", channelId });
  if (isEncrypted(channelId)) add(Rank.ALWAYS, "lock", e2ee.lock.encrypted, showEncryption);
  else if (canEncrypt(channel)) add(Rank.FREQUENT, "lockOpen", e2ee.lock.plain, showEncryption);
  if (type === ChannelType.ANNOUNCEMENT) {
    add(Rank.COMMON, "megaphone", messages.follow, () => openDialog({ kind: "follow", channelId }));
  }
  if (isVoice(channel)) {
    const closeLabel = narrow() ? text.room : callText.hideChat;
    add(Rank.ALWAYS, "chat", chatting() ? closeLabel : text.chat, () => setChatting(!chatting()), chatting());
  }
  if (hasThreads(channel)) commands.push(panelCommand(Rank.COMMON, "thread", threadLinks.list, "threads"));
  add(Rank.RARE, "bell", shell.notifications, () => openDialog({ kind: "notify", guildId, channelId }));
  if (!isForum(channel)) commands.push(panelCommand(Rank.COMMON, "pin", text.pins, "pins"));
  // Only the server could list the files, and it can't tell encrypted ones apart.
  if (!isEncrypted(channelId)) commands.push(panelCommand(Rank.RARE, "picture", gallery.title, "media"));
  commands.push(...inbox);
  if (isPrivate(channel)) add(Rank.RARE, "userAdd", people.group.add, () => openDialog({ kind: "people", channelId }));
  if (type === ChannelType.GROUP_DM) add(Rank.COMMON, "gear", text.group, () => openDialog({ kind: "group", channelId }));
  const recipientId = type === ChannelType.DM && channel.recipient_ids?.[0];
  if (recipientId) add(Rank.RARE, "user", text.profile, (button) => showProfile(recipientId, undefined, button));
  if (type !== ChannelType.DM) add(guildId ? Rank.FREQUENT : Rank.RARE, "people", text.members, toggleMembers, showsMembers());
  return commands;
}
