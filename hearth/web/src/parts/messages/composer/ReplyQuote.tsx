// One line of the message that gets a reply. A phone's keyboard often hides the message itself.
import { createSignal, type JSX, Show } from "solid-js";
import { getMessage } from "../../../actions/messages/messages.ts";
import { Refusal } from "../../../core/api/refusal.ts";
import type { Id } from "../../../core/api/types.ts";
import { messages as words } from "../../../i18n/messages.ts";
import { messages, stretches } from "../../../store/messages/messages.ts";
import { createBackgroundResource } from "../../../ui/loading/resource.ts";
import { MessagePreview } from "../markup/Markdown.tsx";
import { onDeleted } from "../onDeleted.ts";

export function ReplyQuote(props: { guildId?: Id; channelId: Id; messageId: Id }): JSX.Element {
  const [isDeleted, setDeleted] = createSignal(false);
  onDeleted((ids) => ids.includes(props.messageId) && setDeleted(true));
  // A reply outlasts a reload and a jump, after which the timeline may have other messages.
  const isUnloaded = () => Boolean(stretches[props.channelId]) && !messages[props.messageId] && !isDeleted();
  const [fetched] = createBackgroundResource(isUnloaded, () => getMessage(props.channelId, props.messageId));
  // Reading a pending resource would suspend the composer.
  const message = () => messages[props.messageId] ?? (fetched.state === "ready" ? fetched() : undefined);
  const isGone = () => isDeleted() || (fetched.error instanceof Refusal && fetched.error.status === 404);
  return (
    <div class="cut" dir="auto">
      <Show when={!isGone()} fallback={words.replyGone}>
        <Show when={message()}>{(quoted) => <MessagePreview message={quoted()} guildId={props.guildId} />}</Show>
      </Show>
    </div>
  );
}
