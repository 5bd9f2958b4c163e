// Settings of a community: the widget for other websites, with a preview and the HTML to copy.
import { createSignal, type JSX, Show } from "solid-js";
import { createResource } from "../../../ui/loading/resource.ts";
import { changeWidget, widgetInvite, widgetOf, type WidgetSettings } from "../../../actions/community/outside.ts";
import type { Id } from "../../../core/api/types.ts";
import { common } from "../../../i18n/common.ts";
import { outside } from "../../../i18n/discovery.ts";
import { settings } from "../../../i18n/settings.ts";
import { channelTree, may } from "../../../store/guilds/channels.ts";
import { guilds } from "../../../store/guilds/guilds.ts";
import { publicOrigin } from "../../../store/shell/origins.ts";
import { Button } from "../../../ui/Button.tsx";
import { copy } from "../../../ui/clipboard.ts";
import { SelectField, Switch, TextArea, TextField } from "../../../ui/Field.tsx";
import { loaded } from "../../../ui/loaded.ts";
import { attempt } from "../../../ui/toast.tsx";
import { LoadError } from "../../../ui/loading/LoadError.tsx";
import page from "../../settings/Settings.module.css";
import styles from "./outside.module.css";

const text = outside.widget;

const escaped = (words: string) => words.replace(/[&<>"]/g, (sign) => `&#${sign.charCodeAt(0)};`);

export default function Widget(props: { guildId: Id }): JSX.Element {
  const { guildId } = props;
  const [found, { mutate }] = createResource(() => widgetOf(guildId));
  const [invite] = createResource(() => (loaded(found)?.enabled ? loaded(found) : undefined), () => widgetInvite(guildId));
  const [style, setStyle] = createSignal("banner2");
  const change = async (what: Partial<WidgetSettings>) => {
    // After a refusal, a copy of the old settings puts the controls back.
    if (!(await attempt(async () => mutate(await changeWidget(guildId, what))))) mutate((old) => old && { ...old });
  };
  const doors = () => channelTree(guildId).flatMap((branch) => branch.channels).filter((one) => may(one, "CREATE_INSTANT_INVITE") || one.id === loaded(found)?.channel_id);
  const path = `/api/guilds/${guildId}/widget`;
  const picture = () => `${path}.png?style=${style()}`;
  const name = () => guilds[guildId]?.name ?? "";
  const html = () => {
    const image = `<img src="${publicOrigin()}${picture()}" alt="${escaped(name())}">`;
    return loaded(invite) ? `<a href="${loaded(invite)}">${image}</a>` : image;
  };
  return (
    <div class={page.section}>
      <h1>{settings.communityTabs.widget}</h1>
      <LoadError of={found} />
      <Show when={loaded(found)}>
        {(now) => (
          <>
            <Switch label={text.label} hint={text.hint} checked={now().enabled} onChange={(enabled) => void change({ enabled })} />
            <Show when={now().enabled}>
              <SelectField
                label={text.channel}
                hint={text.channelHint}
                value={now().channel_id ?? ""}
                options={[["", text.noInvite], ...doors().map((one): [string, string] => [one.id, `#${one.name}`])]}
                onChange={(event) => void change({ channel_id: event.currentTarget.value || null })}
              />
              <Show when={now().channel_id && invite.state === "ready" && !invite()}>
                <div class={page.actions}>
                  <Button onClick={() => void change({})}>{text.renew}</Button>
                </div>
              </Show>
              <section class={page.part}>
                <h2>{outside.preview}</h2>
                <SelectField label={text.style} value={style()} options={Object.entries(text.styles)} onChange={(event) => setStyle(event.currentTarget.value)} />
                <img class={styles.widget} src={picture()} alt={name()} />
                <TextArea label={text.html} readonly value={html()} onFocus={(event) => event.currentTarget.select()} />
                <div class={page.actions}>
                  <Button icon="copy" onClick={() => void copy(html())}>
                    {common.copy}
                  </Button>
                </div>
              </section>
              <TextField label={text.json} hint={text.jsonHint} readonly value={`${publicOrigin()}${path}.json`} onFocus={(event) => event.currentTarget.select()} />
            </Show>
          </>
        )}
      </Show>
    </div>
  );
}
