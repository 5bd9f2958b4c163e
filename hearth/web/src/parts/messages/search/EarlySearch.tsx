// The search field for the moment in which the search panel loads: typed letters must not go elsewhere.
import { createSignal, type JSX, onMount, untrack } from "solid-js";
import { searchLabel } from "../../../i18n/shell.ts";
import { setPanel } from "../../../store/shell/place.ts";

const nothing: { text: string; entered: boolean; everywhere?: boolean } = { text: "", entered: false };
/** The search that waits for the panel's field. */
const [early, setEarly] = createSignal(nothing);
export { early };

/** Open the panel, and search for a text. Without one, the panel shows the last search. */
export function searchMessages(text = "", { everywhere = false } = {}): void {
  if (text) setEarly({ text, entered: true, everywhere });
  setPanel("search");
  document.querySelector<HTMLElement>("[data-search] input")?.focus();
}

/** Return the text that was typed into this field, and whether Enter followed, once. */
export function takeEarly(): typeof nothing {
  const taken = untrack(early);
  setEarly(nothing);
  return taken;
}

export function EarlySearch(): JSX.Element {
  let field!: HTMLInputElement;
  onMount(() => field.focus());
  return (
    <div data-search>
      <input
        dir="auto"
        ref={field}
        class="unseen"
        aria-label={searchLabel}
        value={untrack(early).text}
        onInput={() => setEarly({ text: field.value, entered: false })}
        onKeyDown={(event) => event.key === "Enter" && setEarly({ text: field.value, entered: true })}
      />
    </div>
  );
}
