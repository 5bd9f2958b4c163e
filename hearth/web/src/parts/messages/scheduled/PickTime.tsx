// A dialog that chooses a time: one of the next good ones, or any other.
import { createSignal, For, type JSX } from "solid-js";
import { type Later, laterTimes } from "../../../core/messages/later.ts";
import { serverNow } from "../../../core/time/serverClock.ts";
import { stamp } from "../../../core/time/time.ts";
import { dialogs } from "../../../i18n/dialogs.ts";
import { later } from "../../../i18n/later.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog, DismissButton } from "../../../ui/Dialog.tsx";
import { DateField } from "../../shell/DateField.tsx";
import styles from "./PickTime.module.css";

const text = later.remind;

/** `set` returns whether the time was set. The dialog closes then. */
export function PickTime(props: {
  title: string;
  intro: string;
  action: string;
  set: (atMs: number) => Promise<boolean>;
  onClose: () => void;
}): JSX.Element {
  const now = serverNow();
  const times = Object.entries(laterTimes(now)) as [Later, number][];
  const [own, setOwn] = createSignal("");
  const [wrong, setWrong] = createSignal("");
  const [busy, setBusy] = createSignal(false);
  const set = async (at: number) => {
    if (busy()) return;
    setBusy(true);
    const done = await props.set(at);
    setBusy(false);
    if (done) props.onClose();
  };
  const submit = () => {
    // The field has local time without a zone.
    const at = new Date(own()).getTime();
    if (!(at > serverNow())) setWrong(text.past);
    else void set(at);
  };
  return (
    <Dialog
      title={props.title}
      intro={props.intro}
      onClose={props.onClose}
      onSubmit={submit}
      actions={
        <>
          <DismissButton onClick={props.onClose}>{dialogs.cancel}</DismissButton>
          <Button type="submit" kind="primary" busy={busy()} disabled={!own() && !busy()}>
            {props.action}
          </Button>
        </>
      }
    >
      <ul class={styles.times}>
        <For each={times}>
          {([name, at], index) => (
            <li>
              <button type="button" autofocus={index() === 0} onClick={() => void set(at)}>
                <span class="grow">{text[name]}</span>
                <span class="soft small">{stamp(at, now)}</span>
              </button>
            </li>
          )}
        </For>
      </ul>
      <DateField
        label={text.own}
        value={own()}
        error={wrong()}
        onInput={(time) => {
          setOwn(time);
          setWrong("");
        }}
      />
    </Dialog>
  );
}
