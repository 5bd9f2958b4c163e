// A list of friends to choose from, with a search field.
import { createMemo, createSignal, type JSX, Show } from "solid-js";
import { Dynamic } from "solid-js/web";
import { type Id, RelationshipType } from "../../core/api/types.ts";
import { fold } from "../../core/text/words.ts";
import { dialogs } from "../../i18n/dialogs.ts";
import { nameIn } from "../../store/guilds/guilds.ts";
import { relationships } from "../../store/users/relationships.ts";
import { userName, users } from "../../store/users/users.ts";
import { TextField } from "../../ui/Field.tsx";
import { WindowedList } from "../../ui/WindowedList.tsx";
import { Face } from "./Face.tsx";
import styles from "./FriendPicker.module.css";

const text = dialogs.direct;

export function FriendPicker(props: { chosen: Id[]; onChange: (chosen: Id[]) => void; without?: Id[]; nobody?: string }): JSX.Element {
  const toggle = (id: Id) => props.onChange(props.chosen.includes(id) ? props.chosen.filter((one) => one !== id) : [...props.chosen, id]);
  return <FriendList {...props} row="label" control={(id) => <input type="checkbox" checked={props.chosen.includes(id)} onChange={() => toggle(id)} />} />;
}

/** Friends with a control each. In a `label` row, a click anywhere activates the control. */
export function FriendList(props: { row: "label" | "div"; control: (id: Id) => JSX.Element; without?: Id[]; nobody?: string }): JSX.Element {
  const [query, setQuery] = createSignal("");
  let list!: HTMLDivElement;
  const all = () =>
    Object.values(relationships)
      .filter((one) => one.type === RelationshipType.FRIEND && !props.without?.includes(one.id))
      .map((one) => ({ id: one.id, name: nameIn(undefined, one.id), username: users[one.id]?.username ?? "" }));
  const found = createMemo(() =>
    all()
      .filter((one) => [one.name, `@${one.username}`, userName(users[one.id])].some((name) => fold(name).includes(fold(query().trim()))))
      .sort((a, b) => a.name.localeCompare(b.name))
      .map((one) => one.id),
  );
  return (
    <>
      <TextField type="search" label={text.find} value={query()} onInput={(event) => setQuery(event.currentTarget.value)} />
      <div ref={list} class={styles.list}>
        <Show when={found().length} fallback={<p class="soft">{(!all().length && props.nobody) || text.nobody}</p>}>
          <WindowedList each={found()} scroller={() => list}>
            {(id) => (
              <Dynamic component={props.row} class={styles.friend}>
                <Face id={id} size={32} status />
                <span class="cut grow">{nameIn(undefined, id)}</span>
                <Show when={nameIn(undefined, id) !== users[id]?.username}>
                  <span class="soft small cut">{users[id]?.username}</span>
                </Show>
                {props.control(id)}
              </Dynamic>
            )}
          </WindowedList>
        </Show>
      </div>
    </>
  );
}
