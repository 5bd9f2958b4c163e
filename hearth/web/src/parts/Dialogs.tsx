// Renders the open dialog. Each dialog is loaded when it is first opened.
import { type JSX, lazy, Match, Show, Suspense, Switch } from "solid-js";
import { channels } from "../store/channels.ts";
import { whenSettled } from "../store/settled.ts";
import { closeDialog, dialog, question } from "./dialogs.ts";
import { doomed, setDoomed } from "./messageMenu.ts";

const loadConfirm = () => import("./Confirm.tsx");
const Confirm = lazy(loadConfirm);
const loadDeleteMessage = () => import("./dialogs/DeleteMessage.tsx");
const DeleteMessage = lazy(loadDeleteMessage);
const AddGuild = lazy(() => import("./dialogs/AddGuild.tsx"));
const NewChannel = lazy(() => import("./dialogs/NewChannel.tsx"));
const EditChannel = lazy(() => import("./dialogs/EditChannel.tsx"));
const InvitePeople = lazy(() => import("./dialogs/InvitePeople.tsx"));
const Notifications = lazy(() => import("./dialogs/Notifications.tsx"));
const Mute = lazy(() => import("./dialogs/Mute.tsx"));
const Rename = lazy(() => import("./dialogs/Rename.tsx"));
const Act = lazy(() => import("./desk/Act.tsx"));
const Person = lazy(() => import("./desk/Person.tsx"));
const Access = lazy(() => import("./desk/Access.tsx"));
const ViewAs = lazy(() => import("./desk/ViewAs.tsx"));
const OldMessages = lazy(() => import("./claims/OldMessages.tsx"));
const StageTopic = lazy(() => import("./dialogs/StageTopic.tsx"));
const NewThread = lazy(() => import("./dialogs/NewThread.tsx"));
const EditThread = lazy(() => import("./dialogs/EditThread.tsx"));
const ThreadPeople = lazy(() => import("./dialogs/ThreadPeople.tsx"));
const Events = lazy(() => import("./events/Events.tsx"));
const NewMessage = lazy(() => import("./dialogs/NewMessage.tsx"));
const EditGroup = lazy(() => import("./dialogs/EditGroup.tsx"));
const AddPeople = lazy(() => import("./dialogs/AddPeople.tsx"));
const FriendName = lazy(() => import("./dialogs/FriendName.tsx"));
const SetStatus = lazy(() => import("./dialogs/SetStatus.tsx"));
const EditFolder = lazy(() => import("./dialogs/EditFolder.tsx"));
const Remind = lazy(() => import("./dialogs/Remind.tsx"));
const Reactors = lazy(() => import("./dialogs/Reactors.tsx"));
const AboutWebhook = lazy(() => import("./webhooks/AboutWebhook.tsx"));
const Arrival = lazy(() => import("./welcome/Arrival.tsx"));
const MyRequests = lazy(() => import("./welcome/MyRequests.tsx"));
const NewPoll = lazy(() => import("./polls/NewPoll.tsx"));
const Voters = lazy(() => import("./polls/Voters.tsx"));
const Forward = lazy(() => import("./copies/Forward.tsx"));
const Follow = lazy(() => import("./copies/Follow.tsx"));
const Soundboard = lazy(() => import("./soundboard/Soundboard.tsx"));
const ReportDialog = lazy(() => import("./cases/ReportDialog.tsx"));
const Keys = lazy(() => import("./dialogs/Keys.tsx"));
const Share = lazy(() => import("./share/Share.tsx"));

/** Return the open dialog if it is of this kind. */
function of<K extends NonNullable<ReturnType<typeof dialog>>["kind"]>(kind: K) {
  const now = dialog();
  return now?.kind === kind ? (now as Extract<NonNullable<ReturnType<typeof dialog>>, { kind: K }>) : null;
}

export function Dialogs(): JSX.Element {
  // A question must appear at once.
  whenSettled(() => Promise.all([loadConfirm(), loadDeleteMessage()]));
  return (
    <Suspense>
      <Switch>
        <Match when={of("add")}>
          <AddGuild onClose={closeDialog} />
        </Match>
        <Match when={of("channel")}>
          {(asked) => <NewChannel {...asked()} onClose={closeDialog} />}
        </Match>
        <Match when={of("edit")}>{(asked) => <EditChannel channelId={asked().channelId} onClose={closeDialog} />}</Match>
        <Match when={of("invite")}>{(asked) => <InvitePeople channelId={asked().channelId} onClose={closeDialog} />}</Match>
        <Match when={of("notify")}>
          {(asked) => <Notifications guildId={asked().guildId} channelId={asked().channelId} onClose={closeDialog} />}
        </Match>
        <Match when={of("mute")}>
          {(asked) => <Mute at={asked().at} guildId={asked().guildId} channelId={asked().channelId} onClose={closeDialog} />}
        </Match>
        <Match when={of("moderate")} keyed>
          {({ guildId, userId, what }) =>
            what === "rename" ? <Rename guildId={guildId} userId={userId} onClose={closeDialog} /> : <Act guildId={guildId} userIds={[userId]} what={what} onClose={closeDialog} />
          }
        </Match>
        <Match when={of("person")} keyed>{(asked) => <Person {...asked} onClose={closeDialog} />}</Match>
        <Match when={of("access")} keyed>{(asked) => <Access {...asked} onClose={closeDialog} />}</Match>
        <Match when={of("viewAs")} keyed>{(asked) => <ViewAs {...asked} onClose={closeDialog} />}</Match>
        <Match when={of("claim")} keyed>{(asked) => <OldMessages {...asked} onClose={closeDialog} />}</Match>
        <Match when={of("stage")}>{(asked) => <StageTopic channelId={asked().channelId} onClose={closeDialog} />}</Match>
        <Match when={channels[of("thread")?.channelId ?? ""]}>{(channel) => <NewThread channel={channel()} message={of("thread")?.message} onClose={closeDialog} />}</Match>
        <Match when={channels[of("editThread")?.channelId ?? ""]}>{(thread) => <EditThread thread={thread()} onClose={closeDialog} />}</Match>
        <Match when={channels[of("threadPeople")?.channelId ?? ""]}>{(thread) => <ThreadPeople thread={thread()} onClose={closeDialog} />}</Match>
        <Match when={of("events")} keyed>
          {(asked) => <Events {...asked} onClose={closeDialog} />}
        </Match>
        <Match when={of("dm")}>
          <NewMessage onClose={closeDialog} />
        </Match>
        <Match when={of("group")}>{(asked) => <EditGroup channelId={asked().channelId} onClose={closeDialog} />}</Match>
        <Match when={of("people")}>{(asked) => <AddPeople channelId={asked().channelId} onClose={closeDialog} />}</Match>
        <Match when={of("friend")}>{(asked) => <FriendName userId={asked().userId} onClose={closeDialog} />}</Match>
        <Match when={of("status")}>
          <SetStatus onClose={closeDialog} />
        </Match>
        <Match when={of("folder")}>{(asked) => <EditFolder folderId={asked().folderId} onClose={closeDialog} />}</Match>
        <Match when={of("remind")}>{(asked) => <Remind message={asked().message} onClose={closeDialog} />}</Match>
        <Match when={of("reactors")}>{(asked) => <Reactors message={asked().message} emoji={asked().emoji} onClose={closeDialog} />}</Match>
        <Match when={of("webhook")} keyed>
          {(asked) => <AboutWebhook message={asked.message} onClose={closeDialog} />}
        </Match>
        <Match when={of("poll")}>{(asked) => <NewPoll channelId={asked().channelId} onClose={closeDialog} />}</Match>
        <Match when={of("voters")}>{(asked) => <Voters message={asked().message} onClose={closeDialog} />}</Match>
        <Match when={of("forward")}>{(asked) => <Forward message={asked().message} onClose={closeDialog} />}</Match>
        <Match when={of("follow")}>{(asked) => <Follow channelId={asked().channelId} onClose={closeDialog} />}</Match>
        <Match when={of("soundboard")}>
          <Soundboard onClose={closeDialog} />
        </Match>
        <Match when={of("share")}>{(asked) => <Share shared={asked().shared} onClose={closeDialog} />}</Match>
        <Match when={of("welcome")} keyed>
          {(asked) => <Arrival {...asked} onClose={() => dialog() === asked && closeDialog()} />}
        </Match>
        <Match when={of("requests")}>{(asked) => <MyRequests guildId={asked().guildId} onClose={closeDialog} />}</Match>
        <Match when={of("report")} keyed>
          {(asked) => <ReportDialog {...asked} onClose={closeDialog} />}
        </Match>
        <Match when={of("keys")}>
          <Keys onClose={closeDialog} />
        </Match>
        <Match when={doomed()}>{(message) => <DeleteMessage message={message()} onClose={() => setDoomed(null)} />}</Match>
      </Switch>
      <Suspense>
        <Show when={question()} keyed>
          {(asked) => <Confirm question={asked} />}
        </Show>
      </Suspense>
    </Suspense>
  );
}
