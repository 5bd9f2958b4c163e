// The settings page for the main profile and for the profile in each community. The URL's fragment names the guild.
import { type JSX, Match, Show, Switch } from "solid-js";
import { createResource } from "../../../ui/loading/resource.ts";
import { loadProfile } from "../../../actions/users/profiles.ts";
import type { Id } from "../../../core/api/types.ts";
import { settings } from "../../../i18n/settings.ts";
import { userProfile } from "../../../i18n/userProfile.ts";
import { guildList, guilds } from "../../../store/guilds/guilds.ts";
import { myId } from "../../../store/users/session.ts";
import { SelectField } from "../../../ui/Field.tsx";
import { loaded } from "../../../ui/loaded.ts";
import { hash, navigate, path } from "../../../ui/router.ts";
import { shell } from "../../../i18n/shell.ts";
import { openDialog } from "../../../parts/shell/dialogs.ts";
import { customStatusItem } from "../../../parts/users/SelfBar.tsx";
import { Button } from "../../../ui/Button.tsx";
import page from "../../settings/Settings.module.css";
import { guildProfileDraft, mainProfileDraft } from "./profileDraft.ts";
import { ProfileForm } from "./ProfileForm.tsx";
import { LoadError } from "../../../ui/loading/LoadError.tsx";

const text = userProfile.editor;

export default function ProfileEditor(): JSX.Element {
  const guildId = () => guilds[hash()]?.id;
  const choose = (id: string) => navigate(id ? `${path()}#${id}` : path(), { replace: true });
  return (
    <div class={page.section}>
      <h1>{settings.tabs.profile}</h1>
      <Show when={guildList().length}>
        <SelectField
          label={text.scope}
          hint={guildId() && text.guildHint}
          value={guildId() ?? ""}
          options={[["", text.main], ...guildList().map((guild): [string, string] => [guild.id, guild.name])]}
          onChange={(event) => choose(event.currentTarget.value)}
        />
      </Show>
      <Show when={guildId()} keyed fallback={<ProfileForm draft={mainProfileDraft()} />}>
        {(id) => <GuildProfileForm guildId={id} />}
      </Show>
      <section class={page.part}>
        <h2>{shell.status.own}</h2>
        <div>
          <Button icon="smile" onClick={() => openDialog({ kind: "status" })}>
            {customStatusItem().text}
          </Button>
        </div>
      </section>
    </div>
  );
}

function GuildProfileForm(props: { guildId: Id }): JSX.Element {
  const { guildId } = props;
  const [draft] = createResource(async () => {
    const profile = await loadProfile(myId(), guildId);
    return guildProfileDraft(guildId, profile.guild_member_profile?.bio ?? "");
  });
  return (
    <Switch>
      <Match when={loaded(draft)}>{(ready) => <ProfileForm guildId={guildId} draft={ready()} />}</Match>
      <Match when={draft.error}>
        <LoadError of={draft} />
      </Match>
    </Switch>
  );
}
