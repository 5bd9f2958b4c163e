// Change the nickname of a member.
import { createSignal, type JSX } from "solid-js";
import { rename } from "../../actions/guilds/guilds.ts";
import type { Id } from "../../core/api/types.ts";
import { dialogs } from "../../i18n/dialogs.ts";
import { memberOf, nameIn } from "../../store/guilds/guilds.ts";
import { myId } from "../../store/users/session.ts";
import { Button } from "../../ui/Button.tsx";
import { Dialog } from "../../ui/Dialog.tsx";
import { TextField } from "../../ui/Field.tsx";
import { attempt } from "../../ui/toast.tsx";

const text = dialogs.moderate;

export function Rename(props: { guildId: Id; userId: Id; onClose: () => void }): JSX.Element {
  const name = nameIn(props.guildId, props.userId);
  const initial = memberOf(props.guildId, props.userId)?.nick ?? "";
  const [nick, setNick] = createSignal(initial);
  const run = async () => {
    if (nick() !== initial) await rename(props.guildId, props.userId === myId() ? "@me" : props.userId, nick().trim() || null);
  };
  return (
    <Dialog
      title={text.rename.title({ name })}
      intro={text.rename.intro}
      cancel
      onClose={props.onClose}
      onSubmit={() => void attempt(run).then((done) => done && props.onClose())}
      actions={
        <Button type="submit" kind="primary">
          {text.rename.action}
        </Button>
      }
    >
      <TextField label={text.nickname} maxlength="32" value={nick()} onInput={(event) => setNick(event.currentTarget.value)} />
    </Dialog>
  );
}
