// The developer pages: the list of the person's applications, and the pages of one of them.
import { createSignal, For, type JSX, Match, Show, Switch } from "solid-js";
import { createResource } from "../../../ui/loading/resource.ts";
import { createApplication, loadAllowance, loadApplications } from "../../../actions/bots/applications.ts";
import { applicationIconUrl } from "../../../core/bots/applications.ts";
import { addFieldWords } from "../../../core/api/refusals.ts";
import type { Id } from "../../../core/api/types.ts";
import { applications as text } from "../../../i18n/applications.ts";
import { common } from "../../../i18n/common.ts";
import { applicationOf, applications } from "../../../store/bots/applications.ts";
import { Avatar } from "../../../ui/Avatar.tsx";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { TextField } from "../../../ui/Field.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { loaded } from "../../../ui/loaded.ts";
import { follow, navigate } from "../../../ui/router.ts";
import { sending } from "../../../ui/sending.ts";
import styles from "../../settings/Settings.module.css";
import own from "./Applications.module.css";
import { Commands } from "./Commands.tsx";
import { ApplicationEmojis } from "./Emojis.tsx";
import { Bot, General } from "./General.tsx";
import { Install } from "./Install.tsx";
import { OAuth } from "./OAuth.tsx";
import { BASE } from "./pieces.tsx";
import { RequestLog } from "./RequestLog.tsx";
import { Start } from "./Start.tsx";

addFieldWords(text.fields);

/** Show the page `tab` of the application `id`, or the list if the person has no such application. */
export default function Applications(props: { id?: Id; tab: string }): JSX.Element {
  const loading = sending(loadApplications);
  void loading.send();
  return (
    <div class={`${styles.section} ${own.pages}`}>
      <Switch>
        <Match when={applicationOf(props.id)} keyed>
          {(application) => (
            <Switch fallback={<Start application={application} />}>
              <Match when={props.tab === "general"}>
                <General application={application} />
              </Match>
              <Match when={props.tab === "bot"}>
                <Bot application={application} />
              </Match>
              <Match when={props.tab === "add"}>
                <Install application={application} />
              </Match>
              <Match when={props.tab === "oauth2"}>
                <OAuth application={application} />
              </Match>
              <Match when={props.tab === "commands"}>
                <Commands application={application} />
              </Match>
              <Match when={props.tab === "emoji"}>
                <ApplicationEmojis id={application.id} />
              </Match>
              <Match when={props.tab === "log"}>
                <RequestLog id={application.id} />
              </Match>
            </Switch>
          )}
        </Match>
        <Match when={applications()}>
          <List />
        </Match>
        <Match when={loading.error()}>
          <h1>{text.title}</h1>
          <p class="bad" role="alert">
            {loading.error()}
          </p>
          <div>
            <Button onClick={() => void loading.send()}>{common.tryAgain}</Button>
          </div>
        </Match>
      </Switch>
    </div>
  );
}

function List(): JSX.Element {
  const [allowance] = createResource(loadAllowance);
  const [creating, setCreating] = createSignal(false);
  const obstacle = () => {
    const now = loaded(allowance);
    if (!now) return "";
    if (!now.allowed) return text.list.closed;
    return (applications()?.length ?? 0) >= now.most ? text.list.full({ count: now.most }) : "";
  };
  return (
    <>
      <h1>{text.title}</h1>
      <p class="soft">{text.list.intro}</p>
      <Show when={applications()?.length}>
        <ul class={own.list}>
          <For each={applications()}>
            {(one) => (
              <li>
                <a href={`${BASE}/${one.id}`} onClick={follow}>
                  <Avatar id={one.id} name={one.name} src={applicationIconUrl(one)} size={44} square />
                  <span class="grow">
                    <b class="cut">{one.name}</b>
                    <span class="soft small">{one.approximate_guild_count ? text.list.communities({ count: one.approximate_guild_count }) : text.list.nowhere}</span>
                  </span>
                  <Icon name="chevron" />
                </a>
              </li>
            )}
          </For>
        </ul>
      </Show>
      <Show when={!obstacle()} fallback={<p>{obstacle()}</p>}>
        <div>
          <Button kind="primary" icon="plus" onClick={() => setCreating(true)}>
            {text.list.create}
          </Button>
        </div>
      </Show>
      <Show when={creating()}>
        <Creation onClose={() => setCreating(false)} />
      </Show>
    </>
  );
}

function Creation(props: { onClose: () => void }): JSX.Element {
  const [name, setName] = createSignal("");
  const { busy, error, send } = sending(async () => navigate(`${BASE}/${await createApplication(name().trim())}/start`));
  return (
    <Dialog
      title={text.list.create}
      cancel
      onClose={props.onClose}
      onSubmit={() => void send()}
      actions={
        <Button type="submit" kind="primary" busy={busy()} disabled={name().trim().length < 2}>
          {text.list.action}
        </Button>
      }
    >
      <TextField label={text.general.name} hint={text.list.nameHint} error={error()} maxlength="32" autocomplete="off" value={name()} onInput={(event) => setName(event.currentTarget.value)} />
    </Dialog>
  );
}
