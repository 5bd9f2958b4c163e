// The mail server with its test, and the settings for push services.
import { createSignal, type JSX, Show } from "solid-js";
import { consoleFrame } from "../../../i18n/console.ts";
import { consoleSettings } from "../../../i18n/consoleSettings.ts";
import { Button } from "../../../ui/Button.tsx";
import { TextField } from "../../../ui/Field.tsx";
import { attempt } from "../../../ui/toast.tsx";
import { Filters, Loaded, Page, Part } from "../pieces.tsx";
import { createSettings, SettingsForm } from "./SettingsForm.tsx";
import { createServer } from "./state.ts";
import { RestartNotice, TaskResult } from "./tasks.tsx";

const text = consoleSettings.mail;

export default function Mail(): JSX.Element {
  const server = createServer();
  const settings = createSettings(server.reload);
  const [address, setAddress] = createSignal("");
  return (
    <Page title={consoleFrame.names.mail} intro={text.intro}>
      <Loaded call={settings}>
        {(now) => (
          <>
            <SettingsForm settings={settings} title={text.server} names={["mail.server", "mail.sender", "mail.tls", "mail.port", "mail.user", "mail.password", "mail.text"]} />
            <Show when={now()["mail.server"].value}>
              <Part title={text.test}>
                <form onSubmit={(event) => (event.preventDefault(), void attempt(() => server.start("mail", { address: address() })))}>
                  <Filters>
                    <TextField type="email" label={text.to} required maxLength={254} autocomplete="email" onInput={(event) => setAddress(event.currentTarget.value)} />
                    <Button type="submit" icon="mail">
                      {text.send}
                    </Button>
                  </Filters>
                </form>
                <TaskResult server={server} names={["mail"]} />
              </Part>
            </Show>
            <SettingsForm settings={settings} title={text.push} names={["push.contact", "push.content"]} />
            <RestartNotice server={server} />
          </>
        )}
      </Loaded>
    </Page>
  );
}
