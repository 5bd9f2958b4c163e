// A searchable checklist of a community's roles and, optionally, its members.
import { createMemo, createSignal, type JSX, on, Show } from "solid-js";
import type { Id, Overwrite } from "../../../core/api/types.ts";
import { fit } from "../../../core/text/fit.ts";
import { hexColor } from "../../../core/users/profile.ts";
import { channelSettings as text } from "../../../i18n/channelSettings.ts";
import { nameIn, roles, rolesOf } from "../../../store/guilds/guilds.ts";
import { users } from "../../../store/users/users.ts";
import { TextField } from "../../../ui/Field.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { GradualFor } from "../../../ui/Gradual.tsx";
import { Face } from "../../users/Face.tsx";
import { createMemberSearch } from "../memberSearch.ts";
import styles from "./channels.module.css";

const MAX_SUGGESTED_MEMBERS = 25;

interface Props {
  guildId: Id;
  selected: Id[];
  rolesOnly?: boolean;
  isLocked?: (id: Id) => boolean;
  onChange: (id: Id, type: Overwrite["type"], selected: boolean) => void;
}

export function AccessList(props: Props): JSX.Element {
  const [query, setQuery] = createSignal("");
  const label = () => (props.rolesOnly ? text.rolesWithAccess : text.addAccess);
  const roleOf = (id: Id) => roles[props.guildId]?.[id] ?? (props.rolesOnly ? { name: text.deletedRole, color: 0 } : undefined);
  const nameOf = (id: Id) => roleOf(id)?.name ?? nameIn(props.guildId, id);
  const rankOf = (id: Id) =>
    Math.max(...[nameOf(id), users[id]?.username ?? ""].map((name) => fit(name, query().replace(/^@/, ""))));
  const foundMembers = createMemberSearch(
    () => props.guildId,
    () => (props.rolesOnly ? null : query()),
  );
  // The selection moves to the top only when the query changes, so that rows stay under the pointer.
  const pinned = createMemo(on(query, () => props.selected));
  const rows = createMemo(() => {
    const roleIds = rolesOf(props.guildId).flatMap(({ id }) => (id !== props.guildId && rankOf(id) ? id : []));
    const found = [...roleIds, ...foundMembers().slice(0, MAX_SUGGESTED_MEMBERS)];
    return query() ? found.toSorted((a, b) => rankOf(b) - rankOf(a)) : [...new Set([...pinned(), ...found, ...props.selected])];
  });
  const select = (id: Id, selected: boolean) => props.onChange(id, roleOf(id) ? 0 : 1, selected);

  function addBestMatch(event: KeyboardEvent): void {
    if (event.key !== "Enter") return;
    event.preventDefault();
    const [best] = rows();
    if (!best || !query().trim()) return;
    select(best, true);
    setQuery("");
  }

  return (
    <div class={styles.access}>
      <TextField
        type="search"
        autocomplete="off"
        label={label()}
        placeholder={text.searchByName}
        value={query()}
        onInput={(event) => setQuery(event.currentTarget.value)}
        onKeyDown={addBestMatch}
      />
      <ul>
        <GradualFor each={rows()} step={50}>
          {(id) => (
            <li>
              <label>
                <Show when={roleOf(id)} fallback={<Face id={id} guildId={props.guildId} size={24} />}>
                  {(role) => (
                    <span class={styles.role} style={{ "--role": hexColor(role().color || null) }}>
                      <Icon name="role" />
                    </span>
                  )}
                </Show>
                <span class="cut">{nameOf(id)}</span>
                <span class="cut grow soft small">{roleOf(id) ? text.role : users[id]?.username}</span>
                <input
                  type="checkbox"
                  checked={props.selected.includes(id)}
                  disabled={props.isLocked?.(id)}
                  onChange={(event) => select(id, event.currentTarget.checked)}
                />
              </label>
            </li>
          )}
        </GradualFor>
      </ul>
      <p class="soft small" role="status">
        {rows().length ? text.selected({ count: props.selected.length }) : text.noMatches}
      </p>
    </div>
  );
}
