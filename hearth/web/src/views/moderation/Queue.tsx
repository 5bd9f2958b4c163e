// The frame that the queues of reports and appeals share: open and decided cases, and the decision.
import { createSignal, For, type JSX, Show } from "solid-js";
import { createResource } from "../../ui/loading/resource.ts";
import { decide, listQueue, PAGE, type Queues } from "../../actions/moderation/cases.ts";
import type { Case } from "../../core/moderation/cases.ts";
import { stampWithin } from "../../core/time/time.ts";
import type { Id, User } from "../../core/api/types.ts";
import { cases as text } from "../../i18n/cases.ts";
import own from "../../parts/moderation/reports/cases.module.css";
import { draftOf } from "../../parts/shell/drafts.ts";
import { versionOf } from "../../store/moderation/cases.ts";
import { nameIn } from "../../store/guilds/guilds.ts";
import { today } from "../../store/time/clock.ts";
import { Button } from "../../ui/Button.tsx";
import { Choice, TextArea } from "../../ui/Field.tsx";
import { GradualFor } from "../../ui/Gradual.tsx";
import { steady } from "../../ui/Rows.tsx";
import { attempt, say } from "../../ui/toast.tsx";
import { LoadError } from "../../ui/loading/LoadError.tsx";
import styles from "../settings/Settings.module.css";
import { createEntrySignal } from "../../ui/history/entries.ts";

/** A card quotes several messages, so a few of them fill the screen. */
export const CARDS_PER_STEP = 10;

export const timeOf = (iso: string): string => stampWithin(Date.parse(iso), today());

export function Queue<Kind extends keyof Queues>(props: { guildId: Id; kind: Kind; after?: JSX.Element; children: (one: Queues[Kind]) => JSX.Element }): JSX.Element {
  const words = text[props.kind];
  const [shown, setShown] = createEntrySignal<"open" | "decided">("queue.shown", "open");
  const [pages, setPages] = createSignal(1);
  const [found] = createResource(
    () => `${versionOf(props.kind, props.guildId)} ${shown()} ${pages()}`,
    () => listQueue(props.guildId, props.kind, shown() === "decided", pages()),
  );
  const list = steady(found);
  let title!: HTMLHeadingElement;
  let cards!: HTMLUListElement;
  /** A decided case leaves the list with the button that had the focus. */
  const keepFocus = (event: MouseEvent) => (event.target as Element).closest("[data-decides]") && cards.contains(document.activeElement) && title.focus({ preventScroll: true });
  return (
    <div class={styles.section}>
      <h1 ref={title} tabindex="-1">
        {words.title}
      </h1>
      <p class="soft">{words.intro}</p>
      <Choice plain label={text.queue.show} value={shown()} options={[["open", text.queue.open], ["decided", text.queue.decided]]} onChange={setShown} />
      <LoadError of={found}>
        <ul ref={cards} class={own.cards} onClick={keepFocus}>
          <GradualFor each={list} step={CARDS_PER_STEP} fallback={<li class="soft">{found.loading ? "…" : shown() === "open" ? words.none : text.queue.noneDecided}</li>}>
            {(one) => <li class={own.card}>{props.children(one)}</li>}
          </GradualFor>
        </ul>
      </LoadError>
      <Show when={list.length >= pages() * PAGE}>
        <div>
          <Button data-more onClick={() => setPages(pages() + 1)}>{text.queue.older}</Button>
        </div>
      </Show>
      {props.after}
    </div>
  );
}

/** The answer and the buttons that decide a case. Without a `label`, nobody would read an answer. */
export function Decision(props: { kind: keyof Queues; one: Case; label?: string; choices: [state: Case["state"], text: string][] }): JSX.Element {
  const answer = draftOf(`case.${props.one.id}`, () => "");
  const [busy, setBusy] = createSignal(false);
  const choose = async (state: Case["state"]) => {
    const told = props.label;
    setBusy(true);
    if (await attempt(() => decide(props.kind, props.one, state, answer()))) {
      answer.clear();
      if (told) say(text.queue.told);
    }
    setBusy(false);
  };
  return (
    <div class={own.decision}>
      <Show when={props.label}>{(label) => <TextArea label={label()} rows="1" maxlength="1000" value={answer()} onInput={(event) => answer.set(event.currentTarget.value)} />}</Show>
      <div class={own.buttons}>
        <For each={props.choices}>
          {([state, words]) => (
            <Button data-decides busy={busy()} onClick={() => void choose(state)}>
              {words}
            </Button>
          )}
        </For>
      </div>
    </div>
  );
}

/** The person who decided a case, when, and the answer. */
export function Outcome(props: { one: Case & { moderator: User | null } }): JSX.Element {
  const name = () => (props.one.moderator ? nameIn(props.one.guild_id, props.one.moderator.id) : text.queue.operator);
  return (
    <Show when={props.one.decided_at}>
      {(at) => (
        <div class={own.decision}>
          <p class="soft small">{text.queue.decidedBy({ name: name(), time: timeOf(at()) })}</p>
          <Show when={props.one.answer}>
            <p class={own.quoted}>{props.one.answer}</p>
          </Show>
        </div>
      )}
    </Show>
  );
}

export function State(props: { state: Case["state"] }): JSX.Element {
  return (
    <span class={own.state} data-state={props.state}>
      {text.states[props.state]}
    </span>
  );
}
