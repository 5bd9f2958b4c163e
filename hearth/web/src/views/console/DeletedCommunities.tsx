// The console's list of deleted communities that can still be restored.
import { createSignal, type JSX, Show } from "solid-js";
import { consoleCall } from "../../actions/console/console.ts";
import type { FormerGuildObject, FormerGuildsObject } from "../../core/api/schema.ts";
import { consoleCommunities } from "../../i18n/consoleCommunities.ts";
import { formerGuilds as text } from "../../i18n/formerGuilds.ts";
import { Button } from "../../ui/Button.tsx";
import { navigate } from "../../ui/router.ts";
import { ask, Buttons, createCall, FormDialog, Part, Table } from "./pieces.tsx";
import { PersonField, When } from "./shared.tsx";

export function DeletedCommunities(): JSX.Element {
  const deleted = createCall<FormerGuildsObject>("list_deleted_guilds");
  const [restoring, setRestoring] = createSignal<FormerGuildObject>();
  const erase = ({ id, name }: FormerGuildObject) =>
    ask({
      title: text.erase.question({ name }),
      text: text.erase.intro,
      action: text.erase.action,
      typed: name,
      run: () => consoleCall("erase_guild_as_operator", { guild: id }).then(deleted.reload),
    });
  const buttons = (guild: FormerGuildObject) => (
    <Buttons>
      <Button onClick={() => setRestoring(guild)}>{text.deleted.action}</Button>
      <Button kind="bad" onClick={() => erase(guild)}>
        {text.erase.action}
      </Button>
    </Buttons>
  );
  return (
    <Show when={deleted.value()?.guilds.length}>
      <Part title={text.console.title}>
        <Table
          label={text.console.title}
          rows={deleted.value()?.guilds ?? []}
          nothing=""
          columns={[
            { title: consoleCommunities.name, cell: (guild) => guild.name },
            { title: text.console.until, cell: (guild) => <When at={guild.expires_at} /> },
            { cell: buttons },
          ]}
        />
      </Part>
      <Show when={restoring()} keyed>
        {(guild) => <Restore guild={guild} onClose={() => setRestoring()} />}
      </Show>
    </Show>
  );
}

function Restore(props: { guild: FormerGuildObject; onClose: () => void }): JSX.Element {
  const { id, name } = props.guild;
  const [owner, setOwner] = createSignal("");
  const run = async () => {
    await consoleCall("restore_guild_as_operator", { guild: id, owner: owner() || null });
    navigate(`/console/communities/${id}`);
  };
  return (
    <FormDialog
      title={text.deleted.question({ name })}
      intro={text.deleted.intro}
      action={text.deleted.action}
      run={run}
      onClose={props.onClose}
    >
      <PersonField optional label={text.console.owner} value={owner()} onInput={setOwner} />
    </FormDialog>
  );
}
