// The roles of a community. Their handles reorder them by mouse, touch or arrow keys.
import { createEffect, createMemo, createSignal, For, type JSX, on, Show } from "solid-js";
import { moveRole } from "../../../actions/guilds/guilds.ts";
import type { Id, Role } from "../../../core/api/types.ts";
import { community } from "../../../i18n/community.ts";
import { roleSettings as text } from "../../../i18n/roleSettings.ts";
import { copyIdItem } from "../../../parts/shell/copyId.ts";
import { drafts } from "../../../parts/guilds/roles/roleDrafts.ts";
import { RoleDot } from "../../../parts/guilds/roles/RoleDot.tsx";
import { hasIcon, RoleIcon } from "../../../parts/guilds/roles/RoleIcon.tsx";
import { rolesOf } from "../../../store/guilds/guilds.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { atPointer, Menu, type Spot } from "../../../ui/Menu.tsx";
import { longPress } from "../../../ui/press.ts";
import { attempt } from "../../../ui/toast.tsx";
import { createDragSort } from "./dragSort.ts";
import { createMemberCounts } from "./memberCounts.ts";
import { movableRoles, stepRole } from "./order.ts";
import styles from "./roles.module.css";

interface Props {
  guildId: Id;
  roles: Role[];
  selectedId?: Id;
  onSelect: (id: Id) => void;
}

export function RoleList(props: Props): JSX.Element {
  const [menu, setMenu] = createSignal<{ role: Role; at: Spot }>();
  const [announcement, setAnnouncement] = createSignal("");
  const movable = createMemo(() => movableRoles(props.guildId).map((role) => role.id));
  const selectedId = createMemo(() => props.selectedId);
  const countOf = createMemberCounts(props.guildId);
  let list!: HTMLUListElement;
  let activeHandle: HTMLElement | undefined;
  const drag = createDragSort(
    () => list,
    (id, targetId) => void attempt(() => moveRole(props.guildId, id, targetId)),
  );
  createEffect(on(selectedId, () => list.querySelector("[aria-current]")?.scrollIntoView({ block: "nearest" })));
  // A row that moves in the document loses the focus.
  createEffect(on(movable, () => document.activeElement === document.body && activeHandle?.focus()));

  function dropSide(id: Id): string | undefined {
    if (drag.target() !== id || drag.dragged() === id) return undefined;
    return movable().indexOf(id) < movable().indexOf(drag.dragged() ?? "") ? "above" : "below";
  }

  async function moveByKey(event: KeyboardEvent & { currentTarget: HTMLElement }, role: Role): Promise<void> {
    if (event.key !== "ArrowUp" && event.key !== "ArrowDown") return;
    event.preventDefault();
    activeHandle = event.currentTarget;
    const { guildId } = props;
    await stepRole(guildId, role.id, event.key === "ArrowUp" ? -1 : 1);
    activeHandle.scrollIntoView({ block: "nearest" });
    setAnnouncement(text.moved({ name: role.name, position: rolesOf(guildId).indexOf(role) + 1 }));
  }

  return (
    <>
      <ul ref={list} class={styles.list} aria-label={community.roles.title}>
        <For each={props.roles} fallback={<li class="soft">{community.roles.none}</li>}>
          {(role) => {
            const canMove = () => movable().includes(role.id);
            const countLabel = () =>
              countOf(role.id) === undefined ? undefined : text.memberCount({ count: countOf(role.id) ?? 0 });
            const openMenu = (x: number, y: number) => setMenu({ role, at: atPointer(x, y) });
            return (
              <li
                data-sort={canMove() ? role.id : undefined}
                data-drop={dropSide(role.id)}
                data-moving={drag.dragged() === role.id || undefined}
              >
                <button
                  type="button"
                  id={`role-${role.id}`}
                  class={styles.role}
                  aria-current={selectedId() === role.id || undefined}
                  aria-description={countLabel()}
                  onClick={() => props.onSelect(role.id)}
                  onPointerDown={longPress(openMenu)}
                  onContextMenu={(event) => {
                    event.preventDefault();
                    openMenu(event.clientX, event.clientY);
                  }}
                >
                  <RoleDot color={role.color} />
                  <span class="cut grow">{role.id === props.guildId ? "@everyone" : role.name}</span>
                  <Show when={hasIcon(role)}>
                    <span aria-hidden="true">
                      <RoleIcon role={role} />
                    </span>
                  </Show>
                  <Show when={drafts[role.id]}>
                    <Icon name="pencil" size={14} />
                    <span class="unseen">{community.roles.unsaved}</span>
                  </Show>
                  <span class={styles.count} aria-hidden="true" title={countLabel()} data-count={countOf(role.id)}>
                    <Icon name="user" size={12} />
                  </span>
                </button>
                <Show when={canMove()}>
                  <button
                    type="button"
                    class={styles.handle}
                    tabindex={!selectedId() || selectedId() === role.id ? 0 : -1}
                    aria-label={text.reorder}
                    aria-describedby={`role-${role.id}`}
                    title={text.reorder}
                    onPointerDown={(event) => drag.start(event, role.id)}
                    onKeyDown={(event) => void moveByKey(event, role)}
                  >
                    <Icon name="menu" size={14} />
                  </button>
                </Show>
              </li>
            );
          }}
        </For>
      </ul>
      <p class="unseen" aria-live="polite">
        {announcement()}
      </p>
      <Show when={menu()} keyed>
        {({ role, at }) => (
          <Menu
            label={role.name}
            at={at}
            items={[{ ...copyIdItem("role", role.id), hidden: false }]}
            onClose={() => setMenu(undefined)}
          />
        )}
      </Show>
    </>
  );
}
