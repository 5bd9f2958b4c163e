// The sounds of a community's soundboard: the list, and the form for a new or changed one.
import { createSignal, type JSX, Show } from "solid-js";
import { changedFields } from "../../core/api/edits.ts";
import { createResource } from "../../ui/loading/resource.ts";
import { changeSound, createSound, deleteSound, listSounds } from "../../actions/voice/soundboard.ts";
import { addFieldWords } from "../../core/api/refusals.ts";
import type { Emoji, Id, Sound } from "../../core/api/types.ts";
import { community } from "../../i18n/community.ts";
import { soundboard } from "../../i18n/soundboard.ts";
import { confirm } from "../../parts/shell/dialogs.ts";
import { EmojiButton } from "../../parts/messages/polls/EmojiButton.tsx";
import lines from "../../parts/messages/polls/polls.module.css";
import { emojiOf, SoundEmoji } from "../../parts/voice/soundboard/SoundEmoji.tsx";
import { previewSound } from "../../parts/voice/soundboard/preview.ts";
import { mayIn } from "../../store/guilds/channels.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { myId } from "../../store/users/session.ts";
import { soundUrl } from "../../store/voice/soundboard.ts";
import { userName } from "../../store/users/users.ts";
import { Button, IconButton } from "../../ui/Button.tsx";
import { Dialog } from "../../ui/Dialog.tsx";
import { Slider, TextField } from "../../ui/Field.tsx";
import { Rows, steady } from "../../ui/Rows.tsx";
import { sending } from "../../ui/sending.ts";
import { say } from "../../ui/toast.tsx";
import styles from "../settings/Settings.module.css";
import { serverConfig } from "../../store/shell/serverConfig.ts";

const text = soundboard.page;

const MOST_BYTES = 512 * 1024;

addFieldWords({ SOUND_TOO_LONG: text.tooLong, SOUND_INVALID: text.invalid, EMOJI_INVALID: text.foreignEmoji });

export default function Sounds(props: { guildId: Id }): JSX.Element {
  const sounds = () => guilds[props.guildId]?.sounds ?? [];
  const [list] = createResource(() => [props.guildId, sounds()] as const, ([id]) => listSounds(id));
  const rows = steady(list);
  const [edited, setEdited] = createSignal<Sound | File>();
  const canAdd = () => mayIn(props.guildId, "CREATE_GUILD_EXPRESSIONS");
  const can = (one: Sound) => mayIn(props.guildId, "MANAGE_GUILD_EXPRESSIONS") || (canAdd() && one.user?.id === myId());
  let input!: HTMLInputElement;
  const choose = () => {
    const file = input.files?.[0];
    input.value = "";
    if (file && file.size > MOST_BYTES) say(text.tooLarge, true);
    else setEdited(file);
  };
  const remove = ({ sound_id: id, name }: Sound) => confirm({ ...text.remove, title: text.remove.title({ name }), run: () => deleteSound(props.guildId, id) });
  return (
    <div class={styles.section}>
      <h1>{soundboard.title}</h1>
      <p class="soft">
        {text.intro} {text.used({ count: sounds().length, limit: serverConfig().limits.sounds })}
      </p>
      <Show when={canAdd()}>
        <div>
          <input ref={input} class="unseen" type="file" accept=".mp3,.ogg,.oga,.opus,.wav" tabindex="-1" aria-label={text.file} onChange={choose} />
          <Button icon="plus" kind="primary" disabled={sounds().length >= serverConfig().limits.sounds} onClick={() => input.click()}>
            {text.add}
          </Button>
        </div>
      </Show>
      <Rows found={list} list={rows} nothing={text.none}>
        {(one) => (
          <>
            <SoundEmoji sound={one} />
            <span class="grow">
              <b class="cut">{one.name}</b>
              <span class="soft small cut">{one.user && text.by({ name: userName(one.user) })}</span>
            </span>
            <IconButton icon="play" size={18} label={soundboard.preview({ name: one.name })} onClick={() => previewSound(soundUrl(one.sound_id), one.volume)} />
            <Show when={can(one)}>
              <IconButton icon="pencil" size={18} label={text.editOne({ name: one.name })} onClick={() => setEdited({ ...one })} />
              <IconButton icon="trash" size={18} label={text.deleteOne({ name: one.name })} onClick={() => remove(one)} />
            </Show>
          </>
        )}
      </Rows>
      <Show when={edited()} keyed>
        {(what) => <SoundForm guildId={props.guildId} what={what} onClose={() => setEdited()} />}
      </Show>
    </div>
  );
}

/** The name, emoji and volume of a sound, or of a file that becomes one. */
function SoundForm(props: { guildId: Id; what: Sound | File; onClose: () => void }): JSX.Element {
  const { what, guildId } = props;
  const isNew = what instanceof File;
  const [name, setName] = createSignal(isNew ? what.name.replace(/\.\w+$/, "").replace(/[_\s-]+/g, " ").trim().slice(0, 32) : what.name);
  const [emoji, setEmoji] = createSignal<Emoji | null>(isNew ? null : emojiOf(what));
  const [percent, setPercent] = createSignal(isNew ? 100 : Math.round(what.volume * 100));
  const fields = () => {
    const chosen = emoji();
    return { name: name().trim(), volume: percent() / 100, emoji_id: chosen?.id ?? null, emoji_name: chosen?.id ? null : (chosen?.name ?? null) };
  };
  const initial = fields();
  const form = sending(async () => {
    await (isNew ? createSound(guildId, fields(), what) : changeSound(guildId, what.sound_id, changedFields(initial, fields())));
    props.onClose();
  });
  return (
    <Dialog
      title={isNew ? text.add : text.edit}
      onClose={props.onClose}
      onSubmit={() => void form.send()}
      actions={
        <>
          <Button icon="play" onClick={() => previewSound(isNew ? what : soundUrl(what.sound_id), percent() / 100)}>
            {text.preview}
          </Button>
          <span class="grow" />
          <Button type="submit" kind="primary" busy={form.busy()}>
            {isNew ? text.add : community.save}
          </Button>
        </>
      }
    >
      <div class={lines.line}>
        <TextField label={text.name} required minlength="2" maxlength="32" autocomplete="off" value={name()} onInput={(event) => setName(event.currentTarget.value)} />
        <EmojiButton name={name()} guildId={guildId} emoji={emoji()} onChange={setEmoji} />
      </div>
      <Slider
        label={
          <>
            <span>{text.volume}</span>
            <span class="soft">{soundboard.percent({ percent: percent() })}</span>
          </>
        }
        min="0"
        max="100"
        value={percent()}
        onInput={(event) => setPercent(Number(event.currentTarget.value))}
      />
      <Show when={form.error()}>
        <p class="bad" role="alert">
          {form.error()}
        </p>
      </Show>
    </Dialog>
  );
}
