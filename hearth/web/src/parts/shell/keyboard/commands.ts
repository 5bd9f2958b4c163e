// The pages and actions that the search box offers. They come from the shortcuts, menus and settings that declare them.
import type { Guild } from "../../../core/api/types.ts";
import type { GlobalCommand } from "../../../core/shell/keys.ts";
import { keys } from "../../../i18n/keys.ts";
import { settings } from "../../../i18n/settings.ts";
import { shell } from "../../../i18n/shell.ts";
import { place } from "../../../store/shell/place.ts";
import { guildList, guilds } from "../../../store/guilds/guilds.ts";
import { session } from "../../../store/users/session.ts";
import type { IconName } from "../../../ui/Icon.tsx";
import type { MenuItem } from "../../../ui/Menu.tsx";
import { touch } from "../../../ui/media.ts";
import { navigate } from "../../../ui/router.ts";
import { inviteItems, settingsItems } from "../../guilds/guildItems.ts";
import { managingItems, personalItems } from "../../guilds/GuildMenu.tsx";
import { customStatusItem } from "../../users/SelfBar.tsx";
import { openDialog } from "../dialogs.ts";
import { settingsSections } from "../settingsPages.ts";
import { keysFor } from "./keyWords.ts";
import { openPath } from "./navigation.ts";
import { isAvailable, runShortcut } from "./shortcuts.ts";

export interface Command {
  id: string;
  name: string;
  /** Other names that find it. */
  aliases: string[];
  /** Where it leads, or its shortcut. */
  note: string;
  icon: IconName;
  /** Whether it acts without a further step, so that the user must select it. */
  isImmediate?: boolean;
  run: () => void;
}

/** Null leaves out the shortcuts that only move the focus or the selection, and those of the search itself. */
const SHORTCUTS: Record<GlobalCommand, Pick<Command, "icon" | "isImmediate"> | null> = {
  settings: { icon: "gear" },
  inbox: { icon: "at" },
  pins: { icon: "pin" },
  members: { icon: "people" },
  list: { icon: "keyboard" },
  showCall: { icon: "volume" },
  soundboard: { icon: "note" },
  read: { icon: "check", isImmediate: true },
  readAll: { icon: "check", isImmediate: true },
  mute: { icon: "micOff", isImmediate: true },
  deafen: { icon: "earsOff", isImmediate: true },
  answer: { icon: "phone", isImmediate: true },
  call: { icon: "phone", isImmediate: true },
  go: null,
  search: null,
  previous: null,
  next: null,
  previousUnread: null,
  nextUnread: null,
  previousMention: null,
  nextMention: null,
  previousCommunity: null,
  nextCommunity: null,
  toggleDms: null,
  region: null,
  regionBack: null,
};

function shortcutCommands(): Command[] {
  return (Object.keys(SHORTCUTS) as GlobalCommand[]).flatMap((id) => {
    const offer = SHORTCUTS[id];
    if (!offer || !isAvailable(id)) return [];
    const note = touch() ? "" : keysFor(id);
    return { ...offer, id, name: keys.names[id], aliases: [], note, run: () => void runShortcut(id) };
  });
}

function ofMenuItem({ text, icon = "bolt", run }: MenuItem, note = ""): Command {
  return { id: `menu ${text}`, name: text, aliases: [], note, icon, run: () => run?.(new MouseEvent("click")) };
}

function communityCommands(guild: Guild): Command[] {
  return [...inviteItems(guild.id), ...personalItems(guild), ...managingItems(guild.id)].map((item) =>
    ofMenuItem(item, guild.name),
  );
}

function generalItems(): MenuItem[] {
  return [
    { text: shell.friends, icon: "people", run: () => openPath("/channels/@me") },
    { text: shell.discover, icon: "compass", run: () => openPath("/discover") },
    { text: shell.direct.add, icon: "plus", run: () => openDialog({ kind: "dm" }) },
    { text: shell.rail.add, icon: "plus", run: () => openDialog({ kind: "add" }) },
    customStatusItem(),
    ...(session.me?.operator ? [{ text: shell.console, icon: "shield" as const, run: () => navigate("/console") }] : []),
  ];
}

/** Return the pages of a community's settings, or without one, of the user's. A tab is also found by its page's name. */
function settingsCommands(guild?: Guild): Command[] {
  if (guild && !settingsItems(guild.id).length) return [];
  return settingsSections(guild?.id).map(({ name, icon, path, page }) => ({
    id: path,
    name,
    aliases: page ? [page] : [],
    note: guild ? `${settings.title} · ${guild.name}` : settings.title,
    icon,
    run: () => navigate(path),
  }));
}

/** Return what the user may open or do now. Among equal matches, the first one wins. */
export function listCommands(): Command[] {
  const guild = guilds[place().guild ?? ""];
  return [
    ...shortcutCommands(),
    ...generalItems().map((item) => ofMenuItem(item)),
    ...settingsCommands(),
    ...(guild ? [...communityCommands(guild), ...settingsCommands(guild)] : []),
    ...guildList().flatMap((other) => (other.id === guild?.id ? [] : settingsCommands(other))),
  ];
}
