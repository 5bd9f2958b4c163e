// Lists the communities that the user has deleted or transferred, with a button to get each back.
import { For, type JSX, Show } from "solid-js";
import { eraseGuild, listFormerGuilds, restoreGuild } from "../../actions/guilds/formerGuilds.ts";
import type { FormerGuildObject } from "../../core/api/schema.ts";
import { stampWithin } from "../../core/time/time.ts";
import { formerGuilds as text } from "../../i18n/formerGuilds.ts";
import { draftOf } from "../../parts/shell/drafts.ts";
import { ProofDialog } from "../../parts/users/Proof.tsx";
import { today } from "../../store/time/clock.ts";
import { Button, IconButton } from "../../ui/Button.tsx";
import { createBackgroundResource } from "../../ui/loading/resource.ts";
import rows from "../../ui/Rows.module.css";
import { say } from "../../ui/toast.tsx";
import layout from "../settings/Settings.module.css";

export function FormerGuilds(): JSX.Element {
  const [guilds, { refetch }] = createBackgroundResource(listFormerGuilds);
  const shown = () => (guilds.error ? [] : (guilds.latest ?? []));
  return (
    <Show when={shown().length}>
      <section class={layout.part}>
        <h2>{text.title}</h2>
        <ul class={`${rows.rows} ${layout.ways}`} aria-label={text.title}>
          <For each={shown()}>{(guild) => <Row guild={guild} onChange={() => void refetch()} />}</For>
        </ul>
      </section>
    </Show>
  );
}

function Row(props: { guild: FormerGuildObject; onChange: () => void }): JSX.Element {
  const { guild, onChange } = props;
  const { id, name } = guild;
  const words = text[guild.reason];
  // As a draft, the dialog is open again after a proof at a provider.
  const asking = draftOf(`formerGuild.${id}`, () => "");
  const restore = async (password: string) => {
    await restoreGuild(id, password);
    say(words.done({ name }));
    onChange();
  };
  const erase = (password: string) => eraseGuild(id, password).then(onChange);
  return (
    <li>
      <span class="grow" id={`former-guild-${id}`}>
        <b>{name}</b>
        <span class="soft small">{words.until({ time: stampWithin(Date.parse(guild.expires_at), today()) })}</span>
      </span>
      <Button aria-describedby={`former-guild-${id}`} onClick={() => asking.set("restore")}>
        {words.action}
      </Button>
      <Show when={guild.reason === "deleted"}>
        <IconButton
          icon="trash"
          label={text.erase.action}
          aria-describedby={`former-guild-${id}`}
          onClick={() => asking.set("erase")}
        />
      </Show>
      <Show when={asking() === "restore"}>
        <ProofDialog
          title={words.question({ name })}
          intro={words.intro}
          action={words.action}
          run={restore}
          onClose={() => asking.clear()}
        />
      </Show>
      <Show when={asking() === "erase"}>
        <ProofDialog
          bad
          title={text.erase.question({ name })}
          intro={text.erase.intro}
          action={text.erase.action}
          run={erase}
          onClose={() => asking.clear()}
        />
      </Show>
    </li>
  );
}
