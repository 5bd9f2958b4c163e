// The page that changes keyboard shortcuts.
import { createSignal, For, type JSX, onCleanup, Show } from "solid-js";
import { type Command, FIXED, GROUPS, pressed } from "../../core/shell/keys.ts";
import { type Problem, problemOf } from "../../core/shell/keyConflicts.ts";
import { fixedKeys } from "../../i18n/fixedKeys.ts";
import { keys as text } from "../../i18n/keys.ts";
import { KeyCaps } from "../../parts/shell/keyboard/KeyCaps.tsx";
import { keyNames } from "../../parts/shell/keyboard/keyWords.ts";
import { chosenKeys, resetShortcuts, setShortcut, shortcut } from "../../store/shell/keys.ts";
import { Button } from "../../ui/Button.tsx";
import own from "./Keys.module.css";
import styles from "./Settings.module.css";

interface Refused {
  keys: string;
  problem: Problem;
}

export default function Keys(): JSX.Element {
  const [asking, setAsking] = createSignal<Command | null>(null);
  const [refused, setRefused] = createSignal<Refused | null>(null);
  const ask = (command: Command | null) => {
    setRefused(null);
    setAsking(command);
  };
  const listen = (event: KeyboardEvent) => {
    const command = asking();
    // Tab leaves the row, as everywhere.
    if (!command || event.key === "Tab" || (refused() && (event.key === "Enter" || event.key === " "))) return;
    event.preventDefault();
    event.stopImmediatePropagation();
    const keys = pressed(event);
    if (!keys) return;
    const problem = problemOf(command, keys, chosenKeys());
    if (problem) return void setRefused({ keys, problem });
    setShortcut(command, keys);
    ask(null);
  };
  addEventListener("keydown", listen, true);
  onCleanup(() => removeEventListener("keydown", listen, true));

  const words = ({ keys, problem }: Refused) => {
    const named = keyNames(keys).join(" ");
    return problem.why === "taken" ? text.taken({ keys: named, name: text.names[problem.by] }) : text[problem.why]({ keys: named });
  };
  const take = ({ keys, problem }: Refused) => {
    if (problem.why === "taken") setShortcut(problem.by, "");
    setShortcut(asking() as Command, keys);
    ask(null);
  };

  const Row = (props: { command: Command }) => {
    const name = () => text.names[props.command];
    const mine = () => asking() === props.command;
    return (
      <li>
        <span>{name()}</span>
        <Show when={!mine()} fallback={<span role="status">{text.press}</span>}>
          <Show when={shortcut(props.command)} fallback={<span class="soft">{text.none}</span>}>
            {(keys) => <KeyCaps keys={keys()} />}
          </Show>
          <Show when={chosenKeys()[props.command] !== undefined}>
            <Button kind="quiet" aria-label={text.resetOf({ name: name() })} onClick={() => setShortcut(props.command, undefined)}>
              {text.reset}
            </Button>
          </Show>
        </Show>
        <Button aria-label={mine() ? undefined : text.changeOf({ name: name() })} onClick={() => ask(mine() ? null : props.command)}>
          {mine() ? text.cancel : text.change}
        </Button>
        <Show when={mine() && refused()}>
          {(one) => (
            <p class={own.problem} role="alert">
              {words(one())}
              <Show when={one().problem.why === "taken"}>
                <Button onClick={() => take(one())}>{text.take}</Button>
              </Show>
            </p>
          )}
        </Show>
      </li>
    );
  };

  return (
    <div class={styles.section}>
      <h1>{text.title}</h1>
      <p class="soft">{text.intro}</p>
      <For each={["everywhere", "message"] as const}>
        {(group) => (
          <section>
            <h2>{text.groups[group]}</h2>
            <ul class={own.list}>
              <For each={GROUPS[group]}>{(command) => <Row command={command} />}</For>
            </ul>
          </section>
        )}
      </For>
      <section>
        <h2>{text.groups.fixed}</h2>
        <ul class={own.list}>
          <For each={Object.keys(FIXED) as (keyof typeof FIXED)[]}>
            {(one) => (
              <li>
                <span>{fixedKeys[one]}</span>
                <KeyCaps keys={FIXED[one]} />
              </li>
            )}
          </For>
        </ul>
      </section>
      <Show when={Object.keys(chosenKeys()).length}>
        <div>
          <Button onClick={resetShortcuts}>{text.resetAll}</Button>
        </div>
      </Show>
    </div>
  );
}
