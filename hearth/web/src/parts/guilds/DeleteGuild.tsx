// Asks the owner for the community's name and a proof of their identity, and deletes it.
import { createSignal, type JSX } from "solid-js";
import { deleteGuild } from "../../actions/guilds/guilds.ts";
import type { Id } from "../../core/api/types.ts";
import { dialogs } from "../../i18n/dialogs.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { TextField } from "../../ui/Field.tsx";
import { closeDialog } from "../shell/dialogs.ts";
import { goHome } from "../shell/pages.ts";
import { ProofDialog } from "../users/Proof.tsx";

const text = dialogs.confirm.community;

export function DeleteGuild(props: { guildId: Id }): JSX.Element {
  const { guildId } = props;
  const name = guilds[guildId]?.name ?? "";
  const [typed, setTyped] = createSignal("");
  const run = async (password: string) => {
    await deleteGuild(guildId, password);
    goHome({ replace: true });
  };
  return (
    <ProofDialog
      bad
      title={text.title({ name })}
      intro={text.text}
      action={text.action}
      waiting={typed().trim() !== name.trim()}
      run={run}
      onClose={closeDialog}
    >
      <TextField
        label={dialogs.confirm.type({ name })}
        autocomplete="off"
        value={typed()}
        onInput={(event) => setTyped(event.currentTarget.value)}
      />
    </ProofDialog>
  );
}
