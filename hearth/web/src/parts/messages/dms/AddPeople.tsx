// Adds friends to a group. From a direct message, it starts a new group.
import { createSignal, type JSX, Show, Suspense } from "solid-js";
import { addToGroup } from "../../../actions/users/social.ts";
import { ChannelType, type Id } from "../../../core/api/types.ts";
import { people } from "../../../i18n/people.ts";
import { channelName, channels } from "../../../store/guilds/channels.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { navigate } from "../../../ui/router.ts";
import { attempt } from "../../../ui/toast.tsx";
import { FriendPicker } from "../../users/FriendPicker.tsx";
import { Doubt, type Question } from "../../../core/e2ee/types.ts";
import { e2eeDialogs } from "../../../i18n/e2eeDialogs.ts";
import { isEncrypted } from "../../../store/e2ee/keys.ts";
import { lazy } from "../../../ui/loading/lazy.ts";

const Questions = lazy(async () => ({ default: (await import("../../e2ee/Questions.tsx")).Questions }));

const text = people.group;

/** Maximum number of people in a group. */
const MOST = 10;

export function AddPeople(props: { channelId: Id; onClose: () => void }): JSX.Element {
  const [chosen, setChosen] = createSignal<Id[]>([]);
  const [questions, setQuestions] = createSignal<Question[]>([]);
  const intros = () => (isEncrypted(props.channelId) ? e2eeDialogs.add : text);
  const channel = () => channels[props.channelId];
  const others = () => channel()?.recipient_ids ?? [];
  const add = () =>
    attempt(async () => {
      const { channelId, onClose } = props;
      const userIds = chosen();
      setQuestions([]);
      try {
        const addAll = isEncrypted(channelId) ? (await import("../../../actions/e2ee/conversations.ts")).addReaders : addToGroup;
        const id = await addAll(channelId, userIds);
        onClose();
        navigate(`/channels/@me/${id}`);
      } catch (error) {
        if (!(error instanceof Doubt)) throw error;
        setQuestions(error.questions);
      }
    });
  const current = channel();
  return (
    <Dialog
      title={text.addTo({ name: current ? channelName(current) : "" })}
      intro={current?.type === ChannelType.DM ? intros().introDirect : intros().intro}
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
      <Show when={questions().length}>
        <Suspense>
          <Questions channelId={props.channelId} questions={questions()} onAccepted={() => void add()} />
        </Suspense>
      </Show>
    </Dialog>
  );
}
