// Buttons that lead to the groups of a picker. Each shows its group's icon, or else its first picture.
import { createSignal, For, type JSX, onCleanup, onMount } from "solid-js";
import { pickers } from "../../../i18n/pickers.ts";
import { Icon } from "../../../ui/Icon.tsx";
import type { Group } from "./Picker.tsx";
import styles from "./Picker.module.css";

export function PickerTabs(props: { groups: Group[]; list: () => HTMLElement }): JSX.Element {
  const [at, setAt] = createSignal(0);
  let row!: HTMLDivElement;
  const sections = () => [...props.list().querySelectorAll<HTMLElement>("section")];
  const look = () => {
    const top = props.list().scrollTop + 8;
    setAt(Math.max(0, sections().findLastIndex((one) => one.offsetTop <= top)));
  };
  onMount(() => {
    const list = props.list();
    list.addEventListener("scroll", look, { passive: true });
    onCleanup(() => list.removeEventListener("scroll", look));
  });
  const keys = (event: KeyboardEvent) => {
    const step = event.key === "ArrowRight" ? 1 : event.key === "ArrowLeft" ? -1 : 0;
    if (!step) return;
    event.preventDefault();
    event.stopPropagation();
    const all = [...row.querySelectorAll("button")];
    all[all.indexOf(document.activeElement as HTMLButtonElement) + step]?.focus();
  };
  return (
    <div ref={row} class={styles.tabs} role="toolbar" aria-label={pickers.groups} onKeyDown={keys}>
      <For each={props.groups}>
        {([name, tiles, icon], index) => (
          <button
            type="button"
            tabindex={index() === at() ? 0 : -1}
            aria-label={name}
            data-tip={name}
            aria-current={index() === at()}
            onClick={() => {
              props.list().scrollTop = sections()[index()]?.offsetTop ?? 0;
            }}
          >
            {icon ? <Icon name={icon} /> : <img src={tiles[0]?.picture} alt="" loading="lazy" />}
          </button>
        )}
      </For>
    </div>
  );
}
