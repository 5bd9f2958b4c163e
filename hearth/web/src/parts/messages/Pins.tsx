// The panel with the pinned messages of a channel.
import { type JSX, Show } from "solid-js";
import { createResource } from "../../ui/loading/resource.ts";
import { listPins } from "../../actions/messages/lists.ts";
import type { Channel } from "../../core/api/types.ts";
import { messages as words } from "../../i18n/messages.ts";
import { channels, isPrivate, may } from "../../store/guilds/channels.ts";
import { Button } from "../../ui/Button.tsx";
import { loaded } from "../../ui/loaded.ts";
import { attempt } from "../../ui/toast.tsx";
import { setPinned } from "../moderation/retention/setPinned.ts";
import { jumpTo } from "./jump.ts";
import { CardFoot, MessageCard, MessageList, Panel } from "../shell/Panel.tsx";
import { keepFresh } from "./keepFresh.ts";

export default function Pins(props: { channel: Channel }): JSX.Element {
  const [pins, { refetch }] = createResource(
    () => [props.channel.id, channels[props.channel.id]?.last_pin_timestamp] as const,
    ([id]) => listPins(id),
  );
  keepFresh(() => loaded(pins), refetch);
  // Pins can also be removed from a read-only DM.
  const can = () => isPrivate(props.channel) || may(channels[props.channel.id], "PIN_MESSAGES");
  return (
    <Panel title={words.pins.title}>
      <MessageList label={words.pins.title} found={pins} icon="pin" nothing={words.pins.none}>
        {(message) => (
          <MessageCard message={message}>
            <CardFoot>
              <Button onClick={() => jumpTo(message)}>{words.pins.jump}</Button>
              <Show when={can()}>
                <Button kind="quiet" onClick={() => void attempt(() => setPinned(message, false)).then(() => refetch())}>
                  {words.unpin}
                </Button>
              </Show>
            </CardFoot>
          </MessageCard>
        )}
      </MessageList>
    </Panel>
  );
}
