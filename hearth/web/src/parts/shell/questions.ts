// The questions before something is deleted or left. Each names the thing and what happens.
import { deleteChannel, deleteRole, leaveGuild } from "../../actions/guilds/guilds.ts";
import { removeFromGroup } from "../../actions/users/social.ts";
import { closeDm } from "../../actions/users/closeDm.ts";
import { deleteSticker } from "../../actions/messages/stickers.ts";
import { type Channel, ChannelType, type Emoji, type Guild, type Id, type Role, type Sticker } from "../../core/api/types.ts";
import { dialogs } from "../../i18n/dialogs.ts";
import { people } from "../../i18n/people.ts";
import { channelName, channels, isVoice } from "../../store/guilds/channels.ts";
import { nameIn } from "../../store/guilds/guilds.ts";
import { myId } from "../../store/users/session.ts";
import { goHome } from "./pages.ts";
import { closeDialog, confirm, openDialog, type Question } from "./dialogs.ts";

const text = dialogs.confirm;

export function askToDeleteChannel(channel: Channel): void {
  const category = channel.type === ChannelType.CATEGORY;
  const inside = Object.values(channels).filter((one) => one.parent_id === channel.id && (one.type < 10 || one.type > 12)).length;
  const consequence = category ? (inside ? text.channel.category({ count: inside }) : text.channel.empty) : isVoice(channel) ? text.channel.voice : text.channel.text;
  confirm({
    title: text.channel.title({ name: `${category || isVoice(channel) ? "" : "#"}${channelName(channel)}` }),
    text: consequence,
    action: category ? text.channel.categoryAction : text.channel.action,
    async run() {
      await deleteChannel(channel.id);
      closeDialog();
    },
  });
}

export function askToDeleteRole(guildId: Id, role: Role, then: () => void, details: Question["details"]): void {
  confirm({
    title: text.role.title({ name: role.name }),
    text: text.role.text,
    action: text.role.action,
    details,
    async run() {
      await deleteRole(guildId, role.id);
      then();
    },
  });
}

export function askToLeaveGroup(group: Channel): void {
  confirm({
    title: text.group.title({ name: channelName(group) }),
    text: text.group.text,
    action: text.group.action,
    async run() {
      goHome();
      await closeDm(group.id);
      closeDialog();
    },
  });
}

export function askToRemoveFromGroup(group: Channel, userId: Id): void {
  const words = people.group;
  confirm({ title: words.removeTitle({ name: nameIn(undefined, userId) }), text: words.removeText, action: words.removeAction, run: () => removeFromGroup(group.id, userId) });
}

export function askToDeleteEmoji(emoji: Emoji, run: () => Promise<unknown>): void {
  const name = emoji.name ?? "";
  confirm({ title: text.emoji.title({ name }), text: text.emoji.text, action: text.emoji.action, run });
}

export function askToDeleteSticker(guildId: Id, { id, name }: Sticker): void {
  confirm({ title: text.sticker.title({ name }), text: text.sticker.text, action: text.sticker.action, run: () => deleteSticker(guildId, id) });
}

/** Members leave a community. Its owner deletes it instead, with a proof of their identity. */
export function askToLeaveGuild(guild: Guild): void {
  if (guild.owner_id === myId()) return openDialog({ kind: "deleteGuild", guildId: guild.id });
  confirm({
    title: text.leave.title({ name: guild.name }),
    text: text.leave.text,
    action: text.leave.action,
    async run() {
      await leaveGuild(guild.id);
      goHome({ replace: true });
    },
  });
}
