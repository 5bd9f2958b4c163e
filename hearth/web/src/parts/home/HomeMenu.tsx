// The menu of a conversation in the home list.
import type { JSX } from "solid-js";
import type { Channel } from "../../core/api/types.ts";
import { isThread } from "../../core/threads/threads.ts";
import { shell } from "../../i18n/shell.ts";
import { channelName } from "../../store/guilds/channels.ts";
import { Menu, type MenuItem, type Spot } from "../../ui/Menu.tsx";
import PrivateMenu from "../messages/dms/PrivateMenu.tsx";
import { muteItem } from "../notifications/muting.ts";
import { readChannels } from "../notifications/reading.ts";
import { openDialog } from "../shell/dialogs.ts";
import { favoriteItem } from "../shell/favoriteItem.ts";
import { threadMenu } from "../threads/threadMenu.ts";

/** The items that manage a channel stay in its community's list. */
function channelMenu(channel: Channel, at: Spot): MenuItem[] {
  const { id: channelId, guild_id: guildId } = channel;
  return [
    ...readChannels([channel]),
    favoriteItem(channel),
    muteItem(at, guildId, channelId),
    { text: shell.notifications, icon: "bell", run: () => openDialog({ kind: "notify", guildId, channelId }) },
  ];
}

export default function HomeMenu(props: { channel: Channel; at: Spot; onClose: () => void }): JSX.Element {
  const { channel, at } = props;
  if (!channel.guild_id) return <PrivateMenu {...props} />;
  const items = () => (isThread(channel) ? threadMenu(channel, at) : channelMenu(channel, at));
  return <Menu label={channelName(channel)} at={at} items={items()} onClose={props.onClose} />;
}
