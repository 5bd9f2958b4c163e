// A menu for fingers: a bottom sheet. A submenu takes the place of its parent.
import { children, createMemo, createSignal, type JSX, onMount, Show } from "solid-js";
import { navigation } from "../../i18n/navigation.ts";
import { IconButton } from "../Button.tsx";
import styles from "../Menu.module.css";
import { BottomSheet } from "./BottomSheet.tsx";
import { MenuList, type MenuProps } from "./MenuList.tsx";
import { focusFirstRow } from "../Menu.tsx";

export function SheetMenu(props: MenuProps): JSX.Element {
  return (
    <BottomSheet onClose={props.onClose}>
      <Levels {...props} />
    </BottomSheet>
  );
}

function Levels(props: MenuProps): JSX.Element {
  let list!: HTMLDivElement;
  /** The texts of the items that lead to the visible submenu. */
  const [trail, setTrail] = createSignal<string[]>([]);
  const items = createMemo(() =>
    trail().reduce((level, text) => level.find((item) => item.text === text)?.items ?? [], props.items),
  );
  const subject = children(() => props.subject);
  const title = () => trail().at(-1) ?? props.label;
  const show = (next: string[]) => {
    setTrail(next);
    list.scrollTop = 0;
    focusFirstRow(list);
  };
  const back = () => show(trail().slice(0, -1));
  onMount(() => focusFirstRow(list));
  return (
    <>
      {subject()}
      <Show when={trail().length || !(subject() || items()[0]?.tile)}>
        <div class={styles.title}>
          <Show when={trail().length}>
            <IconButton icon="back" label={navigation.back} onClick={back} />
          </Show>
          <span class="cut">{title()}</span>
        </div>
      </Show>
      <MenuList
        ref={list}
        label={title()}
        items={items()}
        onExpand={(item) => show([...trail(), item.text])}
        onCollapse={back}
        onClose={props.onClose}
      />
    </>
  );
}
