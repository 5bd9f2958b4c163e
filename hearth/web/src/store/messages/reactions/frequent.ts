// The reactions that the user adds most often on this device.
import { rankReactions, recordUse, type Usage } from "../../../core/messages/reactions/ranking.ts";
import type { Channel, Emoji } from "../../../core/api/types.ts";
import { allowedEmojis, emojiGuilds, may } from "../../guilds/channels.ts";
import { keep, read } from "../../shell/kept.ts";
import { skinTone } from "../../shell/prefs.ts";

const STORAGE_KEY = "reactionUsage";

// This is no signal on purpose: buttons must not change places under the pointer.
const usage = () => read<Usage[]>(STORAGE_KEY, []);

export function recordReaction(emoji: Emoji): void {
  keep(STORAGE_KEY, recordUse(usage(), emoji));
}

/** Return the favorite reactions that the user can add in a channel. */
export function frequentReactions(channel: Channel, count: number): Emoji[] {
  const history = usage();
  const usable = history.some(({ emoji }) => emoji.id) ? customEmoji(channel) : [];
  return rankReactions(history, usable, skinTone()).slice(0, count);
}

function customEmoji(channel: Channel): Emoji[] {
  const external = !channel.guild_id || may(channel, "USE_EXTERNAL_EMOJIS");
  return emojiGuilds(channel.guild_id)
    .filter((guild) => external || guild.id === channel.guild_id)
    .flatMap((guild) => allowedEmojis(guild).filter((emoji) => emoji.available !== false));
}
