// The versions of a page with their differences. Editors restore one, and its writer or a moderator deletes one.
import { createSignal, type JSX, Show } from "solid-js";
import { edit } from "../../../actions/messages/messages.ts";
import { deleteVersion, listVersions } from "../../../actions/messages/pages.ts";
import type { PageVersionObject } from "../../../core/api/schema.ts";
import type { Id, Message } from "../../../core/api/types.ts";
import { stamp } from "../../../core/time/time.ts";
import { pages } from "../../../i18n/pages.ts";
import { channels, may, publicChannel } from "../../../store/guilds/channels.ts";
import { nameIn } from "../../../store/guilds/guilds.ts";
import { today } from "../../../store/time/clock.ts";
import { myId } from "../../../store/users/session.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { Choice, SelectField } from "../../../ui/Field.tsx";
import { loaded } from "../../../ui/loaded.ts";
import { Loaded } from "../../../ui/loading/Loaded.tsx";
import { createResource } from "../../../ui/loading/resource.ts";
import { attempt, say } from "../../../ui/toast.tsx";
import { confirm } from "../../shell/dialogs.ts";
import { Markdown } from "../markup/Markdown.tsx";
import { actionsOf } from "../messageMenu.ts";
import { Changes } from "./Changes.tsx";
import { meetEditors } from "./PageBar.tsx";
import styles from "./pages.module.css";

const text = pages.versions;

/** The server's `MAX_PAGE_VERSIONS`. */
const MAX_VERSIONS = 50;

export default function PageHistory(props: { message: Message; onClose: () => void }): JSX.Element {
  const { message, onClose } = props;
  const channel = channels[message.channel_id];
  const guildId = channel?.guild_id;
  const currentId = () => message.page?.version_id ?? "0";
  const [found, { refetch }] = createResource(currentId, () => listVersions(message));
  const versions = () => loaded(found) ?? [];
  const [chosenId, setChosenId] = createSignal<Id>();
  const [view, setView] = createSignal<"changes" | "text">("changes");
  const chosen = () => versions().find((version) => version.id === chosenId()) ?? versions()[0];
  const previous = () => versions()[versions().findIndex((version) => version === chosen()) + 1];
  const earlier = () => (chosen()?.id === currentId() ? undefined : chosen());
  meetEditors(guildId, () => versions().map((version) => version.author_id));

  const labelOf = ({ id, author_id, timestamp }: PageVersionObject) => {
    const version = `${nameIn(guildId, author_id)} · ${stamp(Date.parse(timestamp), today())}`;
    return id === currentId() ? text.current({ version }) : version;
  };
  const canDelete = (version: PageVersionObject) =>
    (version.author_id === myId() && (version !== versions().at(-1) || message.author.id === myId())) ||
    may(channel, "MANAGE_MESSAGES");

  async function restore(version: PageVersionObject): Promise<void> {
    // The server knows whether this text was written in public.
    await edit(message, version.content, true);
    say(text.restored);
    onClose();
  }

  function askToDelete(version: PageVersionObject): void {
    const run = () => deleteVersion(message, version.id).then(() => refetch());
    confirm({ title: text.removeTitle, text: text.removeText, action: text.remove, run });
  }

  const actions = (version: PageVersionObject) => [
    canDelete(version) && <Button onClick={() => askToDelete(version)}>{text.remove}</Button>,
    channel && actionsOf(message, channel).edit && (
      <Button kind="primary" onClick={() => void attempt(() => restore(version))}>
        {text.restore}
      </Button>
    ),
  ];
  return (
    <Dialog wide keepsDraft title={text.title} intro={text.intro({ count: MAX_VERSIONS })} onClose={onClose}>
      <Loaded of={found}>
        {() => (
          <Show when={chosen()} fallback={<p class="soft">{text.none}</p>}>
            {(version) => (
              <>
                <SelectField
                  label={text.version}
                  options={versions().map((one) => [one.id, labelOf(one)])}
                  value={version().id}
                  onChange={(event) => setChosenId(event.currentTarget.value)}
                />
                <Show when={previous()}>
                  <Choice
                    plain
                    label={text.view}
                    value={view()}
                    options={[
                      ["changes", text.changes],
                      ["text", text.text],
                    ]}
                    onChange={setView}
                  />
                </Show>
                <Show
                  when={view() === "changes" && previous()}
                  fallback={
                    <div class={styles.sheet} role="group" aria-label={text.text} tabindex="0">
                      <Markdown text={version().content} guildId={guildId} />
                    </div>
                  }
                >
                  {(before) => <Changes before={before().content} after={version().content} guildId={guildId} />}
                </Show>
                <Show when={earlier()}>{(one) => <div class={styles.actions}>{actions(one())}</div>}</Show>
              </>
            )}
          </Show>
        )}
      </Loaded>
      <Show when={publicChannel(channel)}>
        <p class="soft small">{pages.onWeb}</p>
      </Show>
    </Dialog>
  );
}
