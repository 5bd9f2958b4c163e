// The settings that the search box offers: each label of the index, in the places where the user may open it.
import { type Channel, ChannelType, type Guild } from "../../../core/api/types.ts";
import { isThread } from "../../../core/threads/threads.ts";
import { settings } from "../../../i18n/settings.ts";
import { shell } from "../../../i18n/shell.ts";
import { channels, isVoice, may, signedName } from "../../../store/guilds/channels.ts";
import { guildList, guilds } from "../../../store/guilds/guilds.ts";
import { place } from "../../../store/shell/place.ts";
import { channelTabs } from "../../guilds/channels/channelTabs.ts";
import { openDialog } from "../dialogs.ts";
import { revealSetting } from "../revealSetting.ts";
import { findLabel, labelOf, type LabelMatch, searchable, type SettingsIndex } from "../settingsIndex.ts";
import type { Command } from "./commands.ts";

/** Every community and channel has the same settings. The user adds its name to find a later one. */
const MAX_PLACES_PER_SETTING = 2;

function* ownFirst<T>(all: T[], isOwn: (one: T) => boolean): Generator<T> {
  yield* all.filter(isOwn);
  yield* all.filter((one) => !isOwn(one));
}

function channelPage(channel: Channel, page: string): Command | undefined {
  if (!may(channel, "MANAGE_CHANNELS") && !may(channel, "MANAGE_ROLES")) return undefined;
  if (channel.type === ChannelType.CATEGORY && page !== "permissions") return undefined;
  const wanted = page === "voice" && isVoice(channel) ? "overview" : page;
  const [tab, name] = channelTabs(channel).find(([one]) => one === wanted) ?? [];
  if (!name) return undefined;
  const note = `${signedName(channel)} · ${guilds[channel.guild_id ?? ""]?.name ?? settings.title}`;
  const run = () => openDialog({ kind: "edit", channelId: channel.id, tab });
  return { id: `channel ${channel.id} ${tab}`, name, aliases: [], note, icon: "gear", run };
}

function notificationsPage({ id, name }: Guild): Command {
  const run = () => openDialog({ kind: "notify", guildId: id });
  return { id: `notify ${id}`, name: shell.notifications, aliases: [], note: name, icon: "bell", run };
}

/** Yield the commands that open a page of the index, the nearest first. An account can have thousands of channels. */
function* openers(page: string, commands: Command[]): Generator<Command | undefined> {
  const [area, tab = ""] = page.split("/");
  const { guild: guildId, channel: channelId } = place();
  if (area === "channel") {
    const all = Object.values(channels).filter((one) => one.guild_id && !isThread(one));
    const nearFirst = [...ownFirst(all, (one) => one.guild_id === guildId)];
    for (const channel of ownFirst(nearFirst, (one) => one.id === channelId)) yield channelPage(channel, tab);
  } else if (area === "notifications") {
    for (const guild of ownFirst(guildList(), (one) => one.id === guildId)) yield notificationsPage(guild);
  } else {
    yield* commands.filter((command) => command.page === page);
  }
}

function toCommand(opener: Command, match: LabelMatch): Command {
  const label = labelOf(match);
  if (!label || label === opener.name) return { ...opener, isLabel: true, isVague: match.isVague };
  const control = match.label.of === label ? undefined : match.label.of;
  return {
    ...opener,
    id: `${opener.id}#${label}`,
    name: label,
    note: [control, opener.name, opener.note.replace(`${settings.title} · `, "")].filter(Boolean).join(" · "),
    isLabel: true,
    isVague: match.isVague,
    run() {
      opener.run();
      revealSetting(label);
    },
  };
}

/** Return the settings that match a query, best first. `commands` has the pages that the user may open. */
export function findSettings(index: SettingsIndex, commands: Command[], query: string, limit: number): Command[] {
  const matches = Object.entries(index).flatMap(([page, labels]) => {
    const match = findLabel(labels, query);
    return match ? { page, match } : [];
  });
  // Among clear matches, the user's own settings are the likeliest.
  const isOwn = (page: string) => Number(page.startsWith("user/") && page !== "user/applications");
  matches.sort(
    (a, b) => Number(a.match.isVague) - Number(b.match.isVague) || isOwn(b.page) - isOwn(a.page) || a.match.rank - b.match.rank,
  );
  const found: Command[] = [];
  for (const { page, match } of matches) {
    // A vague match is only better than none.
    if (found.length >= limit || (match.isVague && found.some(({ isVague }) => !isVague))) break;
    const end = found.length + MAX_PLACES_PER_SETTING;
    for (const opener of openers(page, commands)) {
      if (!opener) continue;
      const where = searchable(`${opener.name} ${opener.note}`);
      if (match.rest.every((word) => where.includes(` ${word}`))) found.push(toCommand(opener, match));
      if (found.length === end) break;
    }
  }
  return found.slice(0, limit);
}
