// The pieces that the pages of an import share: steps, numbers, progress and losses.
import { createEffect, createMemo, For, Index, type JSX, onCleanup, Show } from "solid-js";
import { bytes } from "../../core/time/duration.ts";
import { byReason, COUNTED, type Counts, type Import, type Reason, type State, type Warning } from "../../core/imports/imports.ts";
import { importReasons } from "../../i18n/importReasons.ts";
import { imports as text } from "../../i18n/imports.ts";
import { language } from "../../i18n/index.ts";
import { Icon } from "../../ui/Icon.tsx";
import { type Call, Tag } from "../console/pieces.tsx";
import styles from "./Imports.module.css";

export const BACK: [string, string] = ["/console/imports", text.all];

const number = (count: number): string => new Intl.NumberFormat(language).format(count);
export const percentage = (percent: number): string => new Intl.NumberFormat(language, { style: "percent" }).format(percent / 100);
export const nameOf = (one: Import): string => one.name || one.path || text.list.unnamed;
export const sourceOf = (one: Import): string => one.address || text.kinds[one.kind];

/** Return the page that asks for the source of an import. */
export const sourcePath = (one: Import): string => `/console/imports/new/${one.address ? "live" : one.kind}`;

/** Return the sentence of a reason in the reader's language, or else the server's. */
export const sentenceOf = (one: Reason): string => importReasons[one.reason] || one.text;

/** Return a sentence whose options, such as --media, never break across lines. */
const withOptions = (sentence: string): JSX.Element => sentence.split(/(--[a-z-]+(?: all| false)?)/).map((piece, at) => (at % 2 ? <code class={styles.option}>{piece}</code> : piece));

/** Load a value again and again. `everyMs` returns 0 while nothing changes. */
export function keepLooking(call: Call<unknown>, everyMs: () => number): void {
  createEffect(() => {
    if (call.loading() || !everyMs()) return;
    const timer = setTimeout(() => void call.reload(), everyMs());
    onCleanup(() => clearTimeout(timer));
  });
}

const TONES: Partial<Record<State, "ok" | "warn" | "bad">> = { failed: "bad", stopped: "bad", paused: "warn", checked: "warn", following: "ok", done: "ok" };

/** The state of an import. `plain` leaves the progress out, for places that screen readers announce. */
export function StateTag(props: { of: Import; plain?: boolean }): JSX.Element {
  return (
    <Tag tone={TONES[props.of.state]}>
      {text.states[props.of.state]}
      {props.of.state === "running" && !props.plain && ` · ${percentage(props.of.percent)}`}
    </Tag>
  );
}

const STAGES = ["source", "check", "bring", "invite"] as const;

/** The four steps of an import, and the one that it has reached. */
export function Stages(props: { at: (typeof STAGES)[number] }): JSX.Element {
  return (
    <ol class={styles.stages} aria-label={text.stages.label}>
      <For each={STAGES}>
        {(stage, at) => (
          <li aria-current={stage === props.at ? "step" : undefined} data-reached={at() <= STAGES.indexOf(props.at) || undefined}>
            {text.stages[stage]}
          </li>
        )}
      </For>
    </ol>
  );
}

/** Return the name and the amount of each kind of thing. Kinds of which there is nothing are left out, except messages. */
export function amountsOf(counts: Partial<Counts>, exact = true): [name: string, amount: string, note?: string][] {
  return COUNTED.filter((kind) => kind === "messages" || counts[kind]).map((kind) => [
    text.counts[kind]({ count: counts[kind] ?? 0 }),
    (!exact && (kind === "messages" || kind === "files") ? "≈ " : "") + number(counts[kind] ?? 0),
    kind === "files" && counts.file_bytes ? bytes(counts.file_bytes) : undefined,
  ]);
}

export function Amounts(props: { counts: Partial<Counts>; exact?: boolean }): JSX.Element {
  return (
    <dl class={styles.amounts}>
      <Index each={amountsOf(props.counts, props.exact)}>
        {(one) => (
          <div>
            <dt>{[one()[0], one()[2]].filter(Boolean).join(" · ")}</dt>
            <dd>{one()[1]}</dd>
          </div>
        )}
      </Index>
    </dl>
  );
}

/** A progress bar. Without `percent`, it only shows that work goes on. */
export function Bar(props: { label: string; percent?: number; halted?: boolean }): JSX.Element {
  return (
    <div class={styles.bar} role="progressbar" aria-label={props.label} aria-valuenow={props.percent} data-halted={props.halted || undefined}>
      <div style={{ width: `${props.percent ?? 30}%` }} />
    </div>
  );
}

/** A warning, or with `bad` an error that screen readers announce. */
export function Note(props: { bad?: boolean; children: JSX.Element }): JSX.Element {
  return (
    <div class={styles.note} role={props.bad ? "alert" : "note"}>
      <Icon name="warning" size={18} />
      <p>{props.children}</p>
    </div>
  );
}

/** The error of the last try, if there is one. */
export const Failure = (props: { of: string }): JSX.Element => <Show when={props.of}><Note bad>{props.of}</Note></Show>;

/** The cause of a failed check or of a stop. */
export function Problem(props: { of: Reason }): JSX.Element {
  return (
    <Note bad>
      {sentenceOf(props.of)}
      <Show when={props.of.subject}>
        <span class="soft small">{props.of.subject}</span>
      </Show>
    </Note>
  );
}

/** Return the channel and the age limits of a retention rule. */
export function limitsOf(one: Warning): string {
  const limits = [one.message_days && text.retention.messages({ count: one.message_days }), one.file_days && text.retention.files({ count: one.file_days })];
  return [one.subject && `#${one.subject}:`, ...limits].filter(Boolean).join(" ");
}

/** The retention rules that will erase what an import brings. */
export function Warnings(props: { of: Import }): JSX.Element {
  return (
    <Index each={props.of.warnings}>
      {(one) => (
        <Note>
          {sentenceOf(one())}
          <span class="soft small">{limitsOf(one())}</span>
        </Note>
      )}
    </Index>
  );
}

/** Losses by reason. Each reason unfolds to the channels or files that it concerns. */
export function Losses(props: { losses: Reason[] }): JSX.Element {
  const sums = createMemo(() => byReason(props.losses));
  return (
    <ul class={styles.losses}>
      <For each={sums().map((one) => one.reason)}>
        {(reason) => (
          <Show when={sums().find((one) => one.reason === reason)}>
            {(sum) => {
              const line = [<span class="grow">{withOptions(sentenceOf(sum()))}</span>, <Show when={sum().count > 1}><b>{number(sum().count)}</b></Show>];
              return (
                <li>
                  <Show when={sum().named.length} fallback={<p>{line}</p>}>
                    <details>
                      <summary>{line}</summary>
                      <ul class={styles.names}>
                        <Index each={sum().named}>{(one) => <li>{counted(one().subject, one().count)}</li>}</Index>
                      </ul>
                    </details>
                  </Show>
                </li>
              );
            }}
          </Show>
        )}
      </For>
    </ul>
  );
}

/** Return words, followed by their count if it is above one. */
export const counted = (words: string, count: number): string => (count > 1 ? `${words} (${number(count)})` : words);
