// Lets a page below a settings page take over the phone's top bar, so that its arrow goes up only one level.
import { createEffect, createSignal, onCleanup } from "solid-js";

export interface ParentPage {
  name: string;
  open: () => void;
}

const [parentPage, setParentPage] = createSignal<ParentPage>();
export { parentPage };

/** Name the page above the calling component, for as long as `parent` returns one. */
export function registerParentPage(parent: () => ParentPage | undefined): void {
  createEffect(() => {
    const page = parent();
    if (!page) return;
    setParentPage(page);
    onCleanup(() => setParentPage((current) => (current === page ? undefined : current)));
  });
}
