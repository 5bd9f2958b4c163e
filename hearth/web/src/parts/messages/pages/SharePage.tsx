// Asks which roles may edit a message, and so makes it a shared page.
import { createSignal, For, type JSX, Show } from "solid-js";
import { sharePage, unsharePage } from "../../../actions/messages/pages.ts";
import type { Id, Message } from "../../../core/api/types.ts";
import { pages } from "../../../i18n/pages.ts";
import { channels, publicChannel } from "../../../store/guilds/channels.ts";
import { rolesOf } from "../../../store/guilds/guilds.ts";
import { myId } from "../../../store/users/session.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { Switch } from "../../../ui/Field.tsx";
import { sending } from "../../../ui/sending.ts";
import { confirm } from "../../shell/dialogs.ts";
import styles from "./pages.module.css";

const text = pages.share;

/** The server's `MAX_PAGE_ROLES`. */
const MAX_ROLES = 25;

export default function SharePage(props: { guildId: Id; message: Message; onClose: () => void }): JSX.Element {
  const { guildId, message, onClose } = props;
  const { page } = message;
  const roles = () => rolesOf(guildId).filter((role) => !role.managed || page?.role_ids.includes(role.id));
  const [picked, setPicked] = createSignal(page?.role_ids ?? []);
  // The page may still name deleted roles.
  const roleIds = () => roles().flatMap(({ id }) => (picked().includes(id) ? id : []));
  const form = sending(() => sharePage(message, roleIds()).then(onClose));
  const canRevert = () => page && !message.page?.has_coauthors && message.author.id === myId();
  const askToRevert = () =>
    confirm({
      title: text.revertTitle,
      text: text.revertText,
      action: text.revert,
      run: () => unsharePage(message).then(onClose),
    });
  return (
    <Dialog
      title={page ? text.change : text.create}
      intro={text.intro}
      cancel
      onClose={onClose}
      onSubmit={() => void form.send()}
      actions={
        <>
          <Show when={canRevert()}>
            <Button onClick={askToRevert}>{text.revert}</Button>
          </Show>
          <Button type="submit" kind="primary" busy={form.busy()}>
            {page ? text.save : text.create}
          </Button>
        </>
      }
    >
      <div class={styles.roles}>
        <For each={roles()}>
          {(role) => (
            <Switch
              label={role.name}
              checked={picked().includes(role.id)}
              disabled={roleIds().length >= MAX_ROLES && !picked().includes(role.id)}
              onChange={(on) => setPicked(on ? [...roleIds(), role.id] : roleIds().filter((id) => id !== role.id))}
            />
          )}
        </For>
      </div>
      <Show when={!page}>
        <p class="soft small">{text.stays}</p>
      </Show>
      <Show when={publicChannel(channels[message.channel_id])}>
        <p class="soft small">{pages.onWeb}</p>
      </Show>
      <Show when={form.error()}>
        <p class="bad" role="alert">
          {form.error()}
        </p>
      </Show>
    </Dialog>
  );
}
