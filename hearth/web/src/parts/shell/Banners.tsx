// Shows one banner at a time: the most urgent one, with a button that leads through the others.
import {
  createContext,
  createEffect,
  createMemo,
  createSignal,
  type JSX,
  on,
  onCleanup,
  onMount,
  Show,
  useContext,
} from "solid-js";
import { navigation } from "../../i18n/navigation.ts";
import styles from "./Banners.module.css";

/** The most urgent kind comes first. A note never goes away, so it must not keep anything else waiting. */
const KINDS = [
  "connection",
  "mode",
  "restriction",
  "alarm",
  "security",
  "deadline",
  "warning",
  "update",
  "task",
  "checklist",
  "offer",
  "note",
] as const;

export type BannerKind = (typeof KINDS)[number];

interface Slot {
  kind: () => BannerKind;
}

/** Adds a banner to the queue, and returns whether it's the visible one. */
const Enqueue = createContext<(slot: Slot) => () => boolean>(() => () => true);

export function Banners(props: { children: JSX.Element }): JSX.Element {
  const [slots, setSlots] = createSignal<Slot[]>([]);
  const [selected, setSelected] = createSignal<Slot>();
  const queue = createMemo(() =>
    KINDS.flatMap((kind) => slots().filter((slot) => slot.kind() === kind))
      // An offer waits for its turn without drawing attention.
      .filter((slot, index) => index === 0 || slot.kind() !== "offer"),
  );
  const first = createMemo(() => queue()[0]);
  const position = () =>
    Math.max(
      0,
      queue().findIndex((slot) => slot === selected()),
    );
  createEffect(on(first, () => setSelected()));

  function enqueue(slot: Slot): () => boolean {
    onMount(() => setSlots((all) => [...all, slot]));
    onCleanup(() => setSlots((all) => all.filter((other) => other !== slot)));
    return () => queue()[position()] === slot;
  }

  return (
    <div class={styles.banners}>
      <div class="grow">
        <Enqueue.Provider value={enqueue}>{props.children}</Enqueue.Provider>
      </div>
      <Show when={queue().length > 1}>
        <button type="button" data-repeats onClick={() => setSelected(queue()[position() + 1])} data-tip={navigation.nextNotice}>
          <span class="unseen">{navigation.nextNotice}</span> +{queue().length - 1}
        </button>
      </Show>
    </div>
  );
}

/** Wrap each banner in this. Its content exists only while it's the visible one. */
export function BannerSlot(props: { kind: BannerKind; children: JSX.Element }): JSX.Element {
  // The queue outlives this banner, and must not evaluate a prop whose `Show` has just ended.
  const kind = createMemo(() => props.kind);
  const isVisible = useContext(Enqueue)({ kind });
  return <Show when={isVisible()}>{props.children}</Show>;
}
