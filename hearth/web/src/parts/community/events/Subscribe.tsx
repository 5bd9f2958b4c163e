// The button with which a person's calendar app follows their events.
import { createSignal, type JSX, Show } from "solid-js";
import { loadCalendarAddress, resetCalendarAddress } from "../../../actions/community/planned.ts";
import { events } from "../../../i18n/events.ts";
import { Button } from "../../../ui/Button.tsx";
import { copy } from "../../../ui/clipboard.ts";
import { below, Menu, type MenuItem, type Spot } from "../../../ui/Menu.tsx";
import { attempt } from "../../../ui/toast.tsx";
import { confirm } from "../../shell/dialogs.ts";

const text = events.calendar;

async function openCalendarApp(): Promise<void> {
  const address = await loadCalendarAddress();
  location.assign(address.replace(/^https?:/, "webcal:"));
}

export function Subscribe(): JSX.Element {
  const [menu, setMenu] = createSignal<Spot | null>(null);
  const askToReset = () =>
    confirm({ title: text.resetTitle, text: text.resetText, action: text.reset, run: resetCalendarAddress });
  const items = (): MenuItem[] => [
    { text: text.open, description: text.openHint, icon: "calendar", run: () => void attempt(openCalendarApp) },
    { text: text.copy, description: text.copyHint, icon: "copy", run: () => void attempt(() => copy(loadCalendarAddress())) },
    { text: text.reset, icon: "key", bad: true, apart: true, run: askToReset },
  ];
  return (
    <>
      <Button
        icon="calendar"
        aria-haspopup="menu"
        aria-expanded={menu() !== null}
        onClick={(click) => setMenu(below(click.currentTarget))}
      >
        {text.subscribe}
      </Button>
      <Show when={menu()}>{(at) => <Menu label={text.subscribe} at={at()} items={items()} onClose={() => setMenu(null)} />}</Show>
    </>
  );
}
