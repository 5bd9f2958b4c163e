// The options of a "Category" menu.
import type { Id } from "../../../core/api/types.ts";
import { channelSettings } from "../../../i18n/channelSettings.ts";
import { dialogs } from "../../../i18n/dialogs.ts";
import { channelName, channels, channelTree } from "../../../store/guilds/channels.ts";

export function categoryOptions(guildId: Id, currentId?: Id | null): [string, string][] {
  const options: [string, string][] = [["", dialogs.channel.none]];
  if (currentId && !channels[currentId]) options.push([currentId, channelSettings.hiddenCategory]);
  for (const { category } of channelTree(guildId)) {
    if (category) options.push([category.id, channelName(category)]);
  }
  return options;
}
