// The profile of a user, beside the clicked name.
import { createEffect, createSignal, type JSX, Show, Suspense } from "solid-js";
import { createBackgroundResource } from "../../ui/loading/resource.ts";
import { lazy } from "../../ui/loading/lazy.ts";
import { loadStatuses } from "../../actions/guilds/members.ts";
import { loadProfile } from "../../actions/users/profiles.ts";
import { bannerUrl } from "../../core/users/banner.ts";
import { hexColor } from "../../core/users/profile.ts";
import { reasonOf, Refusal } from "../../core/api/refusal.ts";
import { createdMs } from "../../core/api/snowflake.ts";
import { full, longDate } from "../../core/time/time.ts";
import type { Id } from "../../core/api/types.ts";
import { common } from "../../i18n/common.ts";
import { profile as text } from "../../i18n/profile.ts";
import { userProfile } from "../../i18n/userProfile.ts";
import { memberOf, nameIn } from "../../store/guilds/guilds.ts";
import { avatarIn } from "../../store/users/avatars.ts";
import { nicknameOf, relationships } from "../../store/users/relationships.ts";
import { myId } from "../../store/users/session.ts";
import { isDeleted, users } from "../../store/users/users.ts";
import { Button, IconButton } from "../../ui/Button.tsx";
import { loaded } from "../../ui/loaded.ts";
import { below, Menu, type Spot } from "../../ui/Menu.tsx";
import { Markdown } from "../messages/markup/Markdown.tsx";
import { hideProfile, type Shown } from "./profile.ts";
import { ProfileNote } from "./ProfileNote.tsx";
import { editProfile, messageUser, sendFriendRequest } from "./contact.ts";
import { timeoutEnd } from "./timeouts.tsx";
import { userMenuItems } from "./menuItems.ts";
import styles from "./Profile.module.css";
import { ProfileActivities } from "./ProfileActivities.tsx";
import { ProfileCard } from "./ProfileCard.tsx";
import { ProfileMutuals } from "./ProfileMutuals.tsx";
import { ProfilePopover } from "./ProfilePopover.tsx";
import { ProfileRoles } from "./ProfileRoles.tsx";
import { ProfileVoice } from "./ProfileVoice.tsx";
import { canMessage, hasAccount, sharesOnlyCall } from "./rights.ts";
import { BotCard } from "../bots/BotCard.tsx";
import { isGuestPage } from "../../core/shell/storage.ts";

const ImportedCard = lazy(() => import("../imports/ImportedCard.tsx"));

export default function Profile(props: { shown: Shown }): JSX.Element {
  const { id, guildId, beside, focusNote } = props.shown;
  const isOwn = id === myId();
  const [reply] = createBackgroundResource(hasAccount(id), () => loadProfile(id, guildId));
  loadStatuses(
    () => guildId,
    () => (hasAccount(id) ? [id] : []),
  );
  const main = () => loaded(reply)?.user_profile;
  const inGuild = () => loaded(reply)?.guild_member_profile;
  const names = () =>
    isDeleted(users[id]) || users[id]?.guest ? [] : [users[id]?.username, users[id]?.global_name, nicknameOf(id)];
  createEffect(() => {
    // The loaded sections push the note down.
    if (focusNote && loaded(reply)) document.activeElement?.scrollIntoView({ block: "nearest" });
  });
  return (
    <ProfilePopover label={text.label({ name: nameIn(guildId, id) })} beside={beside} focusNote={focusNote}>
      <ProfileCard
        id={id}
        guildId={guildId}
        name={nameIn(guildId, id)}
        subtitles={[...names(), main()?.pronouns]}
        avatar={avatarIn(guildId, users[id])}
        banner={bannerUrl(id, inGuild()?.banner, guildId) ?? bannerUrl(id, main()?.banner)}
        color={hexColor(main()?.accent_color)}
      >
        <Actions id={id} guildId={guildId} />
        {/* A stranger's profile is refused, which is no error to report. */}
        <Show when={reply.error instanceof Refusal && reply.error.passing}>
          <p class="soft small">{reasonOf(reply.error)}</p>
        </Show>
        <Show when={timeoutEnd(guildId, id)}>
          {(end) => <p class={styles.warning}>{text.timedOut({ date: full(end()) })}</p>}
        </Show>
        <Show when={inGuild()?.bio || main()?.bio}>{(bio) => <Markdown isPlain text={bio()} guildId={guildId} />}</Show>
        <ProfileVoice id={id} guildId={guildId} />
        <ProfileActivities id={id} />
        <Show when={!isOwn && loaded(reply)}>{(profile) => <ProfileMutuals profile={profile()} />}</Show>
        <Show when={!sharesOnlyCall(id) && memberOf(guildId, id) && guildId} keyed>
          {(guild) => (
            <>
              <ProfileRoles id={id} guildId={guild} />
              <Suspense>{users[id]?.bot && <BotCard id={id} guildId={guild} />}</Suspense>
            </>
          )}
        </Show>
        <Suspense>{users[id]?.imported && !isGuestPage && <ImportedCard id={id} guildId={guildId} />}</Suspense>
        <Show when={!users[id]?.imported && !sharesOnlyCall(id)}>
          <Dates id={id} guildId={guildId} />
          {!isOwn && <ProfileNote id={id} />}
        </Show>
      </ProfileCard>
    </ProfilePopover>
  );
}

function Actions(props: { id: Id; guildId?: Id }): JSX.Element {
  const { id, guildId } = props;
  const [menu, setMenu] = createSignal<Spot | null>(null);
  const items = (at: Spot) => userMenuItems({ id, guildId, at });
  return (
    <>
      <div class={styles.actions}>
        <Show when={canMessage(id)}>
          <Button kind="primary" icon="chat" onClick={() => messageUser(id)}>
            {text.message}
          </Button>
          <Show when={!relationships[id] && !users[id]?.bot}>
            <Button onClick={() => sendFriendRequest(id)}>{text.add}</Button>
          </Show>
        </Show>
        <Show when={id === myId() && !isGuestPage}>
          <Button icon="pencil" onClick={() => editProfile()}>
            {text.edit}
          </Button>
        </Show>
      </div>
      <div class={styles.corner}>
        <IconButton
          icon="dots"
          label={text.more}
          aria-haspopup="menu"
          aria-expanded={menu() !== null}
          onClick={(event) => setMenu(below(event.currentTarget, true))}
        />
        <IconButton icon="close" label={common.close} onClick={hideProfile} />
      </div>
      <Show when={menu()} keyed>
        {(at) => <Menu label={text.more} at={at} items={items(at)} onClose={() => setMenu(null)} />}
      </Show>
    </>
  );
}

function Dates(props: { id: Id; guildId?: Id }): JSX.Element {
  return (
    <div class={styles.dates}>
      <Show when={memberOf(props.guildId, props.id)?.joined_at}>
        {(joined) => (
          <section>
            <h3>{userProfile.card.joined}</h3>
            {longDate(Date.parse(joined()))}
          </section>
        )}
      </Show>
      <section>
        <h3>{userProfile.card.created}</h3>
        {longDate(createdMs(props.id))}
      </section>
    </div>
  );
}
