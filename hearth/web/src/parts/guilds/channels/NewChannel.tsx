// Creates a channel or a category, or duplicates a channel.
import { createSignal, type JSX, Show } from "solid-js";
import { createWithOverwrites } from "../../../actions/guilds/channels/create.ts";
import { changeChannel } from "../../../actions/guilds/guilds.ts";
import { ChannelType, type Id } from "../../../core/api/types.ts";
import { trimChannelName } from "../../../core/guilds/channels/name.ts";
import { channelSettings } from "../../../i18n/channelSettings.ts";
import { dialogs } from "../../../i18n/dialogs.ts";
import { shell } from "../../../i18n/shell.ts";
import { channels } from "../../../store/guilds/channels.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { SelectField, TextField } from "../../../ui/Field.tsx";
import { navigate } from "../../../ui/router.ts";
import { sending } from "../../../ui/sending.ts";
import { attempt } from "../../../ui/toast.tsx";
import { categoryOptions } from "./categories.ts";
import { createPrivacyDraft } from "./privacyDraft.ts";
import { PrivacyFields } from "./PrivacyFields.tsx";
import { CHANNEL_KINDS, TypeCards } from "./TypeCards.tsx";

const text = dialogs.channel;

interface Props {
  guildId: Id;
  parentId?: Id | null;
  isCategory?: boolean;
  /** The channel to duplicate. */
  sourceId?: Id;
  onClose: () => void;
}

export function NewChannel(props: Props): JSX.Element {
  const { guildId, isCategory = false } = props;
  const source = channels[props.sourceId ?? ""];
  const [type, setType] = createSignal(source?.type ?? (isCategory ? ChannelType.CATEGORY : ChannelType.TEXT));
  const [name, setName] = createSignal(source?.name ?? "");
  const [parent, setParent] = createSignal(source?.parent_id ?? props.parentId ?? "");
  const privacy = createPrivacyDraft(guildId, () => (source ?? channels[parent()])?.permission_overwrites ?? []);
  const kind = () => CHANNEL_KINDS.find((option) => option.type === type())?.key ?? "category";
  const allowsSpaces = () => ["category", "voice", "stage"].includes(kind());
  const categories = () => categoryOptions(guildId, source?.parent_id);
  const { busy, error, send } = sending(async () => {
    const trimmed = allowsSpaces() ? name().trim() : trimChannelName(name().trim());
    const form = { name: trimmed, type: type(), parent_id: parent() || undefined };
    const made = await createWithOverwrites(guildId, { ...form, permission_overwrites: privacy.overwrites() }, source);
    // The API takes flags only in an update.
    if (source?.flags) await attempt(() => changeChannel(made.id, { flags: source.flags }));
    if (!isCategory) navigate(`/channels/${guildId}/${made.id}`);
    props.onClose();
  });
  return (
    <Dialog
      wide={!isCategory && !source}
      title={source ? shell.channels.duplicate : isCategory ? text.newCategory : text.newTitle}
      intro={source && channelSettings.duplicateHint}
      onClose={props.onClose}
      onSubmit={() => void send()}
      cancel
      actions={
        <Button type="submit" kind="primary" busy={busy()} disabled={!name().trim()}>
          {dialogs.create}
        </Button>
      }
    >
      <Show when={!isCategory && !source}>
        <TypeCards value={type()} onChange={setType} />
      </Show>
      <TextField
        label={dialogs.name}
        placeholder={text.examples[kind()]}
        maxlength="100"
        autofocus
        error={error()}
        value={name()}
        onInput={(event) => {
          const value = event.currentTarget.value;
          setName(allowsSpaces() ? value : value.toLowerCase().replace(/\s/g, "-"));
        }}
      />
      <Show when={!isCategory && categories().length > 1}>
        <SelectField
          label={text.category}
          value={parent()}
          options={categories()}
          onChange={(event) => setParent(event.currentTarget.value)}
        />
      </Show>
      <PrivacyFields draft={privacy} isCategory={isCategory} />
    </Dialog>
  );
}
