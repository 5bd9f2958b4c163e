// Items that each reader expands. They stay as the reader left them, through the bot's edits and until a reload.
import {
  createComputed,
  createContext,
  createSignal,
  createUniqueId,
  Index,
  type JSX,
  Show,
  untrack,
  useContext,
} from "solid-js";
import type { Id, Message } from "../../../core/api/types.ts";
import { type CollapsibleItem, flatten } from "../../../core/bots/components.ts";
import { type Fold, matchFolds } from "../../../core/bots/folds.ts";
import { Icon } from "../../../ui/Icon.tsx";
import styles from "./Collapsible.module.css";

interface Folds {
  isOpen: (item: CollapsibleItem) => boolean;
  toggle: (item: CollapsibleItem) => void;
}

const FoldsContext = createContext<Folds>();

/** The messages in which the reader has toggled an item. The timeline removes rows that are far from the view. */
const toggled = new Map<Id, Fold[]>();

/** Keep the state of all collapsibles of a message, because an edit can move an item into another one. */
export function FoldsProvider(props: { message: Message; children: JSX.Element }): JSX.Element {
  const items = () => flatten(props.message.components ?? []).flatMap((one) => (one.type === 24 ? one.items : []));
  const [folds, setFolds] = createSignal(toggled.get(props.message.id) ?? []);
  createComputed(() => {
    // A bot may show a text such as "Loading" between two edits.
    if (items().length) setFolds(matchFolds(untrack(folds), items()));
  });
  const isOpen = (item: CollapsibleItem) => folds()[items().indexOf(item)]?.isOpen ?? false;
  function toggle(item: CollapsibleItem): void {
    const index = items().indexOf(item);
    const fold = folds()[index];
    if (!fold) return;
    setFolds(folds().with(index, { ...fold, isOpen: !fold.isOpen }));
    toggled.set(props.message.id, folds());
  }
  return <FoldsContext.Provider value={{ isOpen, toggle }}>{props.children}</FoldsContext.Provider>;
}

type Content = (item: () => CollapsibleItem) => JSX.Element;

export function Collapsible(props: { items: CollapsibleItem[]; content: Content }): JSX.Element {
  return (
    <div class={styles.collapsible}>
      <Index each={props.items}>{(item) => <Item item={item()} content={props.content} />}</Index>
    </div>
  );
}

function Item(props: { item: CollapsibleItem; content: Content }): JSX.Element {
  const id = createUniqueId();
  const folds = useContext(FoldsContext);
  const isOpen = () => folds?.isOpen(props.item) ?? false;
  return (
    <div class={styles.item}>
      <button
        type="button"
        class={styles.header}
        aria-expanded={isOpen()}
        onClick={(event) => {
          folds?.toggle(props.item);
          keepInView(event.currentTarget);
        }}
      >
        <bdi id={id} class={styles.label}>
          {props.item.label}
        </bdi>
        <bdi class={styles.description}>{props.item.description}</bdi>
        <Icon name="chevron" />
      </button>
      <Show when={isOpen()}>
        <div class={styles.content} role="group" aria-labelledby={id}>
          {untrack(() => props.content(() => props.item))}
        </div>
      </Show>
    </div>
  );
}

/** A timeline that follows its end would push the start of a long item out of view. */
function keepInView(header: HTMLElement): void {
  // Observers run in the order of their creation, so this one runs after the timeline's, and before the paint.
  const observer = new ResizeObserver(() => {
    observer.disconnect();
    header.scrollIntoView({ block: "nearest" });
  });
  observer.observe(header);
}
