// The stickers of a community: the list, a new one before it is added, and their names.
import { createSignal, type JSX, onCleanup, Show } from "solid-js";
import { createResource } from "../../ui/loading/resource.ts";
import { changeSticker, createSticker, listStickers, type StickerForm } from "../../actions/messages/stickers.ts";
import { stickerUrl } from "../../core/api/cdn.ts";
import { IMAGE_TYPES } from "../../core/messages/media/formats.ts";
import { shrinkImage } from "../../actions/messages/media/images.ts";
import type { Id, Sticker } from "../../core/api/types.ts";
import { community } from "../../i18n/community.ts";
import { askToDeleteSticker } from "../../parts/shell/questions.ts";
import { mayIn } from "../../store/guilds/channels.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { myId } from "../../store/users/session.ts";
import { userName } from "../../store/users/users.ts";
import { Button } from "../../ui/Button.tsx";
import { TextField } from "../../ui/Field.tsx";
import { Rows, steady } from "../../ui/Rows.tsx";
import { attempt, say } from "../../ui/toast.tsx";
import styles from "../settings/Settings.module.css";
import own from "./Stickers.module.css";
import { serverConfig } from "../../store/shell/serverConfig.ts";
import { cancelOnEscape } from "../../ui/unsaved/forms.ts";

const text = community.stickers;

const LONGEST_PX = 320;
const MOST_BYTES = 512 * 1024;

interface Fresh {
  picture: Blob;
  /** Address of the picture on this page. */
  url: string;
  form: StickerForm;
}

export default function Stickers(props: { guildId: Id }): JSX.Element {
  const stickers = () => guilds[props.guildId]?.stickers ?? [];
  const [list] = createResource(() => [props.guildId, stickers()] as const, ([id]) => listStickers(id));
  const rows = steady(list);
  const [fresh, setFresh] = createSignal<Fresh | null>(null);
  const [adding, setAdding] = createSignal<Fresh | null>(null);
  const [changed, setChanged] = createSignal<Id | null>(null);
  const canAdd = () => mayIn(props.guildId, "CREATE_GUILD_EXPRESSIONS");
  const can = (one: Sticker) => mayIn(props.guildId, "MANAGE_GUILD_EXPRESSIONS") || (canAdd() && one.user?.id === myId());
  let input!: HTMLInputElement;

  const drop = () => {
    const was = fresh();
    if (was) URL.revokeObjectURL(was.url);
    setFresh(null);
  };
  onCleanup(drop);
  const choose = async () => {
    const file = input.files?.[0];
    input.value = "";
    if (!file) return;
    await attempt(async () => {
      const picture = await shrinkImage(file, { longestPx: LONGEST_PX, maxBytes: MOST_BYTES, sticker: true });
      drop();
      const name = file.name.replace(/\.\w+$/, "").replace(/[_\s-]+/g, " ").trim().slice(0, 30);
      setFresh({ picture, url: URL.createObjectURL(picture), form: { name, description: "", tags: "" } });
    });
  };
  const add = async (one: Fresh, form: StickerForm) => {
    setAdding(one);
    const done = await attempt(() => createSticker(props.guildId, form, one.picture));
    setAdding(null);
    if (!done) return;
    say(text.added);
    // Another picture may have been chosen meanwhile.
    if (fresh() === one) drop();
  };
  const change = (id: Id, initial: StickerForm, form: StickerForm) => void attempt(() => changeSticker(props.guildId, id, initial, form)).then((done) => done && setChanged(null));

  return (
    <div class={styles.section}>
      <h1>{text.title}</h1>
      <p class="soft">
        {text.intro} {text.used({ count: stickers().length, limit: serverConfig().limits.stickers })}
      </p>
      <Show when={canAdd()}>
        <div>
          <input ref={input} class="unseen" type="file" accept={IMAGE_TYPES} tabindex="-1" aria-label={text.picture} onChange={() => void choose()} />
          <Button icon="plus" kind={fresh() ? "plain" : "primary"} disabled={stickers().length >= serverConfig().limits.stickers} onClick={() => input.click()}>
            {fresh() ? text.another : text.add}
          </Button>
        </div>
        <Show when={fresh()} keyed>
          {(one) => (
            <div class={`${styles.part} ${own.fresh}`}>
              <img class={own.large} src={one.url} alt="" />
              <Fields form={one.form} save={text.add} busy={adding() === one} onSave={(form) => void add(one, form)} onCancel={drop} />
            </div>
          )}
        </Show>
      </Show>
      <Rows found={list} list={rows} nothing={text.none}>
        {(one) => (
          <Show
            when={changed() === one.id}
            fallback={
              <>
                <img class={own.picture} src={stickerUrl(one)} alt="" loading="lazy" />
                <span class="grow">
                  <b class="cut">{one.name}</b>
                  <span class="soft small cut">{[one.description, one.user && text.by({ name: userName(one.user) })].filter(Boolean).join(" · ")}</span>
                </span>
                <Show when={can(one)}>
                  <Button kind="quiet" onClick={() => setChanged(one.id)}>
                    {text.edit}
                    <span class="unseen"> {one.name}</span>
                  </Button>
                  <Button kind="quiet" onClick={() => askToDeleteSticker(props.guildId, one)}>
                    {community.delete}
                    <span class="unseen"> {one.name}</span>
                  </Button>
                </Show>
              </>
            }
          >
            <div class={own.fresh}>
              <img class={own.large} src={stickerUrl(one)} alt="" />
              <Fields
                form={{ name: one.name, description: one.description ?? "", tags: one.tags }}
                save={community.save}
                onSave={(form, initial) => change(one.id, initial, form)}
                onCancel={() => setChanged(null)}
              />
            </div>
          </Show>
        )}
      </Rows>
    </div>
  );
}

/** Fields for the name, description and related words of a sticker. */
function Fields(props: { form: StickerForm; save: string; busy?: boolean; onSave: (form: StickerForm, initial: StickerForm) => void; onCancel: () => void }): JSX.Element {
  const initial = props.form;
  const [form, setForm] = createSignal(initial);
  const set = (name: keyof StickerForm) => (event: { currentTarget: HTMLInputElement }) => setForm({ ...form(), [name]: event.currentTarget.value });
  return (
    <form
      class={own.fields}
      onSubmit={(event) => {
        event.preventDefault();
        props.onSave(form(), initial);
      }}
      ref={cancelOnEscape(() => props.onCancel())}
    >
      <TextField label={text.name} required minlength="2" maxlength="30" ref={(name: HTMLInputElement) => queueMicrotask(() => name.select())} value={form().name} onInput={set("name")} />
      <TextField label={text.description} maxlength="100" hint={text.descriptionHint} value={form().description} onInput={set("description")} />
      <TextField label={text.tags} maxlength="200" hint={text.tagsHint} value={form().tags} onInput={set("tags")} />
      <div class={styles.actions}>
        <Button type="submit" kind="primary" busy={props.busy}>
          {props.save}
        </Button>
        <Button kind="quiet" onClick={() => props.onCancel()}>
          {community.cancel}
        </Button>
      </div>
    </form>
  );
}
