// The commands that a bot has registered, and the endpoint that can receive its interactions.
import { createSignal, For, type JSX, Show } from "solid-js";
import { createResource } from "../../../ui/loading/resource.ts";
import { changeApplication, listCommands } from "../../../actions/bots/applications.ts";
import { type ListedCommand, usages } from "../../../core/bots/applications.ts";
import { Refusal, reasonOf } from "../../../core/api/refusal.ts";
import { applications } from "../../../i18n/applications.ts";
import { settings } from "../../../i18n/settings.ts";
import { draftOf } from "../../../parts/shell/drafts.ts";
import { guilds } from "../../../store/guilds/guilds.ts";
import { SelectField, TextField } from "../../../ui/Field.tsx";
import { loaded } from "../../../ui/loaded.ts";
import styles from "../../settings/Settings.module.css";
import own from "./Applications.module.css";
import { Copyable, type Page, SavedForm } from "./pieces.tsx";

const text = applications.commands;
const USER_COMMAND = 2;
const MESSAGE_COMMAND = 3;
const MISSING_ACCESS = 50001;

function linesOf(command: ListedCommand): [usage: string, description: string][] {
  if (command.type === USER_COMMAND) return [[command.name, text.ofUser]];
  return command.type === MESSAGE_COMMAND ? [[command.name, text.ofMessage]] : usages(command);
}

export function Commands({ application }: Page): JSX.Element {
  const { id } = application;
  const [guildId, setGuildId] = createSignal("");
  const [found] = createResource(() => ({ of: guildId() }), ({ of }) => listCommands(id, of));
  const places = (): [string, string][] => [["", text.global], ...Object.values(guilds).map((one): [string, string] => [one.id, one.name])];
  const nothing = () => {
    if (!found.error) return found.loading ? "…" : text.none;
    return found.error instanceof Refusal && found.error.code === MISSING_ACCESS ? text.notThere : reasonOf(found.error);
  };
  const endpoint = draftOf(`application.${id}.endpoint`, () => application.interactions_endpoint_url ?? "");
  return (
    <>
      <h1>{settings.applicationTabs.commands}</h1>
      <p class="soft">{text.intro}</p>
      <SelectField label={text.place} options={places()} value={guildId()} onChange={(event) => setGuildId(event.currentTarget.value)} />
      <Show when={loaded(found)?.length} fallback={<p role="status">{nothing()}</p>}>
        <ul class={own.entries}>
          <For each={loaded(found)?.flatMap(linesOf)}>
            {([usage, description]) => (
              <li>
                <code>{usage}</code>
                <span class="soft small">{description}</span>
              </li>
            )}
          </For>
        </ul>
      </Show>
      <section class={styles.part}>
        <h2>{text.http}</h2>
        <p class="soft">{text.httpIntro}</p>
        <Copyable label={text.key} value={application.verify_key} />
        <SavedForm drafts={[endpoint]} save={() => changeApplication(id, { interactions_endpoint_url: endpoint().trim() || null })}>
          {(errors) => <TextField label={text.endpoint} hint={text.endpointHint} type="url" dir="ltr" autocomplete="off" error={errors().interactions_endpoint_url} value={endpoint()} onInput={(event) => endpoint.set(event.currentTarget.value)} />}
        </SavedForm>
      </section>
    </>
  );
}
