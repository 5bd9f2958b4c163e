// The fields of a profile, beside a live preview.
import { createSignal, type JSX, Show } from "solid-js";
import { reasonOf, Refusal } from "../../../core/api/refusal.ts";
import type { Id } from "../../../core/api/types.ts";
import { settings } from "../../../i18n/settings.ts";
import { userProfile } from "../../../i18n/userProfile.ts";
import type { Draft } from "../../../parts/shell/drafts.ts";
import { EditorField } from "../../../parts/messages/editor/EditorField.tsx";
import { ImagePicker } from "../../../parts/messages/media/ImagePicker.tsx";
import { mayIn } from "../../../store/guilds/channels.ts";
import { me } from "../../../store/users/session.ts";
import { userName } from "../../../store/users/users.ts";
import { Avatar } from "../../../ui/Avatar.tsx";
import { Button } from "../../../ui/Button.tsx";
import { TextField } from "../../../ui/Field.tsx";
import { say } from "../../../ui/toast.tsx";
import type { ProfileDraft } from "./profileDraft.ts";
import styles from "./ProfileForm.module.css";
import { ProfilePreview } from "./ProfilePreview.tsx";

const text = userProfile.editor;
const labels = settings.account;

const BANNER_ASPECT = 3;
const BANNER_WIDTH_PX = 1024;
/** A color input cannot be empty. */
const PLACEHOLDER_COLOR = "#808080";

export function ProfileForm(props: { draft: ProfileDraft; guildId?: Id }): JSX.Element {
  const { draft, guildId } = props;
  const { name, pronouns, bio, avatar, banner, color } = draft.fields;
  const fields = Object.values(draft.fields);
  const [errors, setErrors] = createSignal<Record<string, string>>({});
  const [saving, setSaving] = createSignal(false);
  const changed = () => fields.some((field) => field.changed());
  const nameLocked = () => guildId !== undefined && !mayIn(guildId, "CHANGE_NICKNAME");
  const reset = () => {
    setErrors({});
    for (const field of fields) field.clear();
  };
  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    // The crop dialog has a form of its own.
    if (event.target !== event.currentTarget) return;
    const sent = new Map(fields.map((field) => [field, field()]));
    setErrors({});
    setSaving(true);
    try {
      await draft.save();
      // Edits made during the upload stay.
      for (const [field, value] of sent) if (field() === value) field.clear();
      say(settings.saved);
    } catch (error) {
      if (error instanceof Refusal && Object.keys(error.fields).length) setErrors(error.fields);
      else say(reasonOf(error), true);
    } finally {
      setSaving(false);
    }
  };
  return (
    <div class={styles.columns}>
      <form class={styles.form} onSubmit={submit}>
        <TextField
          label={guildId ? text.nickname : labels.name}
          hint={nameLocked() ? text.nicknameLocked : undefined}
          placeholder={guildId ? userName(me()) : me().username}
          disabled={nameLocked()}
          maxlength="32"
          error={errors().global_name ?? errors().nick}
          value={name()}
          onInput={(event) => name.set(event.currentTarget.value)}
        />
        {pronouns && (
          <TextField
            label={labels.pronouns}
            maxlength="40"
            error={errors().pronouns}
            value={pronouns()}
            onInput={(event) => pronouns.set(event.currentTarget.value)}
          />
        )}
        <ImagePicker label={text.avatar} present={avatar() !== ""} onChoose={(url) => avatar.set(url ?? "")}>
          <Avatar id={me().id} name={name() || userName(me())} src={avatar()} size={48} />
        </ImagePicker>
        <ImagePicker
          label={text.banner}
          present={banner() !== ""}
          aspect={BANNER_ASPECT}
          longestPx={BANNER_WIDTH_PX}
          onChoose={(url) => banner.set(url ?? "")}
        >
          {banner() ? <img class={styles.thumbnail} src={banner()} alt="" /> : <span class={styles.thumbnail} />}
        </ImagePicker>
        <Show when={errors().avatar ?? errors().banner}>
          {(error) => (
            <p class="bad small" role="alert">
              {error()}
            </p>
          )}
        </Show>
        {color && <ColorField color={color} />}
        <EditorField
          label={labels.about}
          rows={4}
          maxLength={190}
          error={errors().bio}
          value={bio()}
          onChange={(value) => bio.set(value)}
        />
        <div class={styles.row}>
          <Button type="submit" kind="primary" busy={saving()} disabled={!changed()}>
            {settings.save}
          </Button>
          <Button kind="quiet" disabled={!changed()} onClick={reset}>
            {text.reset}
          </Button>
        </div>
      </form>
      <ProfilePreview fields={draft.fields} guildId={guildId} />
    </div>
  );
}

function ColorField(props: { color: Draft }): JSX.Element {
  return (
    <div class={styles.row}>
      <TextField
        type="color"
        label={text.color}
        value={props.color() || PLACEHOLDER_COLOR}
        onInput={(event) => props.color.set(event.currentTarget.value)}
      />
      <Show when={props.color()}>
        <Button kind="quiet" onClick={() => props.color.set("")}>
          {text.defaultColor}
        </Button>
      </Show>
    </div>
  );
}
