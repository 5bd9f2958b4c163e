// The emoji of a community: the list, new ones before they are added, and their names.
import { createSignal, For, type JSX, type Resource, Show } from "solid-js";
import { requireUniqueName } from "../../actions/messages/uniqueName.ts";
import { createResource } from "../../ui/loading/resource.ts";
import { createStore } from "solid-js/store";
import { createEmoji, deleteEmoji, listEmojis, renameEmoji } from "../../actions/messages/emojis.ts";
import { emojiUrl } from "../../core/api/cdn.ts";
import { IMAGE_TYPES } from "../../core/messages/media/formats.ts";
import { shrinkImage, toDataUri } from "../../actions/messages/media/images.ts";
import { reasonOf } from "../../core/api/refusal.ts";
import type { Emoji, Id } from "../../core/api/types.ts";
import { community } from "../../i18n/community.ts";
import { askToDeleteEmoji } from "../../parts/shell/questions.ts";
import { mayIn } from "../../store/guilds/channels.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { myId } from "../../store/users/session.ts";
import { userName } from "../../store/users/users.ts";
import { Button, IconButton } from "../../ui/Button.tsx";
import { TextField } from "../../ui/Field.tsx";
import { Rows, steady } from "../../ui/Rows.tsx";
import { attempt, say } from "../../ui/toast.tsx";
import { EmojiRoles } from "./EmojiRoles.tsx";
import styles from "../settings/Settings.module.css";
import own from "./Emojis.module.css";
import { serverConfig } from "../../store/shell/serverConfig.ts";
import { cancelOnEscape, protectForm } from "../../ui/unsaved/forms.ts";

const text = community.emoji;

const LONGEST_PX = 128;
const MOST_BYTES = 256 * 1024;
const NAME = "[A-Za-z0-9_]{2,32}";

interface Fresh {
  name: string;
  image: string;
  error: string;
}

/** Return a valid emoji name made from the name of a file. */
function nameOf(file: string): string {
  const found = file.replace(/\.\w+$/, "").replace(/[^A-Za-z0-9]+/g, "_").replace(/^_|_$/g, "").slice(0, 32);
  return found.length >= 2 ? found : `emoji_${found}`;
}

export default function Emojis(props: { guildId: Id }): JSX.Element {
  const emojis = () => guilds[props.guildId]?.emojis ?? [];
  const [list] = createResource(() => [props.guildId, emojis()] as const, ([id]) => listEmojis(id));
  const moving = () => emojis().filter((one) => one.animated).length;
  const canAdd = () => mayIn(props.guildId, "CREATE_GUILD_EXPRESSIONS");
  return (
    <div class={styles.section}>
      <h1>{text.title}</h1>
      <p class="soft">
        {text.intro({ code: <code>{text.example}</code> })} {text.used({ fixed: emojis().length - moving(), animated: moving(), limit: serverConfig().limits.emojis })}
      </p>
      <EmojiEditor
        list={list}
        canAdd={canAdd()}
        can={(one) => mayIn(props.guildId, "MANAGE_GUILD_EXPRESSIONS") || (canAdd() && one.user?.id === myId())}
        create={(name, image) => createEmoji(props.guildId, name, image)}
        tools={(emoji) => mayIn(props.guildId, "MANAGE_GUILD_EXPRESSIONS") && <EmojiRoles guildId={props.guildId} emoji={emoji} />}
        rename={(id, name) => renameEmoji(props.guildId, id, name)}
        remove={(one) => askToDeleteEmoji(one, () => deleteEmoji(props.guildId, one.id as Id))}
      />
    </div>
  );
}

/** Adds, renames and deletes the emoji of a community or an application. `tools` are further buttons of a row. */
export function EmojiEditor(props: {
  list: Resource<Emoji[]>;
  canAdd: boolean;
  can: (one: Emoji) => boolean;
  create: (name: string, image: string) => Promise<void>;
  onAdded?: () => void;
  rename: (id: Id, name: string) => Promise<void>;
  remove: (one: Emoji) => void;
  tools?: (one: Emoji) => JSX.Element;
}): JSX.Element {
  const rows = steady(props.list);
  const [fresh, setFresh] = createStore<Fresh[]>([]);
  const [adding, setAdding] = createSignal(false);
  const [renamed, setRenamed] = createSignal<{ id: Id; name: string } | null>(null);
  let input!: HTMLInputElement;

  const choose = async () => {
    const files = [...(input.files ?? [])];
    input.value = "";
    for (const file of files) {
      await attempt(async () => {
        const image = await toDataUri(await shrinkImage(file, { longestPx: LONGEST_PX, maxBytes: MOST_BYTES }));
        setFresh(fresh.length, { name: nameOf(file.name), image, error: "" });
      });
    }
  };
  const drop = (one: Fresh) => setFresh((all) => all.filter((each) => each.image !== one.image));
  const add = async () => {
    setAdding(true);
    const taken: { name: string | null }[] = [...rows];
    for (const one of [...fresh]) {
      try {
        requireUniqueName(one.name, taken);
        await props.create(one.name, one.image);
        taken.push({ name: one.name });
        drop(one);
      } catch (error) {
        setFresh((each) => each.image === one.image, "error", reasonOf(error));
      }
    }
    setAdding(false);
    props.onAdded?.();
    if (!fresh.length) say(text.added);
  };
  const saveName = async ({ id, name }: { id: Id; name: string }) => {
    requireUniqueName(name, rows.filter((one) => one.id !== id));
    await props.rename(id, name);
    setRenamed(null);
  };
  const rename = (event: SubmitEvent) => {
    event.preventDefault();
    const now = renamed();
    if (now) void attempt(() => saveName(now));
  };

  return (
    <>
      <Show when={props.canAdd}>
        <div>
          <input ref={input} class="unseen" type="file" multiple accept={IMAGE_TYPES} tabindex="-1" aria-label={text.pictures} onChange={() => void choose()} />
          <Button icon="plus" kind={fresh.length ? "plain" : "primary"} onClick={() => input.click()}>
            {text.add}
          </Button>
        </div>
        <Show when={fresh.length}>
          <form
            ref={protectForm}
            class={styles.part}
            onSubmit={(event) => {
              event.preventDefault();
              void add();
            }}
          >
            <For each={fresh}>
              {(one, at) => (
                <div class={own.fresh}>
                  <img class={own.large} src={one.image} alt="" />
                  <p class={own.shown} aria-hidden="true">
                    {text.sample} <img src={one.image} alt="" />
                  </p>
                  <TextField label={text.nameOf({ number: at() + 1 })} required pattern={NAME} title={text.pattern} error={one.error} value={one.name} onInput={(event) => setFresh(at(), { name: event.currentTarget.value, error: "" })} />
                  <IconButton icon="close" label={text.leaveOut({ name: one.name })} onClick={() => drop(one)} />
                </div>
              )}
            </For>
            <div class={styles.actions}>
              <Button type="submit" kind="primary" busy={adding()}>
                {text.addAll({ count: fresh.length })}
              </Button>
              <Button kind="quiet" onClick={() => setFresh([])}>
                {community.cancel}
              </Button>
            </div>
          </form>
        </Show>
      </Show>
      <Rows found={props.list} list={rows} nothing={text.none}>
        {(one) => (
          <>
            <img class={own.picture} src={emojiUrl(one)} alt="" loading="lazy" />
            <Show
              when={renamed()?.id === one.id}
              fallback={
                <>
                  <span class={`${own.label} grow`}>
                    <b class="cut">:{one.name}:</b>
                    <Show when={one.user}>{(user) => <span class="soft small cut">{text.by({ name: userName(user()) })}</span>}</Show>
                  </span>
                  {props.tools?.(one)}
                  <Show when={props.can(one)}>
                    <Button kind="quiet" onClick={() => setRenamed({ id: one.id as Id, name: one.name ?? "" })}>
                      {text.rename}
                      <span class="unseen"> {one.name}</span>
                    </Button>
                    <Button kind="quiet" onClick={() => props.remove(one)}>
                      {community.delete}
                      <span class="unseen"> {one.name}</span>
                    </Button>
                  </Show>
                </>
              }
            >
              <form class={own.rename} onSubmit={rename} ref={cancelOnEscape(() => setRenamed(null))}>
                <input
                  ref={(field) => queueMicrotask(() => field.select())}
                  class={own.field}
                  aria-label={text.name}
                  required
                  pattern={NAME}
                  title={text.pattern}
                  value={renamed()?.name}
                  onInput={(event) => setRenamed({ id: one.id as Id, name: event.currentTarget.value })}
                />
                <Button type="submit">{community.save}</Button>
                <IconButton icon="close" label={text.keep} onClick={() => setRenamed(null)} />
              </form>
            </Show>
          </>
        )}
      </Rows>
    </>
  );
}
