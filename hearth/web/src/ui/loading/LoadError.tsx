// Shows why a resource failed to load, in place of its content.
import { type JSX, type Resource, Show } from "solid-js";
import { reasonOf } from "../../core/api/refusal.ts";
import { common } from "../../i18n/common.ts";
import { notLoaded } from "../../i18n/notLoaded.ts";
import { Button } from "../Button.tsx";
import { isExplained, showInline } from "./failures.ts";
import styles from "./loading.module.css";
import { loadOf } from "./resource.ts";

/** Render the error with a retry button, or `children` if there is no error. */
export function LoadError(props: { of: Resource<unknown>; children?: JSX.Element }): JSX.Element {
  showInline((load) => load === loadOf(props.of));
  return (
    <Show when={Boolean(props.of.error)} fallback={props.children}>
      <Show when={!isExplained(props.of.error)} fallback={<p class={`soft ${styles.error}`}>{notLoaded.offline}</p>}>
        <p class={styles.error} role="alert">
          <span class="bad">{reasonOf(props.of.error)}</span>
          <Button busy={props.of.loading} onClick={() => loadOf(props.of)?.retry()}>
            {common.tryAgain}
          </Button>
        </p>
      </Show>
    </Show>
  );
}
