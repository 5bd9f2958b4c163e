// Creates a channel or a category.
import { createSignal, type JSX, Show } from "solid-js";
import { createChannel } from "../../actions/guilds.ts";
import { ChannelType, type Id } from "../../core/types.ts";
import { dialogs } from "../../i18n/dialogs.ts";
import { channelName, channelTree } from "../../store/channels.ts";
import { Button } from "../../ui/Button.tsx";
import { Dialog } from "../../ui/Dialog.tsx";
import { Choice, SelectField, TextField } from "../../ui/Field.tsx";
import { navigate } from "../../ui/router.ts";
import { sending } from "../../ui/sending.ts";

const text = dialogs.channel;

const KINDS = ["text", "voice", "stage", "news", "forum", "media", "category"] as const;

export default function NewChannel(props: { guildId: Id; parentId: Id | null; onClose: () => void }): JSX.Element {
  const [kind, setKind] = createSignal<(typeof KINDS)[number]>("text");
  const [name, setName] = createSignal("");
  const [parent, setParent] = createSignal(props.parentId ?? "");
  const types = { text: ChannelType.TEXT, voice: ChannelType.VOICE, stage: ChannelType.STAGE, news: ChannelType.ANNOUNCEMENT, forum: ChannelType.FORUM, media: ChannelType.MEDIA, category: ChannelType.CATEGORY };
  const categories = () => channelTree(props.guildId).flatMap((branch) => (branch.category ? [branch.category] : []));
  const { busy, error, send } = sending(async () => {
    const parent_id = kind() === "category" ? undefined : parent() || undefined;
    const made = await createChannel(props.guildId, { name: name().trim(), type: types[kind()], parent_id });
    if (kind() !== "category") navigate(`/channels/${props.guildId}/${made.id}`);
    props.onClose();
  });
  return (
    <Dialog
      title={kind() === "category" ? text.newCategory : text.newTitle}
      onClose={props.onClose}
      onSubmit={() => void send()}
      cancel
      actions={
        <Button type="submit" kind="primary" busy={busy()} disabled={!name().trim()}>
          {dialogs.create}
        </Button>
      }
    >
      <Choice
        tall
        label={text.kind}
        value={kind()}
        options={KINDS.map((each) => [each, text.kinds[each]])}
        onChange={setKind}
      />
      <p class="soft small" aria-live="polite">
        {text.purposes[kind()]}
      </p>
      <TextField
        label={dialogs.name}
        placeholder={text.examples[kind()]}
        maxlength="100"
        autofocus
        error={error()}
        value={name()}
        onInput={(event) => {
          const value = event.currentTarget.value;
          setName(["category", "voice", "stage"].includes(kind()) ? value : value.toLowerCase().replace(/\s/g, "-"));
        }}
      />
      <Show when={kind() !== "category" && categories().length}>
        <SelectField
          label={text.category}
          value={parent()}
          options={[["", text.none], ...categories().map((one): [string, string] => [one.id, channelName(one)])]}
          onChange={(event) => setParent(event.currentTarget.value)}
        />
      </Show>
    </Dialog>
  );
}
