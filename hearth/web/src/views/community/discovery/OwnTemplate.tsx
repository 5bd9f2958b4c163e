// Settings of a community: its template, with the link and the contents.
import { type JSX, Show } from "solid-js";
import { changedFields } from "../../../core/api/edits.ts";
import { createResource } from "../../../ui/loading/resource.ts";
import { deleteTemplate, saveTemplate, syncTemplate, templateOf } from "../../../actions/community/outside.ts";
import { longDate } from "../../../core/time/time.ts";
import type { Id } from "../../../core/api/types.ts";
import { community } from "../../../i18n/community.ts";
import { dialogs } from "../../../i18n/dialogs.ts";
import { outside } from "../../../i18n/discovery.ts";
import { settings } from "../../../i18n/settings.ts";
import { confirm } from "../../../parts/shell/dialogs.ts";
import { draftOf } from "../../../parts/shell/drafts.ts";
import { guilds } from "../../../store/guilds/guilds.ts";
import { publicOrigin } from "../../../store/shell/origins.ts";
import { Button } from "../../../ui/Button.tsx";
import { copy } from "../../../ui/clipboard.ts";
import { TextField } from "../../../ui/Field.tsx";
import { loaded } from "../../../ui/loaded.ts";
import { sending } from "../../../ui/sending.ts";
import { attempt, say } from "../../../ui/toast.tsx";
import page from "../../settings/Settings.module.css";
import { Contents } from "./Contents.tsx";
import { LoadError } from "../../../ui/loading/LoadError.tsx";

const text = outside.template;

export default function OwnTemplate(props: { guildId: Id }): JSX.Element {
  const { guildId } = props;
  const [found, { mutate }] = createResource(() => templateOf(guildId));
  const template = () => loaded(found);
  const name = draftOf(`${guildId}.template.name`, () => template()?.name ?? guilds[guildId]?.name ?? "");
  const description = draftOf(`${guildId}.template.description`, () => template()?.description ?? "");
  const link = () => `${publicOrigin()}/template/${template()?.code}`;
  const { busy, error, send } = sending(async () => {
    const [before, form] = [template(), { name: name(), description: description().trim() || null }];
    mutate(await saveTemplate(guildId, before?.code, before ? changedFields(before, form) : form));
    name.clear();
    description.clear();
    say(community.saved);
  });
  const sync = (code: string) => void attempt(async () => void (mutate(await syncTemplate(guildId, code)), say(community.saved)));
  const remove = (code: string) => confirm({ ...text.ask, run: () => deleteTemplate(guildId, code).then(() => mutate(null)) });
  return (
    <div class={page.section}>
      <h1>{settings.communityTabs.template}</h1>
      <p class="soft">{text.intro}</p>
      <LoadError of={found} />
      <Show when={template() !== undefined}>
        <form
          class={page.fields}
          onSubmit={(event) => {
            event.preventDefault();
            void send();
          }}
        >
          <TextField required label={dialogs.name} maxlength="100" error={error()} value={name()} onInput={(event) => name.set(event.currentTarget.value)} />
          <TextField label={text.description} maxlength="120" value={description()} onInput={(event) => description.set(event.currentTarget.value)} />
          <div>
            <Button type="submit" kind="primary" busy={busy()} disabled={!!template() && !name.changed() && !description.changed()}>
              {template() ? community.save : text.create}
            </Button>
          </div>
        </form>
      </Show>
      <Show when={template()}>
        {(one) => (
          <>
            <section class={page.part}>
              <TextField label={text.link} readonly value={link()} hint={text.used({ count: one().usage_count, date: longDate(Date.parse(one().updated_at)) })} onFocus={(event) => event.currentTarget.select()} />
              <Show when={one().is_dirty}>
                <p role="status">{text.dirty}</p>
              </Show>
              <div class={page.actions}>
                <Button icon="copy" onClick={() => void copy(link())}>
                  {community.invites.copy}
                </Button>
                <Button disabled={!one().is_dirty} onClick={() => sync(one().code)}>
                  {text.sync}
                </Button>
                <Button kind="quiet" icon="trash" onClick={() => remove(one().code)}>
                  {text.ask.action}
                </Button>
              </div>
            </section>
            <Contents template={one()} />
          </>
        )}
      </Show>
    </div>
  );
}
