// The menu of a community or folder in the rail.
import type { JSX } from "solid-js";
import { dissolved, folded, folderOf, keyOf, put, stepped } from "../../core/guilds/folders.ts";
import { guildMenu } from "../../i18n/guildMenu.ts";
import { shell } from "../../i18n/shell.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { openFolders, setOpenFolders } from "../../store/shell/prefs.ts";
import { myId } from "../../store/users/session.ts";
import { railOrder } from "../../store/users/settings.ts";
import { Menu, type MenuItem, type Spot } from "../../ui/Menu.tsx";
import { openDialog } from "../shell/dialogs.ts";
import { copyIdItem } from "../shell/copyId.ts";
import { inviteItems, settingsItems } from "./guildItems.ts";
import { muteItem } from "../notifications/muting.ts";
import { askToLeaveGuild } from "../shell/questions.ts";
import { readGuilds } from "../notifications/reading.ts";
import { arrange, folderName, freshId, moveStep } from "./railMoves.ts";

const text = shell.rail;

/** `entry` is a community's ID, or "folder-" and the folder's. */
export default function RailMenu(props: { entry: string; at: Spot; onClose: () => void }): JSX.Element {
  const key = props.entry;
  const list = railOrder();
  const folder = list.find((one) => one.id !== null && keyOf(one) === key);
  const within = folderOf(list, key);
  const steps = (): MenuItem[] => [
    ...(stepped(list, key, -1) ? [{ text: shell.channels.up, icon: "up" as const, fold: "phone" as const, apart: true, run: () => moveStep(key, -1) }] : []),
    ...(stepped(list, key, 1) ? [{ text: shell.channels.down, icon: "down" as const, fold: "phone" as const, apart: !stepped(list, key, -1), run: () => moveStep(key, 1) }] : []),
  ];
  const group = () => {
    const id = freshId();
    setOpenFolders([...openFolders(), id]);
    void arrange((old) => folded(old, key, id), key);
    openDialog({ kind: "folder", folderId: id });
  };
  const items = (): MenuItem[] => {
    if (folder) {
      const id = folder.id as number;
      return [
        ...readGuilds(folder.guild_ids),
        { text: text.edit, icon: "gear", run: () => openDialog({ kind: "folder", folderId: id }) },
        ...steps(),
        { text: text.dissolve, icon: "close", apart: true, run: () => void arrange((old) => dissolved(old, id)) },
      ];
    }
    const guild = guilds[key];
    // Somebody removed the person while the menu was open.
    if (!guild) return [];
    const own = guild.owner_id === myId();
    const leave: MenuItem = { text: guildMenu.leave, icon: "logout", bad: true, apart: true, run: () => askToLeaveGuild(guild) };
    const others = list.filter((one) => one.id !== null && one !== within);
    return [
      ...readGuilds([key]),
      ...inviteItems(key),
      muteItem(props.at, key),
      { text: shell.notifications, icon: "bell", run: () => openDialog({ kind: "notify", guildId: key }) },
      ...settingsItems(key),
      ...steps(),
      { text: text.group, fold: "phone", icon: "folder", apart: true, run: group },
      ...others.map((one): MenuItem => ({ text: text.into({ folder: folderName(one) }), fold: "always", icon: "folder", run: () => void arrange((old) => put(old, key, keyOf(one), "into", 0), key) })),
      ...(within ? [{ text: text.out, fold: "phone" as const, icon: "close" as const, run: () => void arrange((old) => put(old, key, keyOf(within), "below", 0), key) }] : []),
      ...(own ? [] : [leave]),
      copyIdItem("guild", key),
    ];
  };
  const name = folder ? text.folder({ name: folderName(folder) }) : (guilds[key]?.name ?? "");
  return <Menu label={name} at={props.at} items={items()} onClose={props.onClose} />;
}
