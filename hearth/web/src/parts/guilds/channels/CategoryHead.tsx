// The heading of a category: its name folds it, and its menu stands beside it.
import { createSignal, type JSX, Show } from "solid-js";
import type { Channel } from "../../../core/api/types.ts";
import { shell } from "../../../i18n/shell.ts";
import { channelName, isRestricted, may } from "../../../store/guilds/channels.ts";
import { IconButton } from "../../../ui/Button.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { atPointer, Menu, type MenuItem, type Spot } from "../../../ui/Menu.tsx";
import { longPress } from "../../../ui/press.ts";
import { canStep, dragging, moveKeys, moveStep, over } from "./channelMoves.ts";
import styles from "./ChannelTree.module.css";
import { openDialog } from "../../shell/dialogs.ts";
import { copyIdItem } from "../../shell/copyId.ts";
import { MoreButton } from "../../shell/MoreButton.tsx";
import { muteItem } from "../../notifications/muting.ts";
import { readCategory } from "../../notifications/reading.ts";

const text = shell.channels;

export function CategoryHead(props: { category: Channel; open: boolean; onFold: () => void }): JSX.Element {
  const [menu, setMenu] = createSignal<Spot | null>(null);
  const name = () => channelName(props.category);
  const manage = () => may(props.category, "MANAGE_CHANNELS");
  const add = () => openDialog({ kind: "channel", guildId: props.category.guild_id as string, parentId: props.category.id });
  const items = (): MenuItem[] => {
    const { id, guild_id: guildId } = props.category;
    const list: MenuItem[] = [
      ...readCategory(id),
      muteItem(menu() as Spot, guildId, id),
      { text: shell.notifications, icon: "bell", run: () => openDialog({ kind: "notify", guildId, channelId: id }) },
    ];
    if (!manage()) return list;
    list.push({ text: text.addHere, icon: "plus", apart: true, run: add });
    if (canStep(props.category, -1)) list.push({ text: text.up, icon: "up", run: () => moveStep(props.category, -1) });
    if (canStep(props.category, 1)) list.push({ text: text.down, icon: "down", run: () => moveStep(props.category, 1) });
    list.push({ text: text.editCategory, icon: "gear", apart: true, run: () => openDialog({ kind: "edit", channelId: props.category.id }) });
    return list;
  };
  return (
    <div
      class={styles.category}
      data-place={props.category.id}
      data-over={over()?.id === props.category.id ? over()?.side : undefined}
      draggable={manage()}
      onKeyDown={(event) => manage() && moveKeys(event, props.category)}
      onPointerDown={longPress((x, y) => setMenu(atPointer(x, y)))}
      onContextMenu={(event) => {
        event.preventDefault();
        setMenu(atPointer(event.clientX, event.clientY));
      }}
      {...dragging(() => props.category)}
    >
      <h2>
        <button type="button" aria-expanded={props.open} aria-label={isRestricted(props.category) ? text.private({ name: name() }) : undefined} onClick={props.onFold}>
          <Icon name="chevron" size={14} />
          <span class="cut">{name()}</span>
          <Show when={isRestricted(props.category)}>
            <Icon name="lock" size={14} />
          </Show>
        </button>
      </h2>
      <MoreButton class={styles.hidden} name={name()} open={menu() !== null} onOpen={setMenu} />
      <Show when={manage()}>
        <IconButton icon="plus" size={16} label={text.addIn({ name: name() })} onClick={add} />
      </Show>
      <Show when={menu()}>{(at) => <Menu label={name()} at={at()} items={[...items(), copyIdItem("category", props.category.id)]} onClose={() => setMenu(null)} />}</Show>
    </div>
  );
}
