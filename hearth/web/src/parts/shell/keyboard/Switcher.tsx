// The quick switcher: finds channels, people and communities by a few letters.
import { createMemo, createSignal, createUniqueId, For, type JSX, onCleanup, onMount, Show } from "solid-js";
import { openDm } from "../../../actions/users/social.ts";
import { fit } from "../../../core/text/fit.ts";
import { isForum } from "../../../core/threads/threads.ts";
import { ChannelType, RelationshipType } from "../../../core/api/types.ts";
import { switcher as text } from "../../../i18n/switcher.ts";
import { channelName, channels, isPrivate, isVoice, isWritten } from "../../../store/guilds/channels.ts";
import { guildList, guilds, nameIn } from "../../../store/guilds/guilds.ts";
import { setPane } from "../../../store/shell/place.ts";
import { isUnread, mentionsIn } from "../../../store/notifications/reads.ts";
import { relationships } from "../../../store/users/relationships.ts";
import { backCloses } from "../../../ui/back.ts";
import offered from "../../../ui/Choices.module.css";
import { Icon, type IconName } from "../../../ui/Icon.tsx";
import { navigate } from "../../../ui/router.ts";
import { attempt } from "../../../ui/toast.tsx";
import { channelIcon } from "../../guilds/channels/ChannelTree.tsx";
import { guildPath } from "../../guilds/Rail.tsx";
import styles from "./Switcher.module.css";

interface Aim {
  key: string;
  name: string;
  note: string;
  icon: IconName;
  /** Places with mentions come first, then unread ones. */
  weight: number;
  go: () => void;
}

const MOST = 10;

function aims(): Aim[] {
  const found: Aim[] = [];
  for (const channel of Object.values(channels)) {
    if (!(isWritten(channel) || isForum(channel)) || isVoice(channel)) continue;
    const direct = isPrivate(channel);
    const group = channel.type === ChannelType.GROUP_DM;
    found.push({
      key: channel.id,
      name: channelName(channel),
      note: group ? text.group : direct ? text.direct : (guilds[channel.guild_id ?? ""]?.name ?? ""),
      icon: group ? "people" : direct ? "user" : channelIcon(channel),
      weight: mentionsIn(channel) ? 2 : isUnread(channel) ? 1 : 0,
      go: () => navigate(`/channels/${channel.guild_id ?? "@me"}/${channel.id}`),
    });
  }
  for (const guild of guildList()) {
    found.push({ key: guild.id, name: guild.name, note: text.community, icon: "home", weight: 0, go: () => navigate(guildPath(guild.id)) });
  }
  const known = new Set(Object.values(channels).flatMap((one) => (one.type === ChannelType.DM ? (one.recipient_ids ?? []) : [])));
  for (const one of Object.values(relationships)) {
    if (one.type !== RelationshipType.FRIEND || known.has(one.id)) continue;
    found.push({
      key: `friend${one.id}`,
      name: nameIn(undefined, one.id),
      note: text.friend,
      icon: "user",
      weight: 0,
      go: () => void attempt(async () => navigate(`/channels/@me/${await openDm([one.id])}`)),
    });
  }
  return found;
}

export default function Switcher(props: { onClose: () => void }): JSX.Element {
  const id = createUniqueId();
  const [query, setQuery] = createSignal("");
  const [chosen, setChosen] = createSignal(0);
  let dialog!: HTMLDialogElement;
  const found = createMemo(() => {
    const seen = new Set<string>();
    return aims()
      .map((aim) => ({ aim, fit: fit(aim.name, query()) }))
      .filter((one) => one.fit > 0)
      .sort((a, b) => b.fit - a.fit || b.aim.weight - a.aim.weight || a.aim.name.localeCompare(b.aim.name))
      .map((one) => one.aim)
      .filter((aim) => !seen.has(aim.name + aim.note) && seen.add(aim.name + aim.note))
      .slice(0, MOST);
  }, undefined, { equals: (a, b) => a.length === b.length && a.every((one, at) => one.key === b[at]?.key && one.name === b[at]?.name && one.weight === b[at]?.weight) });
  onMount(() => dialog.showModal());
  onCleanup(() => dialog.close());
  backCloses(() => true, props.onClose);
  const go = (aim: Aim | undefined) => {
    if (!aim) return;
    props.onClose();
    setPane("none");
    aim.go();
  };
  const keys = (event: KeyboardEvent) => {
    const step = event.key === "ArrowDown" ? 1 : event.key === "ArrowUp" ? -1 : 0;
    if (step) setChosen((chosen() + step + found().length) % Math.max(1, found().length));
    else if (event.key === "Enter") go(found()[chosen()]);
    else return;
    event.preventDefault();
  };
  return (
    <dialog
      ref={dialog}
      class={styles.switcher}
      aria-label={text.label}
      onCancel={(event) => {
        event.preventDefault();
        props.onClose();
      }}
      onPointerDown={(event) => event.target === dialog && props.onClose()}
    >
      <label class={styles.line}>
        <Icon name="search" />
        <input
          role="combobox"
          aria-expanded="true"
          aria-controls={id}
          aria-activedescendant={found().length ? `${id}-${chosen()}` : undefined}
          aria-label={text.field}
          placeholder={text.field}
          autocomplete="off"
          autofocus
          value={query()}
          onInput={(event) => {
            setQuery(event.currentTarget.value);
            setChosen(0);
          }}
          onKeyDown={keys}
        />
      </label>
      <div role="listbox" id={id} aria-label={text.places} class={styles.list}>
        <For each={found()}>
          {(aim, index) => (
            <div
              role="option"
              id={`${id}-${index()}`}
              aria-selected={index() === chosen()}
              class={offered.choice}
              onPointerMove={() => setChosen(index())}
              onClick={() => go(aim)}
            >
              <Icon name={aim.icon} size={18} />
              <span class="cut" data-new={aim.weight > 0 || undefined}>
                {aim.name}
              </span>
              <span class="cut grow soft small">{aim.note}</span>
            </div>
          )}
        </For>
      </div>
      <Show when={!found().length}>
        <p class={styles.none}>{text.nothing}</p>
      </Show>
    </dialog>
  );
}
