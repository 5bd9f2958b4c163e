// Where members contact the moderators, and why that may not work.
import { createSignal, type JSX, Show } from "solid-js";
import { deleteContactSettings, getContactSettings, saveContactSettings } from "../../../actions/threads/contact.ts";
import type { ContactSettingsObject } from "../../../core/api/schema.ts";
import { ChannelType, type Id } from "../../../core/api/types.ts";
import { P } from "../../../core/guilds/permissions.ts";
import { community } from "../../../i18n/community.ts";
import { contact } from "../../../i18n/contact.ts";
import { dialogs } from "../../../i18n/dialogs.ts";
import { guildMenu } from "../../../i18n/guildMenu.ts";
import { channels, channelTree, isRestricted, signedName } from "../../../store/guilds/channels.ts";
import { guilds, rolesOf } from "../../../store/guilds/guilds.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { SelectField } from "../../../ui/Field.tsx";
import { loaded } from "../../../ui/loaded.ts";
import { LoadError } from "../../../ui/loading/LoadError.tsx";
import { createResource } from "../../../ui/loading/resource.ts";
import rows from "../../../ui/Rows.module.css";
import { sending } from "../../../ui/sending.ts";
import { attempt } from "../../../ui/toast.tsx";
import { roleName } from "./roleProblems.tsx";
import { Section } from "./Section.tsx";

const text = contact.setup;

export function Contact(props: { guildId: Id }): JSX.Element {
  const channel = () => channels[guilds[props.guildId]?.contact_channel_id ?? ""];
  // The problem follows from these, so a fix elsewhere shows at once.
  const causes = () =>
    JSON.stringify([
      guilds[props.guildId]?.contact_role_id,
      rolesOf(props.guildId).map((role) => [role.id, role.permissions]),
      [channel()?.id, channel()?.type, channel()?.nsfw, channel()?.permission_overwrites],
    ]);
  const [found] = createResource(causes, () => getContactSettings(props.guildId));
  const [isOpen, setOpen] = createSignal(false);
  const channelLabel = () => {
    const current = channel();
    return current ? signedName(current) : community.defaults.hidden;
  };
  const action = <Button onClick={() => setOpen(true)}>{loaded(found) ? text.change : text.create}</Button>;
  return (
    <Section icon="shield" title={guildMenu.contact} about={text.about} action={action}>
      <LoadError of={found}>
        <Show when={loaded(found)}>
          {(settings) => (
            <ul class={rows.rows}>
              <li>
                <span class="grow">
                  <span>{text.summary({ role: roleName(props.guildId, settings().role_id), channel: channelLabel() })}</span>
                  <Show when={settings().problem}>
                    {(problem) => (
                      <span class="bad small" role="status">
                        {contact.problems[problem()]}
                      </span>
                    )}
                  </Show>
                </span>
                <Button kind="quiet" onClick={() => void attempt(() => deleteContactSettings(props.guildId))}>
                  {text.turnOff}
                </Button>
              </li>
            </ul>
          )}
        </Show>
      </LoadError>
      <Show when={isOpen()}>
        <SetUp guildId={props.guildId} current={loaded(found)} onClose={() => setOpen(false)} />
      </Show>
    </Section>
  );
}

function SetUp(props: { guildId: Id; current?: ContactSettingsObject; onClose: () => void }): JSX.Element {
  const { guildId, current, onClose } = props;
  const textChannels = channelTree(guildId)
    .flatMap((branch) => branch.channels)
    .filter((channel) => channel.type === ChannelType.TEXT && !channel.nsfw);
  const roles = rolesOf(guildId).filter((role) => role.id !== guildId && !role.managed);
  const firstChannel =
    textChannels.find(({ id }) => id === current?.channel_id) ??
    textChannels.find((channel) => !isRestricted(channel)) ??
    textChannels[0];
  const firstRole =
    roles.find(({ id }) => id === current?.role_id) ??
    roles.find((role) => BigInt(role.permissions) & P.MANAGE_THREADS) ??
    roles[0];
  const [channelId, setChannelId] = createSignal(firstChannel?.id ?? "");
  const [roleId, setRoleId] = createSignal(firstRole?.id ?? "");
  const form = sending(async () => {
    await saveContactSettings(guildId, { channel_id: channelId(), role_id: roleId() });
    onClose();
  });
  return (
    <Dialog
      title={guildMenu.contact}
      cancel
      onClose={onClose}
      onSubmit={() => void form.send()}
      actions={
        <Button type="submit" kind="primary" disabled={!channelId() || !roleId()} busy={form.busy()}>
          {dialogs.save}
        </Button>
      }
    >
      <SelectField
        label={text.channel}
        hint={text.channelHint}
        options={textChannels.map((channel): [string, string] => [channel.id, signedName(channel)])}
        value={channelId()}
        onChange={(event) => setChannelId(event.currentTarget.value)}
      />
      <SelectField
        label={text.role}
        hint={roles.length ? text.roleHint : text.noRoles}
        error={form.error()}
        options={roles.map((role): [string, string] => [role.id, role.name])}
        value={roleId()}
        onChange={(event) => setRoleId(event.currentTarget.value)}
      />
    </Dialog>
  );
}
