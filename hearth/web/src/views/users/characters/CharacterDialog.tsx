// Creates or edits a character.
import { createSignal, For, type JSX, Show } from "solid-js";
import { createStore } from "solid-js/store";
import { createCharacter, updateCharacter } from "../../../actions/messages/characters.ts";
import { avatarUrl } from "../../../core/api/cdn.ts";
import { changedFields } from "../../../core/api/edits.ts";
import type { Tag } from "../../../core/messages/prefixes.ts";
import { characters as text } from "../../../i18n/characters.ts";
import { settings } from "../../../i18n/settings.ts";
import { exampleOf } from "../../../parts/messages/characters/search.ts";
import { ImagePicker } from "../../../parts/messages/media/ImagePicker.tsx";
import { Avatar } from "../../../ui/Avatar.tsx";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { TextField } from "../../../ui/Field.tsx";
import { sending } from "../../../ui/sending.ts";
import styles from "./Characters.module.css";
import type { OwnCharacter } from "../../../core/api/types.ts";

const MAX_TAGS = 10;
const AVATAR_PX = 256;

const isFilled = ({ prefix, suffix }: Tag) => (prefix + suffix).trim() !== "";

export function CharacterDialog(props: { character?: OwnCharacter; onClose: () => void }): JSX.Element {
  const { character, onClose } = props;
  const [name, setName] = createSignal(character?.name ?? "");
  const [avatar, setAvatar] = createSignal<string | null>();
  const [tags, setTags] = createStore<Tag[]>(
    character?.tags.length ? structuredClone(character.tags) : [{ prefix: "", suffix: "" }],
  );
  const picture = () => (avatar() === undefined ? avatarUrl(character) : (avatar() ?? undefined));
  const example = () => tags.find(isFilled);
  const { busy, error, send } = sending(async () => {
    const form = { name: name().trim(), tags: tags.filter(isFilled) };
    if (character) await updateCharacter(character.id, { ...changedFields<typeof form>(character, form), avatar: avatar() });
    else await createCharacter({ ...form, avatar: avatar() ?? undefined });
    onClose();
  });
  const field = (index: number, part: keyof Tag) => (
    <TextField
      label={text[part]}
      plain={index > 0}
      maxlength="100"
      autocomplete="off"
      autocapitalize="none"
      value={tags[index]?.[part]}
      onInput={(event) => setTags(index, part, event.currentTarget.value)}
    />
  );
  return (
    <Dialog
      title={character ? text.edit : text.create}
      cancel
      onClose={onClose}
      onSubmit={() => void send()}
      actions={
        <Button type="submit" kind="primary" busy={busy()} disabled={!name().trim()}>
          {settings.save}
        </Button>
      }
    >
      <ImagePicker label={text.avatar} present={Boolean(picture())} longestPx={AVATAR_PX} onChoose={setAvatar}>
        <Avatar id={character?.id ?? ""} name={name()} src={picture()} size={64} />
      </ImagePicker>
      <TextField
        label={text.name}
        maxlength="80"
        autocomplete="off"
        value={name()}
        onInput={(event) => setName(event.currentTarget.value)}
      />
      <div class={styles.tags}>
        <For each={tags}>{(_, index) => [field(index(), "prefix"), field(index(), "suffix")]}</For>
        <p class="soft small">
          <Show when={example()} fallback={text.noPrefixHint}>
            {(tag) => text.prefixHint({ example: <b dir="auto">{exampleOf(tag())}</b> })}
          </Show>
        </p>
      </div>
      <Show when={tags.length < MAX_TAGS && tags.every(isFilled)}>
        <div>
          <Button kind="quiet" icon="plus" onClick={() => setTags(tags.length, { prefix: "", suffix: "" })}>
            {text.addPrefix}
          </Button>
        </div>
      </Show>
      <Show when={error()}>
        <p class="bad small" role="alert">
          {error()}
        </p>
      </Show>
    </Dialog>
  );
}
