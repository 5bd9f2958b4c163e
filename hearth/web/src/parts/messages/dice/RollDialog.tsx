// The form of a dice roll. It sends the command that a person could have typed.
import { createSignal, type JSX } from "solid-js";
import type { Written } from "../../../actions/messages/send.ts";
import { dice } from "../../../i18n/dice.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { TextField } from "../../../ui/Field.tsx";
import { type Preset, Presets, WithPresets } from "../../../ui/fields/Presets.tsx";
import { touch } from "../../../ui/media.ts";

const text = dice.form;

const COMMON_DICE = ["d4", "d6", "2d6", "d8", "d10", "d12", "d20", "d100"].map((name): Preset => [name, name]);

/** Players roll the same dice all evening. */
let lastNotation = "d20";

export default function RollDialog(props: { onSend: (written: Written) => void; onClose: () => void }): JSX.Element {
  const [notation, setNotation] = createSignal(lastNotation);
  const [mode, setMode] = createSignal("");
  const [label, setLabel] = createSignal("");
  const roll = () => {
    if (!notation().trim()) return;
    lastNotation = notation().trim();
    const words = ["/roll", mode(), lastNotation, label().trim() && `# ${label().trim()}`];
    props.onSend({ content: words.filter(Boolean).join(" ") });
    props.onClose();
  };
  return (
    <Dialog
      title={text.title}
      cancel
      onClose={props.onClose}
      onSubmit={roll}
      actions={
        // A phone's keyboard would cover the common dice.
        <Button type="submit" kind="primary" autofocus={touch()} disabled={!notation().trim()}>
          {text.roll}
        </Button>
      }
    >
      <WithPresets>
        <TextField
          label={text.dice}
          hint={text.hint}
          maxlength="100"
          autocomplete="off"
          autocapitalize="off"
          spellcheck={false}
          value={notation()}
          onInput={(event) => setNotation(event.currentTarget.value)}
        />
        <Presets plain label={text.common} options={COMMON_DICE} value={notation()} onChange={setNotation} />
      </WithPresets>
      <Presets
        plain
        label={text.mode}
        options={[
          ["", text.normal],
          ["adv", text.advantage],
          ["dis", text.disadvantage],
        ]}
        value={mode()}
        onChange={setMode}
      />
      <TextField
        label={text.label}
        maxlength="200"
        autocomplete="off"
        value={label()}
        onInput={(event) => setLabel(event.currentTarget.value)}
      />
    </Dialog>
  );
}
