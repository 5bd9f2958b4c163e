// Settings for who can send direct messages and friend requests. The server enforces them.
import { For, type JSX, Show } from "solid-js";
import type { Change } from "../../actions/shell/rebase.ts";
import { changeSettings } from "../../actions/users/settings.ts";
import type { Id } from "../../core/api/types.ts";
import { safety as text } from "../../i18n/safety.ts";
import { settings as settingsText } from "../../i18n/settings.ts";
import { guildList } from "../../store/guilds/guilds.ts";
import { type FriendSources, settings, type SharedSettings } from "../../store/users/settings.ts";
import { openFriends } from "../../parts/shell/tabbedPages.ts";
import { Button } from "../../ui/Button.tsx";
import { Switch } from "../../ui/Field.tsx";
import { attempt } from "../../ui/toast.tsx";
import styles from "../settings/Settings.module.css";
import { directProvider } from "../../store/messages/gifs/consent.ts";
import { gifConsent } from "../../i18n/gifConsent.ts";
import { gifs } from "../../i18n/gifs.ts";
import { ConsentList } from "../../parts/community/archive/Consent.tsx";
import { DmKey } from "./DmKey.tsx";

const FRIEND_SOURCES = ["all", "mutual_friends", "mutual_guilds"] as const;

const save = (change: Change<SharedSettings>): void => void attempt(() => changeSettings(change));
const guildIds = (): Id[] => guildList().map((guild) => guild.id);
const isRestricted = (guildId: Id): boolean => settings.restricted_guilds.includes(guildId);

/** The saved list may have communities that this page doesn't know, such as one that is unavailable. */
const restrict = (old: SharedSettings, ids: Id[]): Id[] => [...new Set([...old.restricted_guilds, ...ids])];

function allowAllGuilds(allowed: boolean): void {
  save((old) => ({ default_guilds_restricted: !allowed, restricted_guilds: allowed ? [] : restrict(old, guildIds()) }));
}

function allowGuild(guildId: Id, allowed: boolean): void {
  save((old) => ({ restricted_guilds: allowed ? old.restricted_guilds.filter((id) => id !== guildId) : restrict(old, [guildId]) }));
}

/** "Everyone" includes the other sources. It is the default if the server has no value. */
function isSourceAllowed(source: keyof FriendSources, flags: FriendSources | null = settings.friend_source_flags): boolean {
  return Boolean(!flags || flags.all || flags[source]);
}

function allowSource(source: keyof FriendSources, allowed: boolean): void {
  save(({ friend_source_flags: old }) => {
    const flags = {
      all: false,
      mutual_friends: isSourceAllowed("mutual_friends", old),
      mutual_guilds: isSourceAllowed("mutual_guilds", old),
    };
    return { friend_source_flags: { ...flags, [source]: allowed } };
  });
}

export default function Privacy(): JSX.Element {
  return (
    <div class={styles.section}>
      <h1>{settingsText.tabs.privacy}</h1>
      <h2>{text.dms.title}</h2>
      <p class="soft">{text.dms.intro}</p>
      <Switch
        label={text.dms.all}
        hint={text.dms.allHint}
        checked={!settings.default_guilds_restricted}
        onChange={allowAllGuilds}
      />
      <For each={guildList()}>
        {(guild) => (
          <Switch label={guild.name} checked={!isRestricted(guild.id)} onChange={(on) => allowGuild(guild.id, on)} />
        )}
      </For>
      <h2>{text.friends.title}</h2>
      <For each={FRIEND_SOURCES}>
        {(source) => (
          <Switch
            label={text.friends[source]}
            checked={isSourceAllowed(source)}
            onChange={(on) => allowSource(source, on)}
          />
        )}
      </For>
      <h2>{text.blocked.title}</h2>
      <p class="soft">{text.blocked.text}</p>
      <div>
        <Button onClick={() => openFriends("blocked")}>{text.blocked.show}</Button>
      </div>
      <Show when={directProvider()?.name ?? settings.gif_consent}>
        {(provider) => (
          <>
            <h2>{gifs.label}</h2>
            <Switch
              label={gifConsent.allow({ provider: provider() })}
              hint={gifConsent.hint({ provider: provider() })}
              checked={settings.gif_consent === provider()}
              onChange={(on) => save({ gif_consent: on ? provider() : "" })}
            />
          </>
        )}
      </Show>
      <ConsentList />
      <h2>{text.storage.title}</h2>
      <p class="soft">{text.storage.text}</p>
      <DmKey />
    </div>
  );
}
