// The page of a guest link: the lobby, then the call, then how the visit has ended.
import { createEffect, createSignal, type JSX, Match, on, Show, Suspense, Switch } from "solid-js";
import { followVisit, type Outcome, outcome, setOutcome, visit } from "../../../actions/voice/guests/visit.ts";
import { call } from "../../../i18n/call.ts";
import { guests as text } from "../../../i18n/guests.ts";
import { Placeholder } from "../../../parts/shell/LoadStatus.tsx";
import { channels } from "../../../store/guilds/channels.ts";
import { session } from "../../../store/users/session.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { lazy } from "../../../ui/loading/lazy.ts";
import { hash, navigate, path } from "../../../ui/router.ts";
import { Card } from "../../users/auth/Card.tsx";
import { GuestCall } from "./GuestCall.tsx";
import { Lobby } from "./Lobby.tsx";
import { Stay } from "./Stay.tsx";

const VoiceSettings = lazy(() => import("../VoiceSettings.tsx"));

export default function Guest(): JSX.Element {
  const home = path();
  const code = home.split("/")[2] ?? "";
  const [dialog, setDialog] = createSignal<"stay" | "devices">();
  const channel = () => session.phase === "in" && channels[visit()?.channelId ?? ""];
  // The address has the outcome, so that a reload shows it although nothing is stored.
  if (!visit() && Object.hasOwn(text.outcomes, hash())) setOutcome(hash() as Outcome);
  followVisit(code);
  createEffect(
    on([path, outcome], ([at, how]) => {
      // A guest has no other pages. The call's menus lead to the one that a dialog replaces.
      navigate(how ? `${home}#${how}` : home, { replace: true });
      if (at === "/settings/voice") setDialog("devices");
      else if (how) setDialog();
    }),
  );
  return (
    <>
      <Switch fallback={<Lobby code={code} />}>
        <Match when={outcome()} keyed>
          {(how) => <Ended how={how} />}
        </Match>
        <Match when={channel()}>{(open) => <GuestCall channel={open()} onStay={() => setDialog("stay")} />}</Match>
        <Match when={visit()?.stage === "admitted"}>
          <main class="splash">
            <Placeholder />
          </main>
        </Match>
      </Switch>
      {/* This outlasts the guest's session, which ends before the member's begins. */}
      <Show when={dialog() === "stay"}>
        <Stay onClose={() => setDialog()} />
      </Show>
      <Show when={dialog() === "devices"}>
        <Dialog page keepsDraft title={call.settings} onClose={() => setDialog()}>
          <Suspense fallback={<Placeholder />}>
            <VoiceSettings />
          </Suspense>
        </Dialog>
      </Show>
    </>
  );
}

function Ended(props: { how: Outcome }): JSX.Element {
  return (
    <Card {...text.outcomes[props.how]}>
      <Show when={props.how !== "expired" && props.how !== "member"}>
        <Button wide onClick={() => setOutcome()}>
          {text.again}
        </Button>
      </Show>
    </Card>
  );
}
