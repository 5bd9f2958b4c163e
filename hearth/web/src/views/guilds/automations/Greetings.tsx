// The greeting for new members: what is set up, and why it may be paused.
import { createSignal, type JSX, Show } from "solid-js";
import { deleteGreeting, getGreeting } from "../../../actions/community/greetings.ts";
import type { GuildGreetingObject } from "../../../core/api/schema.ts";
import type { Id } from "../../../core/api/types.ts";
import { community } from "../../../i18n/community.ts";
import { greetings as text } from "../../../i18n/greetings.ts";
import { confirm } from "../../../parts/shell/dialogs.ts";
import { channels, signedName } from "../../../store/guilds/channels.ts";
import { nameIn } from "../../../store/guilds/guilds.ts";
import { updateCounts } from "../../../store/moderation/retention/rules.ts";
import { Button, IconButton } from "../../../ui/Button.tsx";
import { loaded } from "../../../ui/loaded.ts";
import { LoadError } from "../../../ui/loading/LoadError.tsx";
import { createResource } from "../../../ui/loading/resource.ts";
import { GreetingDialog, isPrivateChannel } from "./GreetingDialog.tsx";
import { GreetingPreview } from "./GreetingPreview.tsx";
import styles from "./Greetings.module.css";
import { Section } from "./Section.tsx";

function statusOf(guildId: Id, { channel_id, sender_id, paused }: GuildGreetingObject): string {
  if (paused === "no_destination") return text.paused[paused];
  if (sender_id) return (paused ? text.paused[paused] : text.byDm)({ name: nameIn(guildId, sender_id) });
  const channel = channels[channel_id ?? ""];
  return text.inChannel({ channel: channel ? signedName(channel) : community.defaults.hidden });
}

export function Greetings(props: { guildId: Id }): JSX.Element {
  const [found, { refetch }] = createResource(
    () => [props.guildId, updateCounts[props.guildId]] as const,
    ([guildId]) => getGreeting(guildId),
  );
  const [isEditing, setEditing] = createSignal(false);
  const isLoaded = () => found.state === "ready" || found.state === "refreshing";
  const reload = () => void refetch();
  const remove = () =>
    confirm({
      title: text.removeTitle,
      text: text.removeText,
      action: text.remove,
      run: () => deleteGreeting(props.guildId).then(reload),
    });
  return (
    <Section
      icon="hand"
      title={text.title}
      about={text.about}
      action={
        <Button disabled={!isLoaded()} onClick={() => setEditing(true)}>
          {loaded(found) ? text.edit : text.create}
        </Button>
      }
    >
      <LoadError of={found} />
      <Show when={loaded(found)}>
        {(greeting) => (
          <div class={styles.stack}>
            <div class={styles.status}>
              <p class={`grow small ${greeting().paused ? "bad" : "soft"}`}>{statusOf(props.guildId, greeting())}</p>
              <IconButton icon="trash" label={text.remove} onClick={remove} />
            </div>
            <Show when={isPrivateChannel(greeting().channel_id)}>
              <p class="soft small">{text.privateChannel}</p>
            </Show>
            <GreetingPreview guildId={props.guildId} text={greeting().text} senderId={greeting().sender_id} />
          </div>
        )}
      </Show>
      <Show when={isEditing()}>
        <GreetingDialog guildId={props.guildId} saved={loaded(found)} onSaved={reload} onClose={() => setEditing(false)} />
      </Show>
    </Section>
  );
}
