// Name, picture and members of a group, and the button to leave it. Only its owner removes people.
import { createSignal, For, type JSX, Show } from "solid-js";
import { changeChannel } from "../../../actions/guilds/guilds.ts";
import type { Id } from "../../../core/api/types.ts";
import { channelSettings } from "../../../i18n/channelSettings.ts";
import { community } from "../../../i18n/community.ts";
import { dialogs } from "../../../i18n/dialogs.ts";
import { people } from "../../../i18n/people.ts";
import { channelName, channels } from "../../../store/guilds/channels.ts";
import { nameIn } from "../../../store/guilds/guilds.ts";
import { myId } from "../../../store/users/session.ts";
import { Button, IconButton } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { TextField } from "../../../ui/Field.tsx";
import { ImagePicker } from "../media/ImagePicker.tsx";
import { attempt } from "../../../ui/toast.tsx";
import { confirm, openDialog } from "../../shell/dialogs.ts";
import { Face, PrivateFace } from "../../users/Face.tsx";
import { UserButton } from "../../users/UserButton.tsx";
import { askToLeaveGroup, askToRemoveFromGroup } from "../../shell/questions.ts";
import styles from "./EditGroup.module.css";

const text = dialogs.group;

export function EditGroup(props: { channelId: Id; onClose: () => void }): JSX.Element {
  const group = () => channels[props.channelId];
  const [typed, setName] = createSignal<string>();
  const name = () => typed() ?? group()?.name ?? "";
  const save = async () => {
    const { channelId, onClose } = props;
    if (typed() === undefined || (await attempt(() => changeChannel(channelId, { name: name().trim() })))) onClose();
  };
  const transfer = (owner: Id) => {
    const name = nameIn(undefined, owner);
    const run = () => changeChannel(props.channelId, { owner });
    confirm({ title: channelSettings.makeOwner({ name }), text: community.transfer.warning({ name }), action: community.transfer.action, run });
  };
  return (
    <Show when={group()}>
      {(one) => (
        <Dialog
          title={text.title}
          onClose={props.onClose}
          onSubmit={() => void save()}
          actions={
            <>
              <Button kind="quiet" icon="logout" onClick={() => askToLeaveGroup(one())}>
                {dialogs.leave}
              </Button>
              <span class="grow" />
              <Button type="submit" kind="primary">
                {dialogs.save}
              </Button>
            </>
          }
        >
          <ImagePicker label={text.picture} present={Boolean(one().icon)} onChoose={(icon) => changeChannel(props.channelId, { icon })}>
            <PrivateFace channel={one()} size={72} />
          </ImagePicker>
          <TextField label={dialogs.name} hint={text.nameHint} placeholder={channelName({ ...one(), name: null })} maxlength="100" value={name()} onInput={(event) => setName(event.currentTarget.value)} />
          <section>
            <h3 class={styles.title}>{people.group.members}</h3>
            <ul class={styles.members}>
              <For each={[myId(), ...(one().recipient_ids ?? [])]}>
                {(id) => (
                  <li class={styles.member}>
                    <UserButton id={id}>
                      <Face id={id} size={32} status />
                      <span class="cut grow">{nameIn(undefined, id)}</span>
                    </UserButton>
                    <Show when={one().owner_id === id}>
                      <span class="soft small">{people.group.owner}</span>
                    </Show>
                    <Show when={one().owner_id === myId() && id !== myId()}>
                      <IconButton icon="crown" label={channelSettings.makeOwner({ name: nameIn(undefined, id) })} onClick={() => transfer(id)} />
                      <IconButton icon="close" label={people.group.remove({ name: nameIn(undefined, id) })} onClick={() => askToRemoveFromGroup(one(), id)} />
                    </Show>
                  </li>
                )}
              </For>
            </ul>
            <Button icon="userAdd" onClick={() => openDialog({ kind: "people", channelId: props.channelId })}>
              {people.group.add}
            </Button>
          </section>
        </Dialog>
      )}
    </Show>
  );
}
