// The quality of the voice connection: bars, and a panel with details and advice.
import { createEffect, createUniqueId, For, type JSX, on, Show } from "solid-js";
import { voiceQuality } from "../../i18n/voiceQuality.ts";
import { callStatus } from "../../store/voice/status.ts";
import { own } from "../../store/voice/voice.ts";
import { encryption } from "../../store/voice/voiceRoom.ts";
import { boxOf } from "../../ui/beside.ts";
import { putBeside } from "../../ui/placement.ts";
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
  let panel!: HTMLDivElement;
  const place = () => putBeside(panel, boxOf(button), "above");
  const state = () => (callStatus() === "connected" && own.quality?.words) || text.unknown;
  const rows = (): [name: string, value: string, word: string][] => {
    const now = own.quality;
    if (!now) return [];
    return [
      [text.roundTrip, now.roundTripMs === null ? text.notYet : text.ms({ number: now.roundTripMs }), now.roundTripMs === null ? "" : text.grade[now.grades.roundTripMs]],
      [text.lost, text.percent({ number: now.lossPercent }), text.grade[now.grades.lossPercent]],
      [text.unevenness, text.ms({ number: now.jitterMs }), text.grade[now.grades.jitterMs]],
    ];
  };
  // The panel grows and shrinks with its content.
  createEffect(on(() => [rows(), own.quality?.way, own.quality?.fallbackReason, encryption()], () => panel.matches(":popover-open") && place(), { defer: true }));
  return (
    <>
      <button ref={button} type="button" class={`${styles.button} ${props.class ?? ""}`} popovertarget={id} aria-haspopup="dialog">
        <Bars />
        <EncryptionLock />
        <Show when={props.words}>
          <span aria-hidden="true">{state()}</span>
        </Show>
        <span class="unseen">{text.open({ state: state() })}</span>
      </button>
      {/* The browser closes the panel on Escape or a click elsewhere, and returns the focus. */}
      <div
        ref={panel}
        id={id}
        popover="auto"
        role="dialog"
        aria-label={text.label}
        tabindex="-1"
        class={styles.panel}
        onToggle={(event) => {
          if ((event as ToggleEvent).newState !== "open") return;
          place();
          panel.focus();
        }}
      >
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
      </div>
    </>
  );
}
