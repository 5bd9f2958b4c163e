// Reports a message or a person to the moderators of a community.
import { createSignal, type JSX, Show } from "solid-js";
import { report } from "../../../actions/moderation/cases.ts";
import { CATEGORIES, type Category, keyOf } from "../../../core/moderation/cases.ts";
import { textOf } from "../../../core/bots/components.ts";
import type { Id, Message } from "../../../core/api/types.ts";
import { cases } from "../../../i18n/cases.ts";
import { safety } from "../../../i18n/safety.ts";
import { authorName, nameIn } from "../../../store/guilds/guilds.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { Choice, TextArea } from "../../../ui/Field.tsx";
import { sending } from "../../../ui/sending.ts";
import { say } from "../../../ui/toast.tsx";
import { plainText } from "../../messages/markup/plainText.ts";
import styles from "./cases.module.css";
import { isMessageGated } from "../../../store/moderation/ageGate.ts";
import { e2ee } from "../../../i18n/e2ee.ts";

const text = cases.report;

export function ReportDialog(props: { guildId?: Id; userId: Id; message?: Message; onClose: () => void }): JSX.Element {
  const [category, setCategory] = createSignal<Category>();
  const [comment, setComment] = createSignal("");
  const [unread, setUnread] = createSignal(false);
  const form = sending(async () => {
    const read = await report(props.guildId, props.userId, props.message, { category: category() as Category, comment: comment() });
    // The dialog stays open, so that the warning cannot be missed.
    if (!read) return void setUnread(true);
    props.onClose();
    say(text.sent);
  });
  const name = props.message ? authorName(props.guildId, props.message.author) : nameIn(props.guildId, props.userId);
  const words = props.message ? text.message : text.person;
  return (
    <Dialog
      title={words.title({ name })}
      intro={props.message?.sealed ? e2ee.report : props.guildId ? words.intro : safety.report.intro}
      cancel={!unread()}
      onClose={props.onClose}
      onSubmit={() => category() && void form.send()}
      actions={
        <Button type="submit" kind="primary" disabled={!category() || unread()} busy={form.busy()}>
          {text.send}
        </Button>
      }
    >
      <Show when={props.message && !isMessageGated(props.message) && plainText(textOf(props.message), props.guildId)}>
        {(said) => (
          <p class={`${styles.quoted} cut`} data-line dir="auto">
            {said()}
          </p>
        )}
      </Show>
      <Choice tall label={text.why} value={category() as Category} options={CATEGORIES.map((one) => [one, cases.categories[keyOf(one)]])} onChange={setCategory} />
      <TextArea label={text.comment} rows="2" maxlength="1000" value={comment()} onInput={(event) => setComment(event.currentTarget.value)} />
      <Show when={form.error() || unread()}>
        <p class="bad" role="alert">
          {form.error() || (props.guildId ? text.unread : safety.report.unread)}
        </p>
      </Show>
    </Dialog>
  );
}
