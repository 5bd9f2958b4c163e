// The items of one menu level, and the keys that move between them.
import { Index, type JSX, Show } from "solid-js";
import { Icon } from "../Icon.tsx";
import styles from "../Menu.module.css";
import type { MenuItem } from "../Menu.tsx";

export interface MenuProps {
  label: string;
  /** Show the label above a pop-up whose items need it. A sheet always shows it. */
  titled?: boolean;
  items: MenuItem[];
  /** The object of the menu. Only a sheet shows it, because a sheet may cover the original. */
  subject?: JSX.Element;
  onClose: () => void;
}

interface ListProps extends MenuProps {
  ref: HTMLDivElement | ((list: HTMLDivElement) => void);
  /** The text of the item whose submenu is open. */
  expanded?: string;
  onExpand: (item: MenuItem, row: HTMLElement) => void;
  onCollapse?: () => void;
  onHover?: (item: MenuItem, row: HTMLElement) => void;
}

function roleOf(item: MenuItem) {
  if (item.toggle || (item.tile && item.checked !== undefined)) return "menuitemcheckbox";
  return item.checked === undefined ? "menuitem" : "menuitemradio";
}

export function MenuList(props: ListProps): JSX.Element {
  const onKeyDown = (event: KeyboardEvent & { currentTarget: HTMLElement }) => {
    const rows = [...event.currentTarget.children] as HTMLElement[];
    const index = rows.findIndex((row) => row.contains(document.activeElement));
    const item = props.items[index];
    const focus = (to: number) => rows.at(to % rows.length)?.focus();
    const sideways = (direction: 1 | -1) => {
      if (item?.slider) {
        const { value, max, step, onInput } = item.slider;
        onInput(Math.max(0, Math.min(max, value + direction * step)));
      } else if (item?.tile) focus(Math.max(0, index + direction));
      else if (direction < 0) props.onCollapse?.();
      else if (item?.items) rows[index]?.click();
    };
    const commands: Record<string, () => void> = {
      ArrowDown: () => focus(index + 1),
      ArrowUp: () => focus(Math.max(index, 0) - 1),
      ArrowRight: () => sideways(1),
      ArrowLeft: () => sideways(-1),
      Home: () => focus(0),
      End: () => focus(-1),
    };
    const command = commands[event.key];
    if (!command) return;
    event.preventDefault();
    event.stopPropagation();
    command();
  };
  const activate = (item: MenuItem, event: MouseEvent & { currentTarget: HTMLElement }) => {
    if (item.items) return props.onExpand(item, event.currentTarget);
    if (!item.toggle) props.onClose();
    item.run?.(event);
  };
  return (
    <div ref={props.ref} role="menu" tabindex="0" aria-label={props.label} class={styles.list} onKeyDown={onKeyDown}>
      {/* Items change with their subject. The buttons stay, with the focus and a click that has begun. */}
      <Index each={props.items}>
        {(item) => (
          <Show when={!item().slider} fallback={<SliderRow item={item()} />}>
            <button
              type="button"
              role={roleOf(item())}
              aria-label={item().tile ? item().text : undefined}
              aria-checked={roleOf(item()) === "menuitem" ? undefined : Boolean(item().checked)}
              aria-haspopup={item().items && "menu"}
              aria-expanded={item().items && props.expanded === item().text}
              tabindex="-1"
              class={item().tile ? styles.tile : styles.item}
              data-bad={item().bad || undefined}
              data-apart={item().apart || undefined}
              onClick={(event) => activate(item(), event)}
              onMouseEnter={(event) => props.onHover?.(item(), event.currentTarget)}
            >
              <Show when={item().tile} fallback={<RowContent item={item()} />}>
                {item().sign}
              </Show>
            </button>
          </Show>
        )}
      </Index>
    </div>
  );
}

function RowContent(props: { item: MenuItem }): JSX.Element {
  const icon = () => (props.item.checked ? "check" : props.item.icon);
  return (
    <>
      {props.item.sign}
      <span class="grow">
        {props.item.text}
        {props.item.description && <bdi class={`soft small ${styles.description}`}>{props.item.description}</bdi>}
      </span>
      {props.item.note && <bdi class={`soft small cut ${styles.note}`}>{props.item.note}</bdi>}
      {props.item.toggle ? (
        <Icon name="check" size={18} class={styles.checkbox} />
      ) : (
        <Show when={icon()}>{(name) => <Icon name={name()} size={18} />}</Show>
      )}
      {/* A note stays in its column, with or without the check mark. */}
      {props.item.note && props.item.checked === false && !props.item.toggle && !icon() && <svg width="18" height="18" aria-hidden="true" />}
      {props.item.items && <Icon name="chevron" size={18} class={styles.onward} />}
    </>
  );
}

function SliderRow(props: { item: MenuItem }): JSX.Element {
  return (
    <div role="menuitem" tabindex="-1" class={`${styles.item} ${styles.slider}`} data-apart={props.item.apart || undefined}>
      <RowContent item={props.item} />
      <input
        type="range"
        tabindex="-1"
        aria-label={props.item.text}
        max={props.item.slider?.max}
        step={props.item.slider?.step}
        value={props.item.slider?.value}
        onInput={(event) => props.item.slider?.onInput(event.currentTarget.valueAsNumber)}
      />
    </div>
  );
}
