// Lets a link choose the tab of a page that has no address for each tab, whether or not the page has loaded yet.
import { createComputed, createSignal, untrack } from "solid-js";

export interface TabRequest<Tab> {
  send: (tab: Tab) => void;
  /** The page calls this once, with the function that switches its tab. */
  receive: (show: (tab: Tab) => void) => void;
}

export function createTabRequest<Tab extends string>(): TabRequest<Tab> {
  const [requested, setRequested] = createSignal<Tab>();
  return {
    send: (tab) => void setRequested(() => tab),
    receive(show) {
      createComputed(() => {
        const tab = requested();
        if (!tab) return;
        untrack(() => show(tab));
        setRequested(undefined);
      });
    },
  };
}
