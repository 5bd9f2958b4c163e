// Sets or clears a voice channel's status.
import { createSignal, type JSX } from "solid-js";
import { setChannelStatus } from "../../actions/voice/channelStatus.ts";
import type { Id } from "../../core/api/types.ts";
import { channelStatus as text } from "../../i18n/channelStatus.ts";
import { dialogs } from "../../i18n/dialogs.ts";
import { channelStatuses } from "../../store/voice/channelStatus.ts";
import { Button } from "../../ui/Button.tsx";
import { Dialog } from "../../ui/Dialog.tsx";
import { TextField } from "../../ui/Field.tsx";
import { sending } from "../../ui/sending.ts";

export default function EditChannelStatus(props: { channelId: Id; onClose: () => void }): JSX.Element {
  const [status, setStatus] = createSignal(channelStatuses[props.channelId] ?? "");
  const { busy, error, send } = sending(() => setChannelStatus(props.channelId, status()).then(props.onClose));
  return (
    <Dialog
      title={text.set}
      onClose={props.onClose}
      onSubmit={() => void send()}
      cancel
      actions={
        <Button type="submit" kind="primary" busy={busy()}>
          {dialogs.save}
        </Button>
      }
    >
      <TextField
        label={text.label}
        hint={text.hint}
        error={error()}
        maxlength="500"
        value={status()}
        onInput={(event) => setStatus(event.currentTarget.value)}
      />
    </Dialog>
  );
}
