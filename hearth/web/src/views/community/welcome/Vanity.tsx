// The community's vanity address: an invite with a code of its own choice.
import { type JSX, Show } from "solid-js";
import { Loaded } from "../../../ui/loading/Loaded.tsx";
import { createResource } from "../../../ui/loading/resource.ts";
import { ownAuthority } from "../../../actions/console/setup.ts";
import { getVanity, saveVanity } from "../../../actions/community/welcome.ts";
import { addFieldWords } from "../../../core/api/refusals.ts";
import { inviteLink } from "../../../core/console/setup.ts";
import type { Id } from "../../../core/api/types.ts";
import { community } from "../../../i18n/community.ts";
import { welcoming } from "../../../i18n/welcoming.ts";
import { draftOf } from "../../../parts/shell/drafts.ts";
import { Button } from "../../../ui/Button.tsx";
import { copy } from "../../../ui/clipboard.ts";
import { TextField } from "../../../ui/Field.tsx";
import { loaded } from "../../../ui/loaded.ts";
import { sending } from "../../../ui/sending.ts";
import { say } from "../../../ui/toast.tsx";
import settings from "../../settings/Settings.module.css";
import { publicOrigin } from "../../../store/shell/origins.ts";

const text = welcoming.vanity;
addFieldWords(welcoming.refusals);

export default function Vanity(props: { guildId: Id }): JSX.Element {
  const [vanity, { mutate }] = createResource(() => props.guildId, getVanity);
  const code = draftOf(`${props.guildId}.vanity`, () => loaded(vanity)?.code ?? "");
  const { busy, error, send } = sending(async () => {
    if (!/^([a-z\d][a-z\d-]{0,30}[a-z\d])?$/i.test(code().trim())) throw new Error(text.invalid);
    mutate(await saveVanity(props.guildId, code().trim() || null));
    code.clear();
    say(community.saved);
  });
  const [authority] = createResource(ownAuthority);
  const link = () => inviteLink(code().trim().toLowerCase(), publicOrigin(), loaded(authority));
  return (
    <Loaded of={vanity}>
      {() => (
        <form
          class={settings.part}
          onSubmit={(event) => {
            event.preventDefault();
            void send();
          }}
        >
          <TextField label={text.label} maxlength="32" autocapitalize="none" spellcheck={false} hint={code() ? link() : text.hint} error={error()} value={code()} onInput={(event) => code.set(event.currentTarget.value)} />
          <Show when={loaded(vanity)?.code}>
            <p class="soft small">{text.uses({ count: loaded(vanity)?.uses ?? 0 })}</p>
          </Show>
          <div class={settings.actions}>
            <Button type="submit" busy={busy()} disabled={!code.changed()}>
              {community.save}
            </Button>
            <Show when={code() && !code.changed()}>
              <Button kind="quiet" icon="copy" onClick={() => void copy(link())}>
                {text.copy}
              </Button>
            </Show>
          </div>
        </form>
      )}
    </Loaded>
  );
}
