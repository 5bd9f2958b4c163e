// The panel with the images, files and links of a conversation, the newest first.
import { type JSX, Match, onCleanup, Show, Switch } from "solid-js";
import { findMedia, type MediaPlace } from "../../../actions/messages/media/gallery.ts";
import type { Channel } from "../../../core/api/types.ts";
import { isForum } from "../../../core/threads/threads.ts";
import { ageGate } from "../../../i18n/ageGate.ts";
import { gallery as text } from "../../../i18n/gallery.ts";
import { hasMessageAccess, may } from "../../../store/guilds/channels.ts";
import { isAgeGated } from "../../../store/moderation/ageGate.ts";
import { Choice } from "../../../ui/Field.tsx";
import { createEntrySignal } from "../../../ui/history/entries.ts";
import { Nothing, Panel } from "../../shell/Panel.tsx";
import styles from "./Gallery.module.css";
import { Grid } from "./Grid.tsx";
import { FileRows, LinkRows } from "./Rows.tsx";

type Tab = "images" | "files" | "links";
type Scope = "here" | "guild";

/** The choices of the last visit. A jump to another channel reopens the panel. */
const last: { tab: Tab; scope: Scope } = { tab: "images", scope: "here" };

export default function Gallery(props: { channel: Channel }): JSX.Element {
  const { id: channelId, guild_id: guildId } = props.channel;
  const [tab, setTab] = createEntrySignal("media.tab", last.tab);
  const [scope, setScope] = createEntrySignal("media.scope", last.scope);
  const here: MediaPlace = guildId && isForum(props.channel) ? { guildId, forumId: channelId } : { channelId };
  const guild = guildId ? { guildId } : undefined;
  const place = () => (tab() !== "images" && scope() === "guild" && guild) || here;
  const canRead = () => hasMessageAccess(props.channel) && may(props.channel, "READ_MESSAGE_HISTORY");
  let isSettled = false;
  onCleanup(() => (isSettled = true));
  /** Open on the files if there are no images, unless the user has chosen a tab. */
  async function preferFiles(): Promise<void> {
    if (isSettled) return;
    const found = await findMedia(here, ["file"]).catch(() => undefined);
    if (!isSettled && found && "messages" in found && found.messages.length) setTab("files");
    isSettled = true;
  }
  function choose(next: Tab): void {
    isSettled = true;
    setTab((last.tab = next));
  }
  return (
    <Panel title={text.title}>
      <div class={styles.choices}>
        <Choice
          plain
          label={text.tabs.label}
          value={tab()}
          options={[
            ["images", text.tabs.images],
            ["files", text.tabs.files],
            ["links", text.tabs.links],
          ]}
          onChange={choose}
        />
        <Show when={guild && tab() !== "images"}>
          <Choice
            plain
            label={text.scope.label}
            value={scope()}
            options={[
              ["here", text.scope.here],
              ["guild", text.scope.guild],
            ]}
            onChange={(next) => setScope((last.scope = next))}
          />
        </Show>
      </div>
      <Switch fallback={<Grid place={here} onEmpty={() => void preferFiles()} />}>
        <Match when={place() === here && !canRead()}>
          <Nothing icon="lock">{text.noHistory}</Nothing>
        </Match>
        <Match when={place() === here && isAgeGated(channelId)}>
          <Nothing icon="lock">{ageGate.title}</Nothing>
        </Match>
        <Match when={tab() === "files" && place()} keyed>
          {(chosen) => <FileRows place={chosen} />}
        </Match>
        <Match when={tab() === "links" && place()} keyed>
          {(chosen) => <LinkRows place={chosen} />}
        </Match>
      </Switch>
    </Panel>
  );
}
