// New messages for screen readers. The list itself stays silent.
import { createMemo, type JSX } from "solid-js";
import { compare, sentMs } from "../../../core/api/snowflake.ts";
import { describeRoll, rollLabel } from "../../../core/messages/dice.ts";
import { clockTime } from "../../../core/time/time.ts";
import type { Id } from "../../../core/api/types.ts";
import { messages as words } from "../../../i18n/messages.ts";
import { messages, stretches } from "../../../store/messages/messages.ts";
import { myId } from "../../../store/users/session.ts";
import { flaggedSource, plainText } from "../markup/plainText.ts";
import { byline } from "../../../store/messages/speakers.ts";

export function Announcer(props: { channelId: Id; guildId?: Id }): JSX.Element {
  // `id` is the newest message so far: null until the channel is loaded, "" if it is empty.
  const text = createMemo<{ id: string | null; said: string }>(
    (before) => {
      const stretch = stretches[props.channelId];
      if (!stretch?.atEnd) return before;
      const id = stretch.ids.at(-1) ?? "";
      const message = messages[id];
      if (id === before.id) return before;
      // After a deletion, the newest message is one that was said before.
      const old = before.id === null || (id !== "" && compare(id, before.id || "0") < 0);
      // Authors know what they wrote, but not what they rolled.
      if (!message || old || (message.author.id === myId() && !message.roll)) return { id, said: "" };
      const name = byline(props.guildId, message);
      const source = message.roll ? `${describeRoll(message.roll)} ${rollLabel(message)}` : flaggedSource(message);
      const said = words.timeline.said({ name, time: clockTime(sentMs(message)), text: plainText(source, props.guildId) });
      return { id, said };
    },
    { id: null, said: "" },
  );
  return (
    <p class="unseen" aria-live="polite" data-announcer>
      {text().said}
    </p>
  );
}
