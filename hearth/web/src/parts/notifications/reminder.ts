// Tells the person about a due reminder.
import type { Pushed } from "../../core/notifications/pushed.ts";
import { later } from "../../i18n/later.ts";
import { hasPreferences, preferences } from "../../store/notifications/alerts.ts";
import { eventName } from "../../store/community/planned.ts";
import type { SavedMessage } from "../../store/messages/saved.ts";
import { say } from "../../ui/toast.tsx";
import { firstLine } from "../messages/markup/plainText.ts";
import { channels } from "../../store/guilds/channels.ts";

const text = later.remind;

/** Show a due reminder in the window, and return its notification. */
export function remindOf({ message, save_data: data }: SavedMessage): Pushed["notification"] {
  const title = message ? text.from({ name: data.author_summary }) : text.title;
  // Only the server knows whether a thread that isn't loaded is age-restricted.
  const line = message && channels[message.channel_id] ? firstLine(message, data.guild_id ?? undefined) : data.message_summary;
  const body = message ? line : text.lost;
  say(message ? text.due({ text: body || title }) : text.lost);
  const mayShowText = hasPreferences() && preferences.show_text;
  return {
    title: mayShowText ? title : text.title,
    body: mayShowText || !message ? body : "",
    navigate: message ? `/channels/${data.guild_id ?? "@me"}/${data.channel_id}/${data.message_id}` : "/channels/@me",
    tag: `reminder${data.message_id}`,
  };
}

/** The server writes the texts of this reminder, in the person's language. */
export interface EventReminder {
  guild_id: string;
  guild_scheduled_event_id: string;
  title: string;
  body: string;
  silent: boolean;
  sent_at?: number;
}

/** Show in the window that an event starts or has changed, and return its notification. */
export function eventReminder({ guild_id, guild_scheduled_event_id: id, title, body, silent }: EventReminder): Pushed["notification"] {
  say(`${eventName(id) ?? title}: ${body}`);
  return { title, body, silent, navigate: `/events/${guild_id}/${id}`, tag: `event${id}` };
}
