// The inputs of a modal, each with its label, its hint and its error.
import { createUniqueId, For, type JSX, Show } from "solid-js";
import { Dynamic } from "solid-js/web";
import type { ColorPicker, FileUpload, Group, Input, TextInput } from "../../../core/bots/components.ts";
import { bytes } from "../../../core/time/duration.ts";
import { type Answer, isRequired, lengthOf, MOST_TEXT, parseColor, rangeOf } from "../../../core/bots/modals.ts";
import { acceptedTypes } from "../../../core/bots/fileTypes.ts";
import type { Id } from "../../../core/api/types.ts";
import { hexColor } from "../../../core/users/profile.ts";
import { components } from "../../../i18n/components.ts";
import { Button, IconButton } from "../../../ui/Button.tsx";
import usual from "../../../ui/Field.module.css";
import { Icon } from "../../../ui/Icon.tsx";
import styles from "./Modal.module.css";
import { rangeWords, SelectBox } from "./SelectBox.tsx";

const words = components.modal;

interface Asked {
  input: Input;
  label: string;
  hint?: string;
  channelId: Id;
  answer: Answer;
  fault?: string;
  onAnswer: (answer: Answer) => void;
}

/** `id` is the control's. The label and the notes have IDs that begin with it. */
type Control<T> = { id: string; input: T; field: Asked };

const notesOf = (id: string) => `${id}-hint ${id}-fault`;

export function Field(props: Asked): JSX.Element {
  const id = createUniqueId();
  const { input } = props;
  const control = () => {
    switch (input.type) {
      case 4:
        return <Writing id={id} input={input} field={props} />;
      case 19:
        return <Files id={id} input={input} field={props} />;
      case 21:
      case 22:
        return <Options id={id} input={input} field={props} />;
      case 23:
        return null;
      case 28:
        return <Color id={id} input={input} field={props} />;
      default:
        return (
          <SelectBox
            select={input}
            channelId={props.channelId}
            values={props.answer as string[]}
            least={isRequired(input) && input.max_values === 1 ? 1 : 0}
            labelId={`${id}-label`}
            noteId={notesOf(id)}
            invalid={Boolean(props.fault)}
            onChoose={props.onAnswer}
          />
        );
    }
  };
  return (
    <div class={styles.field} data-wrong={Boolean(props.fault)}>
      <label id={`${id}-label`} for={id} class={input.type === 23 ? styles.option : styles.label}>
        <Show when={input.type === 23}>
          <input id={id} type="checkbox" aria-describedby={notesOf(id)} checked={props.answer === true} onChange={(event) => props.onAnswer(event.currentTarget.checked)} />
        </Show>
        <bdi>{props.label}</bdi>{" "}
        <Show when={input.type !== 23 && !isRequired(input)}>
          <span class={styles.optional}>{words.optional}</span>
        </Show>
      </label>
      <p id={`${id}-hint`} class={usual.hint} dir="auto">
        {props.hint}
      </p>
      {control()}
      <p id={`${id}-fault`} class={`${usual.error} ${styles.fault}`}>
        {props.fault}
      </p>
    </div>
  );
}

/** A text may grow beyond its limit, so that a paste loses nothing. The counter shows that. */
function Writing(props: Control<TextInput>): JSX.Element {
  const { id, input, field } = props;
  const most = input.max_length ?? MOST_TEXT;
  const count = () => lengthOf(field.answer as string);
  return (
    <div class={styles.writing}>
      <Dynamic
        component={input.style === 2 ? "textarea" : "input"}
        id={id}
        class={usual.input}
        dir="auto"
        autocomplete="off"
        placeholder={input.placeholder}
        aria-required={isRequired(input)}
        aria-invalid={field.fault || count() > most ? true : undefined}
        aria-describedby={`${notesOf(id)} ${id}-count`}
        value={field.answer as string}
        onInput={(event: { currentTarget: { value: string } }) => field.onAnswer(event.currentTarget.value)}
      />
      <span id={`${id}-count`} class={styles.counter} data-over={count() > most}>
        <Show when={input.style === 2 || input.max_length || count() > most}>{words.counter({ count: count(), most })}</Show>
      </span>
    </div>
  );
}

function Options(props: Control<Group>): JSX.Element {
  const { id, input, field } = props;
  const single = input.type === 21;
  const [least, most] = rangeOf(input);
  const values = () => field.answer as string[];
  const set = (value: string, on: boolean) => field.onAnswer(single ? [value] : on ? [...values(), value] : values().filter((one) => one !== value));
  return (
    <div role={single ? "radiogroup" : "group"} aria-labelledby={`${id}-label`} aria-describedby={notesOf(id)}>
      <Show when={!single && (least > 1 || most < input.options.length)}>
        <p class={usual.hint}>{rangeWords(least, most)}</p>
      </Show>
      <For each={input.options}>
        {(option) => (
          <label class={styles.option}>
            <input type={single ? "radio" : "checkbox"} name={id} checked={values().includes(option.value)} onChange={(event) => set(option.value, event.currentTarget.checked)} />
            <span>
              <bdi>{option.label}</bdi>
              <Show when={option.description}>{(text) => <bdi class="soft small">{text()}</bdi>}</Show>
            </span>
          </label>
        )}
      </For>
      <Show when={single && !isRequired(input)}>
        <button type="button" class={styles.link} onClick={() => field.onAnswer([])}>
          {words.clear}
        </button>
      </Show>
    </div>
  );
}

/** The browser's picker reports only changes, so an empty field must not start at a likely choice, such as black. */
const PICKER_START = "#808080";

/** The browser's picker can't be empty, and is hard to use without a pointer. The text is thus the answer. */
function Color(props: Control<ColorPicker>): JSX.Element {
  const { id, input, field } = props;
  const text = () => field.answer as string;
  const color = () => hexColor(parseColor(text()));
  return (
    <div class={styles.color}>
      <span class={styles.swatch} style={{ background: color() }}>
        <input
          type="color"
          aria-label={words.pickColor({ label: field.label })}
          aria-describedby={notesOf(id)}
          value={color() ?? PICKER_START}
          onInput={(event) => field.onAnswer(event.currentTarget.value)}
        />
        <Show when={!color()}>
          <Icon name="palette" />
        </Show>
      </span>
      <input
        id={id}
        class={usual.input}
        dir="ltr"
        autocomplete="off"
        autocapitalize="off"
        spellcheck={false}
        aria-required={isRequired(input)}
        aria-invalid={field.fault ? true : undefined}
        aria-describedby={notesOf(id)}
        value={text()}
        onInput={(event) => field.onAnswer(event.currentTarget.value)}
      />
      <Show when={!isRequired(input)}>
        <IconButton icon="close" label={words.clear} onClick={() => field.onAnswer("")} />
      </Show>
    </div>
  );
}

function Files(props: Control<FileUpload>): JSX.Element {
  const { id, input, field } = props;
  const [, most] = rangeOf(input);
  const files = () => field.answer as File[];
  let picker!: HTMLInputElement;
  let frame!: HTMLDivElement;
  const add = (more: FileList | null | undefined) => more?.length && field.onAnswer(most === 1 ? [more[0] as File] : [...files(), ...more]);
  const remove = (file: File) => {
    frame.querySelector("button")?.focus();
    field.onAnswer(files().filter((one) => one !== file));
  };
  const drop = (event: DragEvent) => {
    // The channel behind the form must not take the files.
    event.preventDefault();
    event.stopPropagation();
    if (event.type === "drop") add(event.dataTransfer?.files);
  };
  return (
    <div ref={frame} class={styles.files} role="group" aria-labelledby={`${id}-label`} onDragEnter={drop} onDragOver={drop} onDrop={drop}>
      <Button icon="clip" aria-describedby={notesOf(id)} onClick={() => picker.click()}>
        {words.addFiles({ count: most })}
      </Button>
      <input
        ref={picker}
        id={id}
        type="file"
        accept={acceptedTypes(input)}
        hidden
        tabindex="-1"
        multiple={most > 1}
        // Closing the browser's picker sends this event, which would close the dialog too.
        on:cancel={(event) => event.stopPropagation()}
        onChange={() => {
          add(picker.files);
          picker.value = "";
        }}
      />
      <For each={files()}>
        {(file) => (
          <p class={styles.file}>
            <bdi class="cut grow">{file.name}</bdi>
            <span class="soft small">{bytes(file.size)}</span>
            <IconButton icon="close" label={words.removeFile({ name: file.name })} onClick={() => remove(file)} />
          </p>
        )}
      </For>
    </div>
  );
}
