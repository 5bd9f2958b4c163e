// Adds friends to a group. From a direct message, it starts a new group.
import { createSignal, type JSX } from "solid-js";
import { addToGroup } from "../../../actions/users/social.ts";
import { ChannelType, type Id } from "../../../core/api/types.ts";
import { people } from "../../../i18n/people.ts";
import { channelName, channels } from "../../../store/guilds/channels.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { navigate } from "../../../ui/router.ts";
import { attempt } from "../../../ui/toast.tsx";
import { FriendPicker } from "../../users/FriendPicker.tsx";

const text = people.group;

/** Maximum number of people in a group. */
const MOST = 10;

export function AddPeople(props: { channelId: Id; onClose: () => void }): JSX.Element {
  const [chosen, setChosen] = createSignal<Id[]>([]);
  const channel = () => channels[props.channelId];
  const others = () => channel()?.recipient_ids ?? [];
  const add = () =>
    attempt(async () => {
      const id = await addToGroup(props.channelId, chosen());
      props.onClose();
      navigate(`/channels/@me/${id}`);
    });
  const current = channel();
  return (
    <Dialog
      title={text.addTo({ name: current ? channelName(current) : "" })}
      intro={current?.type === ChannelType.DM ? text.introDirect : text.intro}
      onClose={props.onClose}
      onSubmit={() => void add()}
      cancel
      actions={
        <Button type="submit" kind="primary" disabled={!chosen().length || chosen().length + others().length + 1 > MOST}>
          {text.add}
        </Button>
      }
    >
      <FriendPicker chosen={chosen()} onChange={setChosen} without={others()} nobody={text.none} />
    </Dialog>
  );
}
