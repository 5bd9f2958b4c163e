// Starts a direct message with one friend, or a group with several.
import { createSignal, type JSX } from "solid-js";
import { openDm } from "../../../actions/users/social.ts";
import { dialogs } from "../../../i18n/dialogs.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { navigate } from "../../../ui/router.ts";
import { attempt } from "../../../ui/toast.tsx";
import { FriendPicker } from "../../users/FriendPicker.tsx";

const text = dialogs.direct;

/** Maximum number of friends in a new group. */
const MOST = 9;

export function NewMessage(props: { onClose: () => void }): JSX.Element {
  const [chosen, setChosen] = createSignal<string[]>([]);
  const submit = () =>
    attempt(async () => {
      const id = await openDm(chosen());
      props.onClose();
      navigate(`/channels/@me/${id}`);
    });
  return (
    <Dialog
      title={text.title}
      intro={text.intro}
      onClose={props.onClose}
      onSubmit={() => void submit()}
      cancel
      actions={
        <Button type="submit" kind="primary" disabled={!chosen().length || chosen().length > MOST}>
          {chosen().length > 1 ? text.group({ count: chosen().length + 1 }) : text.open}
        </Button>
      }
    >
      <FriendPicker chosen={chosen()} onChange={setChosen} />
    </Dialog>
  );
}
