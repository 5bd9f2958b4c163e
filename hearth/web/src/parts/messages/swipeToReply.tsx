// Pulling a message to the left starts a reply.
import { render } from "solid-js/web";
import { channels } from "../../store/guilds/channels.ts";
import { messages } from "../../store/messages/messages.ts";
import { isSelecting } from "../../store/messages/selection.ts";
import { editing } from "../../store/messages/targets.ts";
import { Icon } from "../../ui/Icon.tsx";
import type { Swipe } from "../../ui/swipe.ts";
import { actionsOf } from "./messageMenu.ts";
import styles from "./swipeToReply.module.css";

const THRESHOLD_PX = 64;
/** Past the threshold, the message moves by this fraction of the finger's distance. */
const RESISTANCE = 0.25;
const VIBRATION_MS = 10;

function replyAction(messageId: string): (() => void) | undefined {
  const message = messages[messageId];
  const channel = message && channels[message.channel_id];
  return channel && !isSelecting(channel.id) && editing(channel.id) !== messageId ? actionsOf(message, channel).reply : undefined;
}

/** Return the swipe for the message around `target`, if the user can reply to it. */
export function swipeToReply(target: Element): Swipe | undefined {
  const article = target.closest<HTMLElement>("[data-message-id]");
  const id = article?.dataset.messageId;
  if (!id || !replyAction(id)) return undefined;
  const badge = article.appendChild(Object.assign(document.createElement("span"), { className: styles.badge }));
  const dispose = render(() => <Icon name="reply" />, badge);
  return {
    thresholdPx: THRESHOLD_PX,
    targetPx: 0,
    move(distancePx) {
      const armed = distancePx >= THRESHOLD_PX;
      if (armed && !badge.hasAttribute("data-armed") && navigator.userActivation?.hasBeenActive)
        navigator.vibrate?.(VIBRATION_MS);
      badge.toggleAttribute("data-armed", armed);
      article.style.translate = `${-(armed ? THRESHOLD_PX + (distancePx - THRESHOLD_PX) * RESISTANCE : distancePx)}px`;
    },
    release(completed) {
      // The message or the permission may be gone by now.
      if (completed) replyAction(id)?.();
    },
    end() {
      article.style.translate = "";
      dispose();
      badge.remove();
    },
  };
}
