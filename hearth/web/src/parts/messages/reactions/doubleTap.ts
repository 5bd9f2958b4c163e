// A double tap on a message adds the user's most used reaction, and another one removes it.
import type { Id } from "../../../core/api/types.ts";
import { channels } from "../../../store/guilds/channels.ts";
import { messages } from "../../../store/messages/messages.ts";
import { frequentReactions } from "../../../store/messages/reactions/frequent.ts";
import { editing } from "../../../store/messages/targets.ts";
import { isBlocked } from "../../../store/users/relationships.ts";
import { onDoubleTap } from "../../../ui/swipe.ts";
import { actionsOf } from "../messageMenu.ts";
import { isLeaving } from "../undo.ts";

/** Parts of a message that respond to a tap themselves. */
const CONTROLS =
  "a, button, input, textarea, select, label, summary, video, audio, iframe, [role=button], [role=slider], [data-gif], [data-menu], [popover], dialog";

function messageAt(target: Element): Id | undefined {
  const article = target.closest<HTMLElement>("[data-message-id]");
  // Catch up shows its timeline inside a dialog.
  return article?.contains(target.closest(CONTROLS)) ? undefined : article?.dataset.messageId;
}

function toggleFavorite(id: Id): void {
  const message = messages[id];
  const channel = message && channels[message.channel_id];
  if (!channel || editing(channel.id) === id || isLeaving(id) || isBlocked(message.author.id)) return;
  const [favorite] = frequentReactions(channel, 1);
  if (favorite) actionsOf(message, channel).quick?.(favorite);
}

export function reactOnDoubleTap(timeline: HTMLElement): void {
  onDoubleTap(timeline, messageAt, toggleFavorite);
}
