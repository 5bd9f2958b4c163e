// The newer bans and other restrictions that a restore has kept, each with a button to lift it.
import { createSignal, type JSX, Show } from "solid-js";
import { consoleCall } from "../../../actions/console/console.ts";
import type { Id } from "../../../core/api/types.ts";
import { consoleRestore } from "../../../i18n/consoleRestore.ts";
import { consoleSettings } from "../../../i18n/consoleSettings.ts";
import { Button } from "../../../ui/Button.tsx";
import { SelectField } from "../../../ui/Field.tsx";
import { say } from "../../../ui/toast.tsx";
import { ask, Buttons, createCall, createList, Paged, Part } from "../pieces.tsx";

const text = consoleRestore.restrictions;

type Kind = keyof typeof text.kinds;

interface Restriction {
  id: Id;
  kind: Kind;
  subject: string;
  changes: string[];
}

const SETTINGS: Record<string, { label: string; options?: Record<string, string> } | undefined> = consoleSettings.fields;

/** A setting has the name that the Settings page gives it. */
const subjectOf = ({ kind, subject }: Restriction) => (kind === "setting" && SETTINGS[subject]?.label) || subject;

/** Return the fields that differ from the backup, or a setting's value, which arrives as JSON. */
function detailsOf({ kind, subject, changes }: Restriction): string {
  if (kind !== "setting")
    return changes.map((name) => (name === "overwrites" ? text.permissions : name.replaceAll("_", " "))).join(", ");
  const value = JSON.parse(changes[0] ?? "null") as string | number | boolean | string[] | null;
  if (typeof value === "boolean") return value ? text.on : text.off;
  return SETTINGS[subject]?.options?.[String(value)] ?? String(value ?? "");
}

export function Restrictions(): JSX.Element {
  const totals = createCall<{ counts: Partial<Record<Kind, number>> }>("list_kept_restrictions", () => ({ limit: 1 }));
  const counts = () => Object.entries(totals.value()?.counts ?? {}) as [Kind, number][];
  const countOf = (wanted: string | null) =>
    counts().reduce((sum, [kind, count]) => sum + (!wanted || kind === wanted ? count : 0), 0);
  const [kind, setKind] = createSignal<string | null>(null);
  const list = createList<Restriction>(
    "list_kept_restrictions",
    "restrictions",
    () => ({ kind: kind() }),
    (last) => ({ after: last.id }),
  );
  const decide = async (decision: { lift: boolean; id?: Id; kind?: string | null }) => {
    let outdated = 0;
    try {
      for (let remaining = 1; remaining;) {
        const result = await consoleCall<{ outdated: number; remaining: number }>("decide_kept_restrictions", decision);
        outdated += result.outdated;
        remaining = result.remaining;
      }
    } finally {
      await totals.reload();
      if (!countOf(kind())) setKind(null);
      await list.reload();
    }
    if (outdated) say(text.outdated({ count: outdated }));
  };
  const decideAll = (lift: boolean) => {
    const count = countOf(kind());
    const words = lift
      ? { title: text.liftTitle({ count }), text: text.liftText, action: text.liftAll }
      : { title: text.keepTitle({ count }), text: text.keepText, action: text.keepAll, harmless: true };
    const decision = { lift, kind: kind() };
    ask({ ...words, run: () => decide(decision) });
  };
  const lift = (one: Restriction) =>
    ask({
      title: text.liftOneTitle,
      text: text.liftOneText({ kind: text.kinds[one.kind], subject: subjectOf(one) }),
      action: text.lift,
      run: () => decide({ lift: true, id: one.id }),
    });
  const options = (): [string, string][] => [
    ["", text.all({ count: countOf(null) })],
    ...counts().map(([one, count]): [string, string] => [one, text.counted({ kind: text.kinds[one], count })]),
  ];
  return (
    <Show when={counts().length}>
      <Part title={text.title} intro={text.intro}>
        <SelectField
          label={text.kind}
          value={kind() ?? ""}
          options={options()}
          onChange={(event) => setKind(event.currentTarget.value || null)}
        />
        <Buttons>
          <Button onClick={() => decideAll(true)}>{text.liftAll}</Button>
          <Button onClick={() => decideAll(false)}>{text.keepAll}</Button>
        </Buttons>
        <Paged
          label={text.title}
          list={list}
          nothing=""
          columns={[
            { title: text.subject, cell: (one) => <bdi>{subjectOf(one)}</bdi> },
            { title: text.kind, cell: (one) => text.kinds[one.kind] },
            { title: text.changes, cell: detailsOf },
            {
              cell: (one) => (
                <Button aria-label={text.liftOne({ subject: subjectOf(one) })} onClick={() => lift(one)}>
                  {text.lift}
                </Button>
              ),
            },
          ]}
        />
      </Part>
    </Show>
  );
}
