// Keeps recently shown views mounted, so that returning to one costs neither rendering nor layout.
import {
  type Accessor,
  createContext,
  createMemo,
  createRenderEffect,
  type JSX,
  mapArray,
  onCleanup,
  useContext,
} from "solid-js";
import styles from "./keepAlive.module.css";

const Shown = createContext<Accessor<boolean>>(() => true);

/** Return whether the caller's view is the shown one. Outside `keepAlive`, it always is. */
export const useShown = (): Accessor<boolean> => useContext(Shown);

interface Options {
  shown: Accessor<string | undefined>;
  /** The maximum number of views, including the shown one. */
  limit: number;
  /** A hidden view is unmounted as soon as this returns false. */
  canKeep: (key: string) => boolean;
  render: (key: string) => JSX.Element;
}

/** Return the element that holds the views. They live as long as the caller, even while it is out of the document. */
export function keepAlive({ shown, limit, canKeep, render }: Options): HTMLElement {
  const host = (<div class={styles.host} />) as HTMLElement;
  const keys = createMemo((previous: string[]) => {
    const key = shown();
    const hidden = previous.filter((other) => other !== key && canKeep(other));
    return key ? [key, ...hidden].slice(0, limit) : hidden;
  }, []);

  function mount(key: string): void {
    const isShown = createMemo(() => shown() === key);
    const view = (
      <div class={styles.view} data-hidden-view={isShown() ? undefined : ""} aria-hidden={!isShown() || undefined}>
        <Shown.Provider value={isShown}>{render(key)}</Shown.Provider>
      </div>
    ) as HTMLElement;
    // Views are never reordered, because a moved element loses its layout.
    createRenderEffect(() => isShown() && !view.parentNode && host.append(view));
    onCleanup(() => view.remove());
  }

  createMemo(mapArray(keys, mount));
  return host;
}
