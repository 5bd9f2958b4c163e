// The form that a bot opens. Answers stay until the bot has taken them, also after the form was closed.
import { createSignal, For, type JSX, Show } from "solid-js";
import { submitModal } from "../../../actions/bots/interactions.ts";
import type { ModalPart } from "../../../core/bots/components.ts";
import type { Modal } from "../../../core/bots/interactions.ts";
import { type Answer, faultOf, firstAnswer, inputOf, labelOf, shapeOf, submission } from "../../../core/bots/modals.ts";
import { Refusal } from "../../../core/api/refusal.ts";
import { components } from "../../../i18n/components.ts";
import { channels } from "../../../store/guilds/channels.ts";
import { closeModal, modal } from "../../../store/bots/interactions.ts";
import { myId } from "../../../store/users/session.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { sending } from "../../../ui/sending.ts";
import { Markdown } from "../../messages/markup/Markdown.tsx";
import { Field } from "./Fields.tsx";
import styles from "./Modal.module.css";
import { noteWriting } from "../../../store/community/notice.ts";

const words = components.modal;

/** Answers that no bot has taken, by person and form. They may be private, so they are never written to the device. */
const drafts = new Map<string, Answer[]>();

export default function OpenModal(): JSX.Element {
  return (
    <Show when={modal()} keyed>
      {(open) => <Form modal={open as Modal<ModalPart>} />}
    </Show>
  );
}

function faultWords(part: ModalPart, answer: Answer): string {
  const input = inputOf(part);
  const fault = input && faultOf(input, answer);
  if (fault?.kind === "fileType") return components.fault.fileType({ types: fault.types });
  return !fault ? "" : "count" in fault ? components.fault[fault.kind]({ count: fault.count }) : components.fault[fault.kind];
}

/** A file of the wrong type is reported at once. Other faults wait until the form is submitted. */
function fileTypeWords(part: ModalPart, answer: Answer): string | undefined {
  const input = inputOf(part);
  return input && faultOf(input, answer)?.kind === "fileType" ? faultWords(part, answer) : undefined;
}

function Form(props: { modal: Modal<ModalPart> }): JSX.Element {
  const open = props.modal;
  const parts = open.components;
  const key = myId() + shapeOf(open);
  const [restored, setRestored] = createSignal(drafts.has(key));
  const [answers, setAnswers] = createSignal(drafts.get(key) ?? parts.map(firstAnswer));
  const [faults, setFaults] = createSignal<string[]>([]);
  let fields!: HTMLDivElement;

  const focus = (within = "") => fields.querySelector<HTMLElement>(`${within} :is(input:not([type=file]), textarea, button)`)?.focus();
  const answer = (at: number, value: Answer) => {
    noteWriting(open.channel_id, "modal", drafts.has(key), true);
    drafts.set(key, setAnswers(answers().with(at, value)));
    if (faults()[at]) setFaults(faults().with(at, faultWords(parts[at] as ModalPart, value)));
  };
  const startOver = () => {
    drafts.delete(key);
    setAnswers(parts.map(firstAnswer));
    setFaults([]);
    setRestored(false);
    focus();
  };
  /** Show an error at each field, and return whether there is any. */
  const mark = (found: string[]) => {
    setFaults(found);
    focus("[data-wrong=true]");
    return found.some(Boolean);
  };
  const { busy, error, send } = sending(async () => {
    if (mark(parts.map((part, at) => faultWords(part, answers()[at] as Answer)))) return;
    const { components, files } = submission(parts, answers());
    try {
      await submitModal(open, components, files);
      drafts.delete(key);
      noteWriting(open.channel_id, "modal", true, false);
    } catch (failure) {
      const named = Object.entries(failure instanceof Refusal ? failure.fields : {});
      if (!mark(parts.map((_, at) => named.find(([path]) => path.startsWith(`data.components.${at}.`))?.[1] ?? ""))) throw failure;
    }
  });
  const submit = () => void (busy() || send());
  // The dialog looks for fields only, and the first input may be a select.
  queueMicrotask(() => queueMicrotask(focus));

  return (
    <Dialog
      title={open.title}
      intro={
        <span class={styles.warning}>
          <Icon name="shield" size={18} />
          <span>{words.warning({ name: <bdi>{open.application.name}</bdi> })}</span>
        </span>
      }
      cancel
      keepsDraft
      onClose={closeModal}
      onSubmit={submit}
      actions={
        // A button that is disabled while it waits would drop the focus.
        <Button kind="primary" type="submit" class={styles.submit} aria-disabled={busy()}>
          {busy() ? components.waiting : words.submit}
        </Button>
      }
    >
      <Show when={restored()}>
        <p class={styles.restored}>
          {words.restored}
          <button type="button" class={styles.link} onClick={startOver}>
            {words.startOver}
          </button>
        </p>
      </Show>
      <div ref={fields} class={styles.fields} onKeyDown={(event) => event.key === "Enter" && (event.ctrlKey || event.metaKey) && submit()}>
        <For each={parts}>
          {(part, at) => (
            <Show when={inputOf(part)} fallback={part.type === 10 && <Markdown isPlain text={part.content} guildId={channels[open.channel_id]?.guild_id} />}>
              {(input) => (
                <Field
                  input={input()}
                  label={labelOf(part)}
                  hint={part.type === 18 ? part.description : undefined}
                  channelId={open.channel_id}
                  answer={answers()[at()] as Answer}
                  fault={faults()[at()] || fileTypeWords(part, answers()[at()] as Answer)}
                  onAnswer={(value) => answer(at(), value)}
                />
              )}
            </Show>
          )}
        </For>
      </div>
      <Show when={error()}>
        <p class="bad" role="alert" ref={(line) => queueMicrotask(() => line.scrollIntoView({ block: "nearest" }))}>
          {error()}
        </p>
      </Show>
    </Dialog>
  );
}
