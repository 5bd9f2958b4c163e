// Explains why a member has a permission in a channel or lacks it, in the console.
import { createSignal, For, type JSX, Show } from "solid-js";
import { consoleCall } from "../../../actions/console/console.ts";
import { consoleCommunities as text } from "../../../i18n/consoleCommunities.ts";
import { consolePeople } from "../../../i18n/consolePeople.ts";
import { GROUPS, wordsOf } from "../../../parts/guilds/roles/permissionWords.ts";
import { Button } from "../../../ui/Button.tsx";
import { SelectField } from "../../../ui/Field.tsx";
import { attempt } from "../../../ui/toast.tsx";
import { Filters, Part } from "../pieces.tsx";
import styles from "../shared.module.css";
import { ChannelField, channelsOf, type CommunityDetails, PersonField } from "../shared.tsx";

const words = text.why;
const PERMISSIONS = GROUPS.flatMap(([, some]) => some).map((name): [string, string] => [name, wordsOf(name)]);

export function Why(props: { of: CommunityDetails }): JSX.Element {
  const [user, setUser] = createSignal("");
  const [channel, setChannel] = createSignal(channelsOf(props.of)[0]?.id ?? "");
  const [permission, setPermission] = createSignal("VIEW_CHANNEL");
  const [answer, setAnswer] = createSignal<{ allowed: boolean; because: string[] }>();
  const check = (event: SubmitEvent) => {
    event.preventDefault();
    void attempt(async () => setAnswer(await consoleCall<{ allowed: boolean; because: string[] }>("explain_permission", { user: user(), channel: channel(), permission: permission() })));
  };
  return (
    <>
      <p class="soft">{words.intro}</p>
      <form onSubmit={check} onInput={() => setAnswer()}>
        <Filters>
          <PersonField label={consolePeople.person} value={user()} onInput={setUser} />
          <ChannelField of={props.of} value={channel()} onChange={setChannel} />
          <SelectField label={words.permission} value="VIEW_CHANNEL" options={PERMISSIONS} onChange={(event) => setPermission(event.currentTarget.value)} />
          <Button type="submit">{words.check}</Button>
        </Filters>
      </form>
      <div role="status">
        <Show when={answer()}>
          {(one) => (
            <Part title={one().allowed ? words.allowed : words.denied}>
              <ol class={styles.reasons} lang="en">
                <For each={one().because}>{(reason) => <li>{reason}</li>}</For>
              </ol>
            </Part>
          )}
        </Show>
      </div>
    </>
  );
}
