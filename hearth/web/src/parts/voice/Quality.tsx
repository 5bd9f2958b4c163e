// The quality of the voice connection: bars, and a panel with details and advice.
import { createUniqueId, For, type JSX, Show } from "solid-js";
import { voiceQuality } from "../../i18n/voiceQuality.ts";
import { callStatus } from "../../store/voice/status.ts";
import { own } from "../../store/voice/voice.ts";
import { DetailsPanel } from "./DetailsPanel.tsx";
import { EncryptionDetails, EncryptionLock } from "./Encryption.tsx";
import styles from "./Quality.module.css";

const text = voiceQuality;

export const grade = () => own.quality?.grade ?? "good";

/** Bars that show the quality by their number, not only by colour. */
export function Bars(): JSX.Element {
  return (
    <span class={styles.bars} data-grade={grade()} aria-hidden="true">
      <i />
      <i />
      <i />
    </span>
  );
}

/** A button that opens the details. With `words` it also shows the quality in words. */
export function Quality(props: { class?: string; words?: boolean }): JSX.Element {
  const id = createUniqueId();
  let button!: HTMLButtonElement;
  const state = () => (callStatus() === "connected" && own.quality?.words) || text.unknown;
  const rows = (): [name: string, value: string, word: string][] => {
    const now = own.quality;
    if (!now) return [];
    return [
      [
        text.roundTrip,
        now.roundTripMs === null ? text.notYet : text.ms({ number: now.roundTripMs }),
        now.roundTripMs === null ? "" : text.grade[now.grades.roundTripMs],
      ],
      [text.lost, text.percent({ number: now.lossPercent }), text.grade[now.grades.lossPercent]],
      [text.unevenness, text.ms({ number: now.jitterMs }), text.grade[now.grades.jitterMs]],
    ];
  };
  return (
    <>
      <button
        ref={button}
        type="button"
        class={`${styles.button} ${props.class ?? ""}`}
        popovertarget={id}
        aria-haspopup="dialog"
      >
        <Bars />
        <EncryptionLock />
        <Show when={props.words}>
          <span aria-hidden="true">{state()}</span>
        </Show>
        <span class="unseen">{text.open({ state: state() })}</span>
      </button>
      <DetailsPanel id={id} button={button} label={text.label} side="above">
        <p class={styles.words} data-grade={grade()}>
          <Bars /> {own.quality?.words ?? text.measuring}
        </p>
        <Show when={own.quality?.way}>{(way) => <p>{way()}</p>}</Show>
        <dl>
          <For each={rows()}>
            {([name, value, word]) => (
              <div>
                <dt>{name}</dt>
                <dd>
                  {value}
                  <Show when={word}>
                    <span class={styles.word}>{word}</span>
                  </Show>
                </dd>
              </div>
            )}
          </For>
          <Show when={own.quality?.direct ? ("direct" as const) : own.quality?.route}>
            {(route) => (
              <div>
                <dt>{text.route}</dt>
                <dd>{text.routes[route()]}</dd>
              </div>
            )}
          </Show>
        </dl>
        <Show when={own.quality?.fallbackReason}>{(reason) => <p>{text.fallback[reason()]}</p>}</Show>
        <EncryptionDetails />
      </DetailsPanel>
    </>
  );
}
