// In place of a page that would log in to another account: the user logs out first, or stays.
import { type JSX, Show } from "solid-js";
import { entry } from "../../../i18n/entry.ts";
import { DialogHost } from "../../../parts/shell/DialogHost.tsx";
import { askToLogOut } from "../../../parts/users/askToLogOut.ts";
import { session } from "../../../store/users/session.ts";
import { Button } from "../../../ui/Button.tsx";
import { Card } from "./Card.tsx";

const text = entry.loggedIn;

export function AlreadyLoggedIn(props: { intro: string }): JSX.Element {
  return (
    <>
      <Card title={session.me ? text.title({ name: session.me.username }) : text.unnamed} intro={props.intro}>
        {/* Only a known account can be asked about its drafts. */}
        <Show when={session.me}>
          <Button kind="primary" wide onClick={askToLogOut}>
            {text.logOut}
          </Button>
        </Show>
        {/* A load also picks up the session of another tab. */}
        <Button wide onClick={() => location.replace("/")}>
          {text.stay}
        </Button>
      </Card>
      <DialogHost />
    </>
  );
}
