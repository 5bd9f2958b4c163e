// The notifications of messages. The server writes the same ones for people who are away.
import { avatarUrl } from "../../core/api/cdn.ts";
import { type Channel, ChannelType, type Message } from "../../core/api/types.ts";
import { tagOf } from "../../core/notifications/pushed.ts";
import { notifications as text } from "../../i18n/notifications.ts";
import { channelName, isPrivate } from "../../store/guilds/channels.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { preferences } from "../../store/notifications/alerts.ts";
import { firstLine } from "../messages/markup/plainText.ts";
import type { TaggedNotification } from "./tray.ts";
import { byline } from "../../store/messages/speakers.ts";

/** The tag of the notification for many channels at once. The server uses the same. */
export const BURST = "burst";

/** A channel's newest unread message, and how many there are. */
export interface Summary {
  channel: Channel;
  message: Message;
  kind: "mention" | "message";
  count: number;
}

const pathTo = ({ channel, message }: Summary) => `/channels/${channel.guild_id ?? "@me"}/${channel.id}/${message.id}`;

function wordsOf({ channel, message, kind, count }: Summary): { title: string; body: string } {
  if (!preferences.show_text) {
    return { title: text.hidden[isPrivate(channel) ? "direct" : kind], body: count > 1 ? text.count({ count }) : "" };
  }
  const name = byline(channel.guild_id, message);
  const line = firstLine(message, channel.guild_id);
  const said = count > 1 ? text.more({ text: line, count: count - 1 }) : line;
  if (channel.type === ChannelType.DM) return { title: name, body: said };
  const community = guilds[channel.guild_id ?? ""]?.name;
  const title = community ? text.place({ channel: channelName(channel), community }) : channelName(channel);
  return { title, body: text.said({ name, text: said }) };
}

export function channelNotification(summary: Summary): TaggedNotification {
  const icon = preferences.show_text ? avatarUrl(summary.message.author) : undefined;
  return { ...wordsOf(summary), navigate: pathTo(summary), tag: tagOf(summary.channel.id), icon };
}

/** Return the notification for all these channels, which quotes `newest`. */
export function burstNotification(newest: Summary, all: Summary[]): TaggedNotification {
  const { channel, message } = newest;
  const messages = text.count({ count: all.reduce((sum, one) => sum + one.count, 0) });
  const title = text.burst({ messages, count: new Set(all.map((one) => one.channel.guild_id)).size });
  const place = text.place({ channel: channelName(channel), community: guilds[channel.guild_id ?? ""]?.name ?? "" });
  const name = byline(channel.guild_id, message);
  const body = preferences.show_text ? text.burstSaid({ name, place, text: firstLine(message, channel.guild_id) }) : "";
  return { title, body, navigate: pathTo(newest), tag: BURST };
}
