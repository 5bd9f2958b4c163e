// The menu of a direct message or group in the list.
import type { JSX } from "solid-js";
import { type Channel, ChannelType } from "../../../core/api/types.ts";
import { dialogs } from "../../../i18n/dialogs.ts";
import { shell } from "../../../i18n/shell.ts";
import { channelName } from "../../../store/guilds/channels.ts";
import { Menu, type MenuItem, type Spot } from "../../../ui/Menu.tsx";
import { openDialog } from "../../shell/dialogs.ts";
import { copyIdItem } from "../../shell/copyId.ts";
import { favoriteItem } from "../../shell/favoriteItem.ts";
import { joinSections } from "../../shell/sections.ts";
import { muteItem } from "../../notifications/muting.ts";
import { userSections } from "../../users/menuItems.ts";
import { askToLeaveGroup } from "../../shell/questions.ts";
import { readChannels } from "../../notifications/reading.ts";
import { closeConversation } from "./closeConversation.ts";

export default function PrivateMenu(props: { channel: Channel; at: Spot; onClose: () => void }): JSX.Element {
  const { channel, at } = props;
  const own = (): MenuItem[] =>
    channel.type === ChannelType.GROUP_DM
      ? [
          { text: shell.header.group, icon: "gear", run: () => openDialog({ kind: "group", channelId: channel.id }) },
          { text: dialogs.confirm.group.action, icon: "logout", bad: true, run: () => askToLeaveGroup(channel) },
        ]
      : [{ text: shell.direct.closeTalk, icon: "close", run: () => closeConversation(channel) }];
  const userId = channel.type === ChannelType.DM ? channel.recipient_ids?.[0] : undefined;
  const items = () =>
    joinSections(
      [...readChannels([channel]), favoriteItem(channel)],
      ...(userId ? userSections({ id: userId, at }) : []),
      [muteItem(at, undefined, channel.id), { text: shell.notifications, icon: "bell", run: () => openDialog({ kind: "notify", channelId: channel.id }) }],
      own(),
      [userId !== undefined && copyIdItem("user", userId), copyIdItem("channel", channel.id)],
    );
  return <Menu label={channelName(channel)} at={at} items={items()} onClose={props.onClose} />;
}
