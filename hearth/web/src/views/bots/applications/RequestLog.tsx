// The request log of an application: its last refusals, with reasons and remedies. New ones appear by themselves.
import { createSignal, For, type JSX, onCleanup, Show } from "solid-js";
import { createStore, reconcile } from "solid-js/store";
import { clearLog, readLog } from "../../../actions/bots/applications.ts";
import type { LogEntry } from "../../../core/bots/applications.ts";
import { reasonOf } from "../../../core/api/refusal.ts";
import { full, stamp } from "../../../core/time/time.ts";
import type { Id } from "../../../core/api/types.ts";
import { applications } from "../../../i18n/applications.ts";
import { settings } from "../../../i18n/settings.ts";
import { today } from "../../../store/time/clock.ts";
import { Button } from "../../../ui/Button.tsx";
import { attempt } from "../../../ui/toast.tsx";
import own from "./Applications.module.css";

const text = applications.log;

/** Time between two requests for new entries. */
const LOOK_MS = 2000;

/** Return a sentence of the server, with its parts in backticks as code. */
function withCode(sentence: string): JSX.Element {
  return sentence.split("`").map((part, at) => (at % 2 ? <code>{part}</code> : part));
}

function Entry(props: { entry: LogEntry }): JSX.Element {
  const facts = () => {
    const { source, status, code, count } = props.entry;
    return [
      text.sources[source],
      status && text.status({ status: String(status) }),
      code && text.code({ code: String(code) }),
      count > 1 && text.times({ count }),
    ].filter(Boolean);
  };
  return (
    <li>
      <span class={`${own.facts} soft small`}>
        <span>{facts().join(" · ")}</span>
        <time title={full(props.entry.at_ms)}>{stamp(props.entry.at_ms, today())}</time>
      </span>
      {/* The server writes these texts for programmers, in English. */}
      <b lang="en">{withCode(props.entry.reason)}</b>
      <Show when={props.entry.subject}>
        <code>{props.entry.subject}</code>
      </Show>
      <For each={props.entry.details}>
        {(detail) => (
          <code class="bad" lang="en">
            {detail}
          </code>
        )}
      </For>
      <p class="soft" lang="en">
        {withCode(props.entry.remedy)}
      </p>
    </li>
  );
}

export function RequestLog(props: { id: Id }): JSX.Element {
  const [log, setLog] = createStore<{ entries: (LogEntry & { id: string })[] | null }>({ entries: null });
  const [error, setError] = createSignal("");
  let timer: ReturnType<typeof setTimeout> | undefined;
  /** Counts requests, so that the answer to an older one is dropped. */
  let asked = 0;
  const look = async () => {
    clearTimeout(timer);
    const mine = ++asked;
    try {
      if (!document.hidden || !log.entries) {
        const entries = await readLog(props.id);
        // An entry keeps its elements, so that selected text stays selected.
        const named = entries.map((one) => ({ ...one, id: JSON.stringify({ ...one, at_ms: 0, count: 0 }) }));
        if (mine === asked) setLog("entries", reconcile(named));
        setError("");
      }
    } catch (failure) {
      setError(reasonOf(failure));
    }
    if (mine === asked) timer = setTimeout(() => void look(), LOOK_MS);
  };
  void look();
  onCleanup(() => {
    asked += 1;
    clearTimeout(timer);
  });
  return (
    <>
      <h1>{settings.applicationTabs.log}</h1>
      <p class="soft">{text.intro}</p>
      <Show when={error()}>
        <p class="bad" role="alert">
          {error()}
        </p>
      </Show>
      <Show when={log.entries?.length} fallback={log.entries && <p>{text.none}</p>}>
        <div>
          <Button icon="trash" onClick={() => void attempt(() => clearLog(props.id).then(look))}>
            {text.clear}
          </Button>
        </div>
        <ul class={own.entries}>
          <For each={log.entries}>{(entry) => <Entry entry={entry} />}</For>
        </ul>
      </Show>
    </>
  );
}
