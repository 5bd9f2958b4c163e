// The end of a list of threads: the button for more, an error, or the text for an empty list.
import { type JSX, Match, Switch } from "solid-js";
import { common } from "../../i18n/common.ts";
import { threads as text } from "../../i18n/threads.ts";
import { Button } from "../../ui/Button.tsx";
import type { IconName } from "../../ui/Icon.tsx";
import { Nothing } from "../shell/Panel.tsx";
import type { Found } from "./found.ts";
import styles from "./threads.module.css";

export function ListEnd(props: { found: Found; icon: IconName; nothing: string }): JSX.Element {
  const { threads, phase, failure, more } = props.found;
  return (
    <div class={styles.end} aria-live="polite">
      <Switch>
        <Match when={failure()}>
          <p class="bad">{failure()}</p>
          <Button onClick={more}>{common.tryAgain}</Button>
        </Match>
        <Match when={phase() === "more"}>
          <Button data-more onClick={more}>{text.list.more}</Button>
        </Match>
        <Match when={phase() === "all" && !threads().length}>
          <Nothing icon={props.icon}>{props.nothing}</Nothing>
        </Match>
      </Switch>
    </div>
  );
}
