// The search field for the moment in which the search panel loads: typed letters must not go elsewhere.
import { type JSX, onMount } from "solid-js";
import { searchLabel } from "../../../i18n/shell.ts";

const nothing = { text: "", entered: false };
let typed = nothing;

/** Return the text that was typed into this field, and whether Enter followed, once. */
export function takeEarly(): typeof nothing {
  const early = typed;
  typed = nothing;
  return early;
}

export function EarlySearch(): JSX.Element {
  let field!: HTMLInputElement;
  onMount(() => field.focus());
  return (
    <div data-search>
      <input
        ref={field}
        class="unseen"
        aria-label={searchLabel}
        onInput={() => void (typed = { text: field.value, entered: false })}
        onKeyDown={(event) => event.key === "Enter" && (typed = { text: field.value, entered: true })}
      />
    </div>
  );
}
