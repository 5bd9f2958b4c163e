// The frame of the editors for newcomers: loads the settings, keeps a draft, shows a preview, and saves.
import { createEffect, createSignal, type JSX, Show, untrack } from "solid-js";
import { changedFields, withEdits } from "../../../core/api/edits.ts";
import { createResource } from "../../../ui/loading/resource.ts";
import { createMutable } from "solid-js/store";
import { Refusal } from "../../../core/api/refusal.ts";
import { ChannelType, type Id } from "../../../core/api/types.ts";
import type { SmallEmoji } from "../../../core/community/welcome.ts";
import { community } from "../../../i18n/community.ts";
import { welcoming as text } from "../../../i18n/welcoming.ts";
import { draftOf } from "../../../parts/shell/drafts.ts";
import { EmojiPickerHost, openPicker } from "../../../parts/messages/pickers/EmojiPickerHost.tsx";
import { Sign } from "../../../parts/community/welcome/pieces.tsx";
import { channelName, channels, channelTree, isVoice } from "../../../store/guilds/channels.ts";
import { Button, IconButton } from "../../../ui/Button.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { loaded } from "../../../ui/loaded.ts";
import { sending } from "../../../ui/sending.ts";
import { say } from "../../../ui/toast.tsx";
import { LoadError } from "../../../ui/loading/LoadError.tsx";
import settings from "../../settings/Settings.module.css";
import styles from "./Editors.module.css";

/** Return the server's complaint about the field with this path. */
export type Errors = (...path: (string | number)[]) => string | undefined;

interface Props<T> {
  /** Names the draft, which survives a look at other pages. */
  name: string;
  title: string;
  intro: string;
  load: () => Promise<T>;
  save: (draft: T) => Promise<T>;
  preview: (draft: T, close: () => void) => JSX.Element;
  /** The fields. They change the draft in place. */
  children: (draft: T, errors: Errors) => JSX.Element;
}

export function Editor<T extends object>(props: Props<T>): JSX.Element {
  const [saved, { mutate }] = createResource(props.load);
  /** The changed fields before and after the edits, as JSON. Somebody else may change the settings meanwhile. */
  const kept = draftOf(props.name, () => "{}");
  const replace = (next: T) => {
    kept.clear();
    mutate(() => ({ ...next }));
  };
  return (
    <div class={settings.section}>
      <h1>{props.title}</h1>
      <LoadError of={saved}><p class="soft">{props.intro}</p></LoadError>
      <Show when={loaded(saved)} keyed>
        {(before) => {
          const { initial, edited } = JSON.parse(untrack(kept)) as { initial?: Partial<T>; edited?: Partial<T> };
          const restored = withEdits(before, { ...before, ...initial }, { ...before, ...edited });
          const draft = createMutable<T>(JSON.parse(JSON.stringify(restored)));
          createEffect(() => {
            const edits = { initial: changedFields(draft, before), edited: changedFields(before, draft) };
            const now = JSON.stringify(Object.keys(edits.edited).length ? edits : {});
            untrack(() => kept.set(now));
          });
          const [fields, setFields] = createSignal<Record<string, string>>({});
          const [previewing, setPreviewing] = createSignal(false);
          const { busy, error, send } = sending(async () => {
            try {
              replace(await props.save(withEdits(await props.load(), before, draft)));
              say(community.saved);
            } catch (failure) {
              setFields(failure instanceof Refusal ? failure.fields : {});
              throw failure;
            }
          });
          return (
            <>
              <form
                class={settings.fields}
                onSubmit={(event) => {
                  event.preventDefault();
                  void send();
                }}
              >
                {untrack(() => props.children(draft, (...path) => fields()[path.join(".")]))}
                <div class={styles.bar}>
                  <Show when={error()}>
                    <p class="bad" role="alert">
                      {error()}
                    </p>
                  </Show>
                  <Button type="submit" kind="primary" busy={busy()} disabled={!kept.changed()}>
                    {community.save}
                  </Button>
                  <Button icon="eye" onClick={() => setPreviewing(true)}>
                    {text.preview}
                  </Button>
                  <Show when={kept.changed()}>
                    <Button kind="quiet" onClick={() => replace(before)}>
                      {text.discard}
                    </Button>
                  </Show>
                </div>
              </form>
              <Show when={previewing()}>{untrack(() => props.preview(JSON.parse(JSON.stringify(draft)), () => setPreviewing(false)))}</Show>
            </>
          );
        }}
      </Show>
      <EmojiPickerHost />
    </div>
  );
}

/** Buttons that move an item of a list up, and remove it. */
export function Tools<T>(props: { list: T[]; index: number; name: string; keep?: number }): JSX.Element {
  const up = () => {
    const [list, at] = [props.list, props.index];
    list.splice(at - 1, 2, list[at] as T, list[at - 1] as T);
  };
  return (
    <span>
      <IconButton icon="up" size={18} label={text.up({ name: props.name })} disabled={props.index === 0} onClick={up} />
      <IconButton icon="trash" size={18} label={text.remove({ name: props.name })} disabled={props.list.length <= (props.keep ?? 0)} onClick={() => props.list.splice(props.index, 1)} />
    </span>
  );
}

/** A button that adds an item to a list, as long as the list has room. */
export function Add<T>(props: { list: T[]; most: number; make: () => T; children: string }): JSX.Element {
  return (
    <div>
      <Button icon="plus" disabled={props.list.length >= props.most} onClick={() => props.list.push(props.make())}>
        {props.children}
      </Button>
    </div>
  );
}

/** A button that chooses the emoji of an item, or removes the chosen one. */
export function EmojiButton(props: { guildId: Id; of: { emoji?: SmallEmoji } }): JSX.Element {
  const has = () => props.of.emoji?.id || props.of.emoji?.name;
  const click = (button: Element) => {
    if (has()) props.of.emoji = { id: null, name: null };
    else openPicker(button, props.guildId, ({ id, name }) => (props.of.emoji = { id: id ?? null, name: name ?? null }));
  };
  return (
    <button type="button" class={styles.emoji} aria-label={has() ? text.noEmoji : text.emoji} data-tip={has() ? text.noEmoji : text.emoji} onClick={(event) => click(event.currentTarget)}>
      <Sign emoji={props.of.emoji} fallback={<Icon name="smile" size={20} />} />
    </button>
  );
}

export function nameOfChannel(id: Id): string {
  const channel = channels[id];
  if (!channel) return text.hiddenChannel;
  return isVoice(channel) ? text.voiceChannel({ name: channelName(channel) }) : `#${channelName(channel)}`;
}

export const channelChoices = (guildId: Id): [Id, string][] =>
  channelTree(guildId).flatMap((branch) => branch.channels).filter((one) => one.type !== ChannelType.CATEGORY).map((one) => [one.id, nameOfChannel(one.id)]);
