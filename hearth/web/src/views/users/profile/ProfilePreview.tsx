// Shows a profile with its unsaved changes, as others will see it.
import { type JSX, Show } from "solid-js";
import { avatarUrl } from "../../../core/api/cdn.ts";
import { bannerUrl } from "../../../core/users/banner.ts";
import { hexColor } from "../../../core/users/profile.ts";
import type { Id } from "../../../core/api/types.ts";
import { userProfile } from "../../../i18n/userProfile.ts";
import { Markdown } from "../../../parts/messages/markup/Markdown.tsx";
import { ProfileCard } from "../../../parts/users/ProfileCard.tsx";
import { me, myId } from "../../../store/users/session.ts";
import type { ProfileDraft } from "./profileDraft.ts";
import styles from "./ProfileForm.module.css";

export function ProfilePreview(props: { fields: ProfileDraft["fields"]; guildId?: Id }): JSX.Element {
  const { fields, guildId } = props;
  /** A guild profile inherits its empty fields from the main profile. */
  const inherited = () => (guildId ? me() : undefined);
  return (
    <figure class={styles.preview} aria-label={userProfile.editor.preview}>
      <figcaption>{userProfile.editor.preview}</figcaption>
      <ProfileCard
        id={myId()}
        guildId={guildId}
        name={fields.name().trim() || inherited()?.global_name || me().username}
        subtitles={[me().username, inherited()?.global_name, fields.pronouns?.().trim() || inherited()?.pronouns]}
        avatar={fields.avatar() || avatarUrl(inherited())}
        banner={fields.banner() || bannerUrl(myId(), inherited()?.banner)}
        color={fields.color?.() || hexColor(inherited()?.accent_color)}
      >
        <Show when={fields.bio().trim() || inherited()?.bio}>
          {(bio) => <Markdown isPlain text={bio()} guildId={guildId} />}
        </Show>
      </ProfileCard>
    </figure>
  );
}
