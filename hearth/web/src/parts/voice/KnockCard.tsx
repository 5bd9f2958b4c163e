// The card of the visitors who wait to be let into the user's call.
import { createEffect, For, type JSX, on } from "solid-js";
import { answerKnock } from "../../actions/voice/guests/host.ts";
import { playSound } from "../../actions/voice/voiceTalk.ts";
import { guests } from "../../i18n/guests.ts";
import { knocks, own } from "../../store/voice/voice.ts";
import { Button } from "../../ui/Button.tsx";
import { attempt } from "../../ui/toast.tsx";
import styles from "./Ringing.module.css";

const text = guests.knocks;

/** The card is rendered anew whenever a dialog opens, which is no reason for a sound. */
let announced: string[] = [];

export default function KnockCard(): JSX.Element {
  const title = () => text.title({ count: knocks().length });
  const knockIds = () => knocks().map(({ id }) => id);
  const answer = (knockId: string, isAdmitted: boolean) =>
    void attempt(() => answerKnock(own.channelId ?? "", knockId, isAdmitted));
  createEffect(
    on(knockIds, (ids) => {
      if (ids.some((id) => !announced.includes(id))) playSound("knock");
      announced = ids;
    }),
  );
  return (
    <section class={`${styles.call} ${styles.knocks}`} data-region role="alertdialog" aria-label={title()}>
      <p role="alert">{title()}</p>
      <For each={knockIds()}>
        {(knockId) => {
          const name = knocks().find(({ id }) => id === knockId)?.name;
          return (
            <div class={styles.buttons} role="group" aria-label={name}>
              <b class="cut" dir="auto">
                {name}
              </b>
              <Button onClick={() => answer(knockId, false)}>{text.deny}</Button>
              <Button kind="primary" data-entrance onClick={() => answer(knockId, true)}>
                {text.admit}
              </Button>
            </div>
          );
        }}
      </For>
    </section>
  );
}
