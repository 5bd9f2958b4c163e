// The pages with the name and picture of an application, and with the settings of its bot.
import { For, type JSX, Show } from "solid-js";
import { changeApplication, changeBot, changeIcon, deleteApplication, switchApplication } from "../../../actions/bots/applications.ts";
import { type Application, applicationIconUrl, INTENTS } from "../../../core/bots/applications.ts";
import { avatarUrl } from "../../../core/api/cdn.ts";
import { applications } from "../../../i18n/applications.ts";
import { dialogs } from "../../../i18n/dialogs.ts";
import { settings } from "../../../i18n/settings.ts";
import { draftOf } from "../../../parts/shell/drafts.ts";
import { EditorField } from "../../../parts/messages/editor/EditorField.tsx";
import { ProofDialog } from "../../../parts/users/Proof.tsx";
import { userName } from "../../../store/users/users.ts";
import { Avatar } from "../../../ui/Avatar.tsx";
import { Button } from "../../../ui/Button.tsx";
import { Switch, TextField } from "../../../ui/Field.tsx";
import { ImagePicker } from "../../../parts/messages/media/ImagePicker.tsx";
import { navigate } from "../../../ui/router.ts";
import { say } from "../../../ui/toast.tsx";
import styles from "../../settings/Settings.module.css";
import { BASE, Copyable, type Page, SavedForm, saveNow, Token } from "./pieces.tsx";

export function General({ application }: Page): JSX.Element {
  const text = applications.general;
  const { id } = application;
  const name = draftOf(`application.${id}.name`, () => application.name);
  const description = draftOf(`application.${id}.description`, () => application.description);
  return (
    <>
      <h1>{settings.applicationTabs.general}</h1>
      <ImagePicker label={settings.account.picture} present={application.icon !== null} onChoose={(icon) => changeIcon(application, icon).then(() => say(settings.saved))}>
        <Avatar id={id} name={application.name} src={applicationIconUrl(application)} size={80} square />
      </ImagePicker>
      <SavedForm drafts={[name, description]} save={() => changeApplication(id, { ...(name.changed() && { name: name() }), ...(description.changed() && { description: description() }) })}>
        {(errors) => (
          <>
            <TextField label={text.name} required maxlength="32" error={errors().name} value={name()} onInput={(event) => name.set(event.currentTarget.value)} />
            <EditorField
              label={text.description}
              hint={text.descriptionHint}
              maxLength={400}
              error={errors().description}
              value={description()}
              onChange={description.set}
            />
          </>
        )}
      </SavedForm>
      <Copyable label={text.id} value={id} />
      <Deletion application={application} />
    </>
  );
}

function Deletion({ application }: Page): JSX.Element {
  const text = applications.deletion;
  // As a draft, the dialog is open again after a proof at a provider.
  const open = draftOf(`application.${application.id}.deletion`, () => "");
  const typed = draftOf(`application.${application.id}.deletion.name`, () => "");
  const close = () => {
    open.clear();
    typed.clear();
  };
  const run = async (password: string) => {
    await deleteApplication(application.id, password);
    navigate(BASE, { replace: true });
    say(text.done);
  };
  return (
    <section class={styles.part}>
      <h2>{text.title}</h2>
      <p class="soft">{text.intro}</p>
      <div>
        <Button kind="bad" onClick={() => open.set("open")}>
          {text.title}
        </Button>
      </div>
      <Show when={open()}>
        <ProofDialog bad title={text.question({ name: application.name })} intro={text.warning} action={text.action} waiting={typed().trim() !== application.name.trim()} run={run} onClose={close}>
          <TextField label={dialogs.confirm.type({ name: application.name })} autocomplete="off" autocapitalize="none" value={typed()} onInput={(event) => typed.set(event.currentTarget.value)} />
        </ProofDialog>
      </Show>
    </section>
  );
}

export function Bot({ application }: Page): JSX.Element {
  const text = applications.bot;
  const { id } = application;
  const username = draftOf(`application.${id}.username`, () => userName(application.bot));
  const turn = (change: Partial<Application>) => saveNow(() => switchApplication(id, change));
  return (
    <>
      <h1>{settings.applicationTabs.bot}</h1>
      <ImagePicker label={settings.account.picture} present={application.bot.avatar !== null} onChoose={(avatar) => changeBot(id, { avatar }).then(() => say(settings.saved))}>
        <Avatar id={id} name={userName(application.bot)} src={avatarUrl(application.bot)} size={80} />
      </ImagePicker>
      <SavedForm drafts={[username]} save={() => changeBot(id, { username: username().trim() })}>
        {(errors) => <TextField label={settings.account.username} hint={text.usernameHint} required maxlength="32" autocapitalize="none" autocomplete="off" error={errors().username} value={username()} onInput={(event) => username.set(event.currentTarget.value)} />}
      </SavedForm>
      <section class={styles.part}>
        <h2>{applications.token.title}</h2>
        <p class="soft">{applications.token.intro}</p>
        <Token application={application} />
      </section>
      <section class={styles.part}>
        <h2>{applications.intents.title}</h2>
        <p class="soft">{applications.intents.intro}</p>
        <div>
          <For each={Object.entries(INTENTS) as [keyof typeof INTENTS, number][]}>
            {([name, flags]) => (
              <Switch label={applications.intents[name].label} hint={applications.intents[name].hint} checked={(application.flags & flags) !== 0} onChange={(on) => turn({ flags: on ? application.flags | flags : application.flags & ~flags })} />
            )}
          </For>
        </div>
      </section>
      <section class={styles.part}>
        <h2>{text.adding}</h2>
        <div>
          <Switch label={text.public} hint={text.publicHint} checked={application.bot_public} onChange={(on) => turn({ bot_public: on })} />
          <Switch label={text.grant} hint={text.grantHint} checked={application.bot_require_code_grant} onChange={(on) => turn({ bot_require_code_grant: on })} />
        </div>
      </section>
    </>
  );
}
