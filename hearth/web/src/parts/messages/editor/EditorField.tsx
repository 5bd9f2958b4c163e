// The editor as a form field, with a label, a hint and a length limit.
import { createEffect, createUniqueId, type JSX } from "solid-js";
import { composer } from "../../../i18n/composer.ts";
import { Frame } from "../../../ui/Field.tsx";
import { slim } from "../../../ui/media.ts";
import { Editor, type EditorProps } from "./Editor.tsx";
import type { EditorModel } from "./model.ts";

interface Props extends EditorProps {
  label: string;
  hint?: string;
  error?: string;
  disabled?: boolean;
  /** The limit of the wire text, in which a mention is longer than its name. */
  maxLength?: number;
}

export function EditorField(props: Props): JSX.Element {
  const id = createUniqueId();
  let editor: EditorModel | undefined;
  const lengthError = () => {
    const count = Array.from(props.value.trim()).length;
    return props.maxLength && count > props.maxLength ? composer.tooLong({ count, limit: props.maxLength }) : "";
  };
  const error = () => lengthError() || props.error;
  createEffect(() => editor?.textarea().setCustomValidity(lengthError()));
  return (
    <Frame id={id} label={props.label} hint={props.hint} error={error()}>
      <Editor
        {...props}
        ref={(model) => {
          editor = model;
          props.ref?.(model);
        }}
        rows={props.rows ?? 2}
        stacked={slim() && props.channel !== undefined}
        attributes={{
          ...props.attributes,
          id,
          disabled: props.disabled,
          "aria-invalid": error() ? true : undefined,
          "aria-describedby": error() || props.hint ? `${id}-note` : undefined,
        }}
      />
    </Frame>
  );
}
