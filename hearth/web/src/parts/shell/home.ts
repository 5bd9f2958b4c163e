// A phone's home screen: the tabbed lists that lead to conversations.
import { batch } from "solid-js";
import { pane, place, setHomeTab, setPane } from "../../store/shell/place.ts";
import { narrow } from "../../ui/media.ts";

export const isAtHome = (): boolean => narrow() && pane() === "nav";

/** Return the tab that lists the open page. */
export const parentTab = (): "dms" | "communities" => (place().guild === "@me" ? "dms" : "communities");

export function openHome(): void {
  batch(() => {
    setHomeTab(parentTab());
    setPane("nav");
  });
}
