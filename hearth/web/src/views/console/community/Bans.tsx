// The bans of a community, in the console.
import { createSignal, type JSX, Show } from "solid-js";
import { consoleCall } from "../../../actions/console/console.ts";
import type { Id } from "../../../core/api/types.ts";
import { consoleCommunities as text } from "../../../i18n/consoleCommunities.ts";
import { consolePeople } from "../../../i18n/consolePeople.ts";
import { Button } from "../../../ui/Button.tsx";
import { TextField } from "../../../ui/Field.tsx";
import { ask, Buttons, createList, FormDialog, Paged } from "../pieces.tsx";
import { type CommunityDetails, type Named, PersonField, Who } from "../shared.tsx";
import { Presets } from "../../../ui/fields/Presets.tsx";

const words = text.bans;
const PERIODS: [seconds: string, words: string][] = [["0", words.periods.none], ["3600", words.periods.hour], ["86400", words.periods.day], ["604800", words.periods.week]];

export function Bans(props: { of: CommunityDetails; onChange: () => void }): JSX.Element {
  const guild = props.of.id;
  const [adding, setAdding] = createSignal(false);
  const list = createList<{ user: Named; reason: string | null }>("list_bans_as_operator", "bans", () => ({ guild }), (last) => ({ after: last.user.id }));
  const lift = (user: Named) => ask({ title: words.question({ name: user.username }), text: words.text, action: words.lift, harmless: true, run: () => consoleCall("remove_ban", { guild, user: user.id }).then(list.reload) });
  return (
    <>
      <Buttons>
        <Button icon="ban" onClick={() => setAdding(true)}>
          {words.add}
        </Button>
      </Buttons>
      <Paged
        label={text.tabs.bans}
        list={list}
        nothing={words.none}
        columns={[
          { title: text.name, cell: (one) => <Who of={one.user} /> },
          { title: words.reason, cell: (one) => one.reason },
          { cell: (one) => !one.user.imported && <Button onClick={() => lift(one.user)}>{words.lift}</Button> },
        ]}
      />
      <Show when={adding()}>
        <BanDialog guild={guild} onDone={() => (void list.reload(), props.onChange())} onClose={() => setAdding(false)} />
      </Show>
    </>
  );
}

/** Without a `user`, the dialog asks for one. */
export function BanDialog(props: { guild: Id; user?: Named; onDone?: () => void; onClose: () => void }): JSX.Element {
  const [user, setUser] = createSignal(props.user?.id ?? "");
  const [reason, setReason] = createSignal("");
  const [seconds, setSeconds] = createSignal(0);
  const run = () => consoleCall("add_ban", { guild: props.guild, user: user(), reason: reason().trim() || null, show_reason: true, delete_message_seconds: seconds() }).then(props.onDone);
  return (
    <FormDialog bad title={props.user ? words.of({ name: props.user.username }) : words.add} intro={words.intro} action={words.action} waiting={!user()} run={run} onClose={props.onClose}>
      <Show when={!props.user}>
        <PersonField label={consolePeople.person} value={user()} onInput={setUser} />
      </Show>
      <TextField label={words.reason} maxLength={512} autocomplete="off" onInput={(event) => setReason(event.currentTarget.value)} />
      <Presets label={words.messages} value={String(seconds())} options={PERIODS} onChange={(value) => setSeconds(Number(value))} />
    </FormDialog>
  );
}
