// Adds messages to the selection and removes them, one at a time or as a range.
import { MAX_BULK_MESSAGES } from "../../../actions/messages/deleteMany.ts";
import { compare } from "../../../core/api/snowflake.ts";
import type { Id, Message } from "../../../core/api/types.ts";
import { selection as words } from "../../../i18n/selection.ts";
import { channels } from "../../../store/guilds/channels.ts";
import { messages, stretches } from "../../../store/messages/messages.ts";
import { anchor, isSelected, selectedMessages, setAnchor, setSelection } from "../../../store/messages/selection.ts";
import { say } from "../../../ui/toast.tsx";
import { actionsOf, type MessageActions } from "../messageMenu.ts";

export function allows(action: keyof MessageActions, message: Message): boolean {
  const channel = channels[message.channel_id];
  return channel !== undefined && actionsOf(message, channel)[action] !== undefined;
}

/** Return the loaded messages between two, with both, starting at `from`. */
function between(channelId: Id, from: Id, to: Id): Message[] {
  const isInside = (id: Id) => Math.sign(compare(id, from)) * Math.sign(compare(id, to)) <= 0;
  const found = (stretches[channelId]?.ids ?? []).filter(isInside).flatMap((id) => messages[id] ?? []);
  return compare(from, to) > 0 ? found.toReversed() : found;
}

export function setChosen(list: Message[], isOn: boolean): void {
  if (!isOn) return setSelection(selectedMessages().filter(({ id }) => !list.some((message) => message.id === id)));
  const all = [...selectedMessages(), ...list.filter((message) => !isSelected(message.id) && allows("select", message))];
  if (all.length > MAX_BULK_MESSAGES) say(words.limit({ count: MAX_BULK_MESSAGES }), true);
  setSelection(all.slice(0, MAX_BULK_MESSAGES));
}

/** Toggle a message. With `isRange`, all messages back to the one that was toggled before get its new state too. */
export function choose(message: Message, isRange: boolean): void {
  setChosen(isRange ? between(message.channel_id, anchor(), message.id) : [message], !isSelected(message.id));
  setAnchor(message.id);
}
