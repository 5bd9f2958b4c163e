// The button that opens the event form with a date poll's winner. After a tie, it asks which time to take.
import { createSignal, type JSX, Show } from "solid-js";
import type { Message } from "../../../core/api/types.ts";
import type { Poll } from "../../../core/messages/polls.ts";
import { leadingTimes } from "../../../core/messages/pollTimes.ts";
import { dayAndTime } from "../../../core/time/time.ts";
import { polls as text } from "../../../i18n/polls.ts";
import { channels, mayIn } from "../../../store/guilds/channels.ts";
import { now } from "../../../store/time/clock.ts";
import { Button } from "../../../ui/Button.tsx";
import { below, Menu, type Spot } from "../../../ui/Menu.tsx";
import { openDialog } from "../../shell/dialogs.ts";
import styles from "./polls.module.css";

export function CreateEvent(props: { message: Message; poll: Poll }): JSX.Element {
  const [menu, setMenu] = createSignal<Spot | null>(null);
  const guildId = () => channels[props.message.channel_id]?.guild_id ?? "";
  const times = () => leadingTimes(props.poll, now());
  const isTie = () => times().length > 1;
  const open = (startMs?: number) => openDialog({ kind: "events", guildId: guildId(), create: true, startMs });
  const items = () => times().map((ms) => ({ text: dayAndTime(ms, now()), run: () => open(ms) }));
  return (
    <Show when={times().length && (mayIn(guildId(), "CREATE_EVENTS") || mayIn(guildId(), "MANAGE_EVENTS"))}>
      <Button
        class={styles.create}
        icon="calendar"
        aria-haspopup={isTie() ? "menu" : "dialog"}
        onClick={(click) => (isTie() ? setMenu(below(click.currentTarget)) : open(times()[0]))}
      >
        {text.createEvent}
      </Button>
      <Show when={menu()}>{(at) => <Menu label={text.tied} at={at()} items={items()} onClose={() => setMenu(null)} />}</Show>
    </Show>
  );
}
