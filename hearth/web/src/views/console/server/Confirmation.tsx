// A button with which the operator vouches for the server's data or clock. Both let the server delete things again.
import { createSignal, type JSX, Show } from "solid-js";
import { consoleCall } from "../../../actions/console/console.ts";
import { full } from "../../../core/time/time.ts";
import { consoleServer } from "../../../i18n/consoleServer.ts";
import { now } from "../../../store/time/clock.ts";
import { Button } from "../../../ui/Button.tsx";
import { Switch } from "../../../ui/Field.tsx";
import { say } from "../../../ui/toast.tsx";
import { FormDialog } from "../pieces.tsx";
import type { Server } from "./state.ts";

const text = consoleServer.confirm;

interface Props {
  server: Server;
  subject: "data" | "clock";
  label: string;
}

export function ConfirmationButton(props: Props & { primary?: boolean }): JSX.Element {
  const [isAsking, setAsking] = createSignal(false);
  return (
    <>
      <Button kind={props.primary ? "primary" : "plain"} onClick={() => setAsking(true)}>
        {props.label}
      </Button>
      <Show when={isAsking()}>
        <Question {...props} onClose={() => setAsking(false)} />
      </Show>
    </>
  );
}

function Question(props: Props & { onClose: () => void }): JSX.Element {
  const { server, subject } = props;
  const words = text[subject];
  const [isSure, setSure] = createSignal(false);
  const explanation = () =>
    subject === "data" ? text.data.text({ host: location.host }) : text.clock.text({ time: full(now()) });
  const run = async () => {
    await consoleCall(subject === "data" ? "confirm_data" : "confirm_clock", {});
    say(words.done);
    await server.reload();
  };
  return (
    <FormDialog bad title={words.title} action={text.action} waiting={!isSure()} run={run} onClose={props.onClose}>
      <p>{explanation()}</p>
      <Switch label={words.sure} checked={isSure()} onChange={setSure} />
    </FormDialog>
  );
}
