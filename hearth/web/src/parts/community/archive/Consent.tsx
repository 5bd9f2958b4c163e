// The user's choice of which messages each community may show on the web.
import { createMemo, Index, type JSX, Show } from "solid-js";
import { listConsents, setConsent } from "../../../actions/community/archive.ts";
import type { ArchiveConsentObject } from "../../../core/api/schema.ts";
import { archive as text } from "../../../i18n/archive.ts";
import { consentVersion } from "../../../store/community/archive.ts";
import { channels } from "../../../store/guilds/channels.ts";
import { SelectField } from "../../../ui/Field.tsx";
import { loaded } from "../../../ui/loaded.ts";
import { createResource } from "../../../ui/loading/resource.ts";
import { attempt } from "../../../ui/toast.tsx";

// Arrow keys save each option that they pass, so opting out must not pass "all".
const CHOICES = ["all", "new", "none"] as const;

/** Load the choices, and follow changes to them and to the set of published channels. */
export function createConsents(): () => ArchiveConsentObject[] {
  const version = createMemo(() => `${consentVersion()}/${Object.values(channels).filter((channel) => channel.archive).length}`);
  const [consents] = createResource(version, listConsents);
  return () => loaded(consents) ?? [];
}

export function ConsentField(props: { label: string; consent: ArchiveConsentObject }): JSX.Element {
  // Unlike a prop, a memo can still be read after the field is gone.
  const saved = createMemo(() => props.consent.choice);
  const save = async (select: HTMLSelectElement) => {
    // A failed opt-out must not look saved.
    if (!(await attempt(() => setConsent(props.consent.guild_id, select.value)))) select.value = saved();
  };
  return (
    <SelectField
      label={props.label}
      hint={`${text.choices.all}: ${text.allHint}`}
      options={CHOICES.map((choice) => [choice, text.choices[choice]])}
      value={props.consent.choice}
      onChange={(event) => void save(event.currentTarget)}
    />
  );
}

export function ConsentList(): JSX.Element {
  const consents = createConsents();
  return (
    <Show when={consents().length}>
      <h2>{text.choice}</h2>
      <p class="soft">{text.choiceHint}</p>
      <Index each={consents()}>{(consent) => <ConsentField label={consent().guild_name} consent={consent()} />}</Index>
    </Show>
  );
}
