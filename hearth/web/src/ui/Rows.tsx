// A list loaded from the server, with a text for an empty list and for an error.
import { createEffect, type JSX, type Resource } from "solid-js";
import { createStore, reconcile } from "solid-js/store";
import { Gradual } from "./Gradual.tsx";
import { onGone } from "./loading/gone.ts";
import { LoadError } from "./loading/LoadError.tsx";
import { loadOf } from "./loading/resource.ts";
import styles from "./Rows.module.css";

/** `list` is the part of `found` to show, for example after a search. */
export function Rows<T>(props: {
  found: Resource<T[]>;
  list?: T[];
  nothing: string;
  children: (one: T) => JSX.Element;
}): JSX.Element {
  onGone(() => loadOf(props.found)?.retry());
  return (
    <LoadError of={props.found}>
      <Gradual class={styles.rows} each={props.list ?? props.found.latest ?? []} fallback={<li class="soft">{props.found.loading ? "…" : props.nothing}</li>}>
        {props.children}
      </Gradual>
    </LoadError>
  );
}

/** Return the loaded items as a store that keeps the object of each ID. A row with an open form survives a reload of the list. */
export function steady<T extends { id: unknown }>(found: Resource<T[]>): T[] {
  const [kept, setKept] = createStore<T[]>([]);
  createEffect(() => {
    if (!found.error && found.latest) setKept(reconcile(found.latest, { key: "id" }));
  });
  return kept;
}
