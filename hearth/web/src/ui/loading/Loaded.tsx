// Shows a form or a list only once its data is known, so that nobody reads or saves a guess.
import { type Accessor, type JSX, type Resource, Show } from "solid-js";
import { common } from "../../i18n/common.ts";
import { LoadError } from "./LoadError.tsx";

/** Render `children` with the loaded value. Until then, say that it's loading, or why that failed. */
export function Loaded<T>(props: { of: Resource<T>; children: (value: Accessor<T>) => JSX.Element }): JSX.Element {
  // The box makes `false` and `null` count as answers.
  const box = () => (props.of.state === "ready" || props.of.state === "refreshing") && { value: props.of.latest };
  const waiting = () => (
    <LoadError of={props.of}>
      <p class="soft" role="status" aria-busy="true">
        {common.loading} …
      </p>
    </LoadError>
  );
  return (
    <Show when={box()} fallback={waiting()}>
      {(answer) => props.children(() => answer().value)}
    </Show>
  );
}
