// The form of a role menu, for a new message or an existing one.
import { createMemo, createSignal, createUniqueId, For, Index, type JSX, Show } from "solid-js";
import { createStore } from "solid-js/store";
import { listRoleMenus, postMenuMessage, saveRoleMenu } from "../../../actions/community/roleMenus.ts";
import { withEdits } from "../../../core/api/edits.ts";
import { Refusal } from "../../../core/api/refusal.ts";
import { addFieldWords } from "../../../core/api/refusals.ts";
import type { RoleMenuObject } from "../../../core/api/schema.ts";
import type { Channel, Id, Message } from "../../../core/api/types.ts";
import { guessMenu, MAX_OPTIONS, type MenuDraft, type OptionDraft, withEmojis } from "../../../core/community/roleMenus.ts";
import { roleMenus } from "../../../i18n/roleMenus.ts";
import { welcoming } from "../../../i18n/welcoming.ts";
import { sawNotice } from "../../../store/community/notice.ts";
import { channelTree, isRestricted, isVoice, isWritten, may, signedName } from "../../../store/guilds/channels.ts";
import { guilds, roles } from "../../../store/guilds/guilds.ts";
import { Button, IconButton } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import chips from "../../../ui/fields/Presets.module.css";
import { Choice, SelectField, Switch, TextArea, TextField } from "../../../ui/Field.tsx";
import { loaded } from "../../../ui/loaded.ts";
import { LoadError } from "../../../ui/loading/LoadError.tsx";
import { createResource } from "../../../ui/loading/resource.ts";
import { sending } from "../../../ui/sending.ts";
import { EmojiButton } from "../../messages/polls/EmojiButton.tsx";
import { offerableRoles } from "../../moderation/members/rights.ts";
import styles from "./RoleMenu.module.css";

const text = roleMenus.form;
addFieldWords(welcoming.refusals);

/** A message, and the menu that it has or seems to want. */
export interface Existing {
  channelId: Id;
  messageId: Id;
  draft: MenuDraft;
  isSaved: boolean;
}

export function toExisting({ channel_id, message_id, style, single_select, options }: RoleMenuObject): Existing {
  const drafts = options.map(({ role_id, emoji, label }) => ({ role_id, emoji, label }));
  return { channelId: channel_id, messageId: message_id, draft: { style, single_select, options: drafts }, isSaved: true };
}

function guess(guildId: Id, message: Message): Existing {
  const draft = guessMenu(message, offerableRoles(guildId));
  // An imported message can show an emoji that stayed on Discord.
  const known = [...(guilds[guildId]?.emojis ?? []), ...(message.reactions ?? []).map((one) => one.emoji)];
  const isKnown = (id: Id) => known.some((one) => one.id === id);
  for (const option of draft.options) if (option.emoji?.id && !isKnown(option.emoji.id)) option.emoji = null;
  if (draft.style === "reactions") draft.options = withEmojis(draft.options);
  return { channelId: message.channel_id, messageId: message.id, draft, isSaved: false };
}

/** Edit a message's menu. If it has none, start with what the message suggests. */
export function RoleMenuOfMessage(props: { guildId: Id; message: Message; onClose: () => void }): JSX.Element {
  const { guildId, message } = props;
  const [existing] = createResource(async () => {
    const menu = (await listRoleMenus(guildId)).find((one) => one.message_id === message.id);
    return menu ? toExisting(menu) : guess(guildId, message);
  });
  const failure = (
    <Show when={existing.error}>
      <Dialog title={text.add} onClose={props.onClose}>
        <LoadError of={existing}>{null}</LoadError>
      </Dialog>
    </Show>
  );
  return (
    <Show when={loaded(existing)} keyed fallback={failure}>
      {(found) => <RoleMenuDialog guildId={guildId} existing={found} onClose={props.onClose} />}
    </Show>
  );
}

/** Return a saved menu with a form's changes. The server replaces the whole menu, which others may have edited meanwhile. */
async function applyEdits(guildId: Id, messageId: Id, initial: MenuDraft, edited: MenuDraft): Promise<MenuDraft> {
  const current = (await listRoleMenus(guildId)).find((one) => one.message_id === messageId);
  return current ? withEdits(toExisting(current).draft, initial, edited) : edited;
}

function postableChannels(guildId: Id): Channel[] {
  const all = channelTree(guildId).flatMap((branch) => branch.channels);
  return all.filter((one) => isWritten(one) && !isVoice(one) && may(one, "SEND_MESSAGES") && may(one, "READ_MESSAGE_HISTORY"));
}

/** Without `existing`, the dialog posts a new message. */
export function RoleMenuDialog(props: {
  guildId: Id;
  existing?: Existing;
  onSaved?: () => void;
  onClose: () => void;
}): JSX.Element {
  const { guildId, existing, onSaved, onClose } = props;
  const places = postableChannels(guildId);
  const [draft, setDraft] = createStore<MenuDraft>(existing?.draft ?? { style: "buttons", single_select: false, options: [] });
  const initial = JSON.parse(JSON.stringify(draft)) as MenuDraft;
  const open = places.filter((one) => !isRestricted(one));
  const suggested = open.find((one) => one.name?.includes("role")) ?? open[0] ?? places[0];
  const [channelId, setChannelId] = createSignal(existing?.channelId ?? suggested?.id ?? "");
  const [messageId, setMessageId] = createSignal(existing?.messageId);
  const [content, setContent] = createSignal<string>(text.defaultMessage);
  const [errors, setErrors] = createSignal<Record<string, string>>({});
  const formId = createUniqueId();
  let list!: HTMLDivElement;

  const offerable = createMemo(() => offerableRoles(guildId));
  const usedIds = createMemo(() => new Set(draft.options.map((option) => option.role_id)));
  const roleName = (id: Id) => roles[guildId]?.[id]?.name ?? roleMenus.deletedRole;
  const choices = (id: Id): [string, string][] => {
    const free = offerable().filter((role) => role.id === id || !usedIds().has(role.id));
    const offered = free.map((role): [string, string] => [role.id, role.name]);
    return free.some((role) => role.id === id) ? offered : [[id, id ? roleName(id) : text.chooseRole], ...offered];
  };
  const setOptions = (options: OptionDraft[]) => {
    setErrors({});
    setDraft("options", draft.style === "reactions" ? withEmojis(options) : options);
  };
  const toggle = (role_id: Id) => {
    const others = draft.options.filter((option) => option.role_id !== role_id);
    setOptions(usedIds().has(role_id) ? others : [...others, { role_id, emoji: null, label: "" }]);
  };
  const changeRole = (index: number, role_id: Id) =>
    // A button's text names its role, so it can't stay for another one.
    setDraft("options", index, (before) => ({ role_id, label: before.role_id ? "" : before.label }));
  const remove = (index: number) => {
    setOptions(draft.options.filter((_, at) => at !== index));
    [...list.querySelectorAll<HTMLElement>("input[type=checkbox]:enabled, select")].at(-1)?.focus();
  };
  const errorAt = (index: number) => errors()[`options.${index}.role_id`] ?? errors()[`options.${index}.emoji`];

  const isReady = () =>
    draft.options.some((option) => option.role_id) && Boolean(messageId() ?? (channelId() && content().trim()));
  const save = sending(async () => {
    setOptions(draft.options.filter((option) => option.role_id));
    const consent = sawNotice(channelId());
    // If the menu is rejected, the next attempt uses the same message.
    const id = messageId() ?? (await postMenuMessage(channelId(), content().trim(), consent, formId));
    setMessageId(id);
    try {
      await saveRoleMenu(channelId(), id, existing?.isSaved ? await applyEdits(guildId, id, initial, draft) : draft);
    } catch (error) {
      if (error instanceof Refusal) setErrors(error.fields);
      throw error;
    }
    onSaved?.();
    onClose();
  });

  return (
    <Dialog
      title={existing?.isSaved ? roleMenus.edit : existing ? text.add : roleMenus.create}
      cancel
      onClose={onClose}
      onSubmit={() => isReady() && void save.send()}
      actions={
        <Button type="submit" kind="primary" busy={save.busy()} disabled={!isReady()}>
          {existing ? roleMenus.save : text.post}
        </Button>
      }
    >
      <Show when={!existing}>
        <SelectField
          label={text.channel}
          disabled={Boolean(messageId())}
          value={channelId()}
          options={places.map((one) => [one.id, signedName(one)])}
          onChange={(event) => setChannelId(event.currentTarget.value)}
        />
        <TextArea
          label={text.message}
          hint={messageId() ? text.posted : draft.style === "reactions" ? text.legend : undefined}
          disabled={Boolean(messageId())}
          rows="2"
          maxlength="1000"
          dir="auto"
          value={content()}
          onInput={(event) => setContent(event.currentTarget.value)}
        />
      </Show>
      <Choice
        label={text.style}
        value={draft.style}
        options={[
          ["buttons", text.buttons],
          ["reactions", text.reactions],
        ]}
        onChange={(style) => {
          setDraft({ style });
          setOptions([...draft.options]);
        }}
      />
      <div ref={list} class={styles.options}>
        <fieldset class={chips.presets} aria-describedby={formId}>
          <legend>{text.roles}</legend>
          <div class={styles.roles}>
            <For each={offerable()}>
              {(role) => (
                <label>
                  <input
                    type="checkbox"
                    checked={usedIds().has(role.id)}
                    disabled={!usedIds().has(role.id) && draft.options.length >= MAX_OPTIONS[draft.style]}
                    onChange={() => toggle(role.id)}
                  />
                  <span dir="auto">{role.name}</span>
                </label>
              )}
            </For>
          </div>
          <p id={formId} class="soft">
            {text.offered}
          </p>
        </fieldset>
        <Index each={draft.options}>
          {(option, index) => (
            <div class={styles.option} role="group" aria-label={text.role({ number: index + 1 })}>
              <EmojiButton
                name={text.role({ number: index + 1 })}
                guildId={guildId}
                emoji={option().emoji}
                onChange={(emoji) => setOptions(draft.options.with(index, { ...option(), emoji }))}
              />
              <div class={styles.fields}>
                <SelectField
                  plain
                  label={text.role({ number: index + 1 })}
                  value={option().role_id}
                  options={choices(option().role_id)}
                  onChange={(event) => changeRole(index, event.currentTarget.value)}
                />
                <Show when={draft.style === "buttons"}>
                  <TextField
                    plain
                    label={text.label}
                    placeholder={option().role_id ? roleName(option().role_id) : text.label}
                    maxlength="80"
                    dir="auto"
                    autocomplete="off"
                    value={option().label}
                    onInput={(event) => setDraft("options", index, { label: event.currentTarget.value })}
                  />
                </Show>
              </div>
              <IconButton icon="close" label={text.removeRole({ number: index + 1 })} onClick={() => remove(index)} />
              <Show when={errorAt(index)}>
                <p class={`bad small ${styles.error}`}>{errorAt(index)}</p>
              </Show>
            </div>
          )}
        </Index>
      </div>
      <Switch label={text.single} checked={draft.single_select} onChange={(on) => setDraft({ single_select: on })} />
      <Show when={save.error()}>
        <p class="bad" role="alert">
          {save.error()}
        </p>
      </Show>
    </Dialog>
  );
}
