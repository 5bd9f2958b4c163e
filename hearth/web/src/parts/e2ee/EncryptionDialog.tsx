// The dialog behind the lock: it encrypts a plain conversation, or shows an encrypted one's safety codes.
import { createSignal, type JSX, Show } from "solid-js";
import { encryptConversation, recheck, requestEncryption } from "../../actions/e2ee/conversations.ts";
import { syncKeys } from "../../actions/e2ee/session.ts";
import type { Id } from "../../core/api/types.ts";
import { acceptedCard } from "../../core/e2ee/contacts.ts";
import { Doubt, type Question } from "../../core/e2ee/types.ts";
import { e2ee } from "../../i18n/e2ee.ts";
import { e2eeDialogs as text } from "../../i18n/e2eeDialogs.ts";
import { language } from "../../i18n/index.ts";
import { hasCurrentKey } from "../../store/e2ee/conversations.ts";
import { isEncrypted, keyState, reviews } from "../../store/e2ee/keys.ts";
import { channels } from "../../store/guilds/channels.ts";
import { nameIn } from "../../store/guilds/guilds.ts";
import { myId } from "../../store/users/session.ts";
import { Button } from "../../ui/Button.tsx";
import { Dialog } from "../../ui/Dialog.tsx";
import { sending } from "../../ui/sending.ts";
import { say } from "../../ui/toast.tsx";
import { Questions } from "./Questions.tsx";
import { SafetyCodes } from "./SafetyCodes.tsx";
import { SetUpDialog } from "./SetUp.tsx";

interface Props {
  channelId: Id;
  /** Whether this answers somebody's request, so no request is sent. */
  isAnswer?: boolean;
  onClose: () => void;
}

export default function EncryptionDialog(props: Props): JSX.Element {
  // Read once, so that the dialog doesn't turn into the other one when the encryption starts.
  const wasEncrypted = isEncrypted(props.channelId);
  return wasEncrypted ? <Details {...props} /> : <Encrypt {...props} />;
}

function Encrypt(props: Props): JSX.Element {
  const { channelId, isAnswer, onClose } = props;
  const [needsSetUp, setNeedsSetUp] = createSignal(!hasCurrentKey() || !keyState().isSaved);
  const [questions, setQuestions] = createSignal<Question[]>([]);
  const form = sending(async () => {
    setQuestions([]);
    if ((await syncKeys()) !== "ready") return setNeedsSetUp(true);
    try {
      await encryptConversation(channelId);
    } catch (error) {
      if (!(error instanceof Doubt)) throw error;
      if (error.questions.some(({ kind }) => kind !== "missing")) return setQuestions(error.questions);
      if (!isAnswer) await requestEncryption(channelId);
      const names = error.questions.map(({ user }) => nameIn(undefined, user));
      say(text.start.waiting({ names: new Intl.ListFormat(language).format(names) }));
    }
    onClose();
  });
  return (
    <Show when={!needsSetUp()} fallback={<SetUpDialog onDone={() => setNeedsSetUp(false)} onClose={onClose} />}>
      <Dialog
        title={text.start.title}
        intro={text.start.intro}
        onClose={onClose}
        cancel
        actions={
          <Button kind="primary" busy={form.busy()} onClick={() => void form.send()}>
            {e2ee.encrypt}
          </Button>
        }
      >
        <p>{text.start.losses}</p>
        <p class="soft small">{text.preview}</p>
        <Questions channelId={channelId} questions={questions()} onAccepted={() => void form.send()} />
        <Show when={form.error()}>
          <p class="bad" role="alert">
            {form.error()}
          </p>
        </Show>
      </Dialog>
    </Show>
  );
}

function Details(props: Props): JSX.Element {
  // No event announces a contact's new key.
  void recheck(props.channelId).catch(() => {});
  const userIds = () => [...(channels[props.channelId]?.recipient_ids ?? []), myId()];
  const changes = () => reviews[props.channelId]?.questions.filter(({ kind }) => kind === "changed") ?? [];
  // The owner of a new key sees its code, so the accepted one would never match.
  const cardOf = (user: Id) => {
    const change = changes().find((question) => question.user === user);
    return change && "card" in change ? change.card : acceptedCard(keyState().contacts, user);
  };
  return (
    <Dialog title={text.details.title} intro={text.details.intro} onClose={props.onClose}>
      <SafetyCodes people={userIds().map((user) => ({ user, card: cardOf(user) }))} />
      <Questions channelId={props.channelId} questions={changes()} showsCodes />
      <p class="soft small">{text.details.limits}</p>
      <p class="soft small">{text.preview}</p>
    </Dialog>
  );
}
