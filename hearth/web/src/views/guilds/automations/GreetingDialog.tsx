// The editor of the greeting for new members, with a live preview.
import { createSignal, For, type JSX, Show, untrack } from "solid-js";
import { getGreeting, saveGreeting } from "../../../actions/community/greetings.ts";
import { nameAllEmoji } from "../../../actions/messages/emojiNames.ts";
import { withEdits } from "../../../core/api/edits.ts";
import type { GuildGreetingObject } from "../../../core/api/schema.ts";
import { ChannelType, type Id } from "../../../core/api/types.ts";
import { MAX_GREETING_LENGTH, type Placeholder, PLACEHOLDERS } from "../../../core/community/greetings.ts";
import { greetings as text } from "../../../i18n/greetings.ts";
import { EditorField } from "../../../parts/messages/editor/EditorField.tsx";
import type { EditorModel } from "../../../parts/messages/editor/model.ts";
import { channels, isRestricted, may } from "../../../store/guilds/channels.ts";
import { guilds } from "../../../store/guilds/guilds.ts";
import { myId } from "../../../store/users/session.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { SelectField } from "../../../ui/Field.tsx";
import { attempt } from "../../../ui/toast.tsx";
import { channelOptions } from "../fields.tsx";
import { GreetingPreview } from "./GreetingPreview.tsx";
import styles from "./Greetings.module.css";

/** The destination that stands for a DM. */
const DM = "";
const NAMES: Placeholder[] = ["member", "community", "count"];

export function isPrivateChannel(id: Id | null): boolean {
  const channel = channels[id ?? ""];
  return channel !== undefined && isRestricted(channel);
}

interface Props {
  guildId: Id;
  saved: GuildGreetingObject | undefined;
  onSaved: () => void;
  onClose: () => void;
}

const formOf = (greeting: GuildGreetingObject) => ({ text: greeting.text, channel_id: greeting.channel_id ?? null });

export function GreetingDialog(props: Props): JSX.Element {
  const { guildId, saved, onSaved, onClose } = untrack(() => ({ ...props }));
  const options = () =>
    channelOptions(guildId, [ChannelType.TEXT, ChannelType.ANNOUNCEMENT], saved?.channel_id ?? DM, text.dm).filter(
      ([id]) => id === DM || id === saved?.channel_id || may(channels[id], "SEND_MESSAGES"),
    );

  function initialDestination(): Id {
    if (saved?.sender_id) return DM;
    const ids = options().map(([id]) => id);
    const publicIds = ids.filter((id) => id !== DM && !isPrivateChannel(id));
    const systemId = publicIds.find((id) => id === guilds[guildId]?.system_channel_id);
    return ids.find((id) => id === saved?.channel_id) ?? systemId ?? publicIds[0] ?? DM;
  }

  const [destination, setDestination] = createSignal(initialDestination());
  const [content, setContent] = createSignal(saved?.text ?? text.sample(PLACEHOLDERS));
  const [isBusy, setBusy] = createSignal(false);
  let editor: EditorModel | undefined;

  async function save(): Promise<void> {
    await editor?.loadMembers();
    const edited = { text: await nameAllEmoji(content(), guildId), channel_id: destination() || null };
    // The server replaces the whole greeting.
    const current = saved && (await getGreeting(guildId));
    const next = saved && current ? withEdits(formOf(current), formOf(saved), edited) : edited;
    await saveGreeting(guildId, next.text, next.channel_id);
    onSaved();
    onClose();
  }

  async function submit(): Promise<void> {
    setBusy(true);
    await attempt(save);
    setBusy(false);
  }

  return (
    <Dialog
      title={text.title}
      intro={text.intro}
      cancel
      page
      onClose={onClose}
      onSubmit={() => void submit()}
      actions={
        <Button type="submit" kind="primary" busy={isBusy()} disabled={!content().trim()}>
          {text.save}
        </Button>
      }
    >
      <SelectField
        label={text.destination}
        hint={destination() === DM ? text.dmHint : text.channelHint}
        value={destination()}
        options={options()}
        onChange={(event) => setDestination(event.currentTarget.value)}
      />
      <Show when={isPrivateChannel(destination())}>
        <p class="bad small" role="alert">
          {text.privateChannel}
        </p>
      </Show>
      <div class={styles.stack}>
        <EditorField
          ref={(model) => (editor = model)}
          label={text.message}
          guildId={guildId}
          rows={3}
          maxLength={MAX_GREETING_LENGTH}
          value={content()}
          onChange={setContent}
        />
        <div class={styles.placeholders} role="group" aria-label={text.insert}>
          <For each={NAMES}>
            {(name) => (
              <Button icon="plus" onClick={() => editor?.insert(PLACEHOLDERS[name])}>
                {text.placeholders[name]}
              </Button>
            )}
          </For>
        </div>
      </div>
      <div class={styles.stack}>
        <p class="soft small" aria-hidden="true">
          {text.preview}
        </p>
        <GreetingPreview guildId={guildId} text={content()} senderId={destination() === DM ? myId() : null} />
      </div>
    </Dialog>
  );
}
