// Renders the open dialog. Each dialog is loaded when it is first opened.
import { type JSX, Match, Show, Suspense, Switch } from "solid-js";
import { lazy } from "../../ui/loading/lazy.ts";
import { channels } from "../../store/guilds/channels.ts";
import { whenSettled } from "../../store/shell/settled.ts";
import { closeDialog, dialog, question } from "./dialogs.ts";
import { doomed, setDoomed } from "../messages/messageMenu.ts";

const loadConfirm = () => import("./Confirm.tsx");
const Confirm = lazy(loadConfirm);
const loadDeleteMessage = () => import("../messages/DeleteMessage.tsx");
const DeleteMessage = lazy(loadDeleteMessage);
const AddGuild = lazy(() => import("../guilds/AddGuild.tsx"));
const NewChannel = lazy(() => import("../guilds/channels/NewChannel.tsx"));
const EditChannel = lazy(() => import("../guilds/channels/EditChannel.tsx"));
const InvitePeople = lazy(() => import("../guilds/InvitePeople.tsx"));
const Notifications = lazy(() => import("../notifications/settings/Notifications.tsx"));
const Mute = lazy(() => import("../notifications/Mute.tsx"));
const Rename = lazy(() => import("../guilds/Rename.tsx"));
const Act = lazy(() => import("../moderation/members/Act.tsx"));
const Person = lazy(() => import("../moderation/members/Person.tsx"));
const Access = lazy(() => import("../moderation/members/Access.tsx"));
const ViewAs = lazy(() => import("../moderation/members/ViewAs.tsx"));
const OldMessages = lazy(() => import("../imports/OldMessages.tsx"));
const EditChannelStatus = lazy(() => import("../voice/EditChannelStatus.tsx"));
const EditAttachments = lazy(() => import("../messages/media/EditAttachments.tsx"));
const StageTopic = lazy(() => import("../voice/StageTopic.tsx"));
const NewThread = lazy(() => import("../threads/NewThread.tsx"));
const EditThread = lazy(() => import("../threads/EditThread.tsx"));
const ThreadPeople = lazy(() => import("../threads/ThreadPeople.tsx"));
const Events = lazy(() => import("../community/events/Events.tsx"));
const NewMessage = lazy(() => import("../messages/dms/NewMessage.tsx"));
const EditGroup = lazy(() => import("../messages/dms/EditGroup.tsx"));
const AddPeople = lazy(() => import("../messages/dms/AddPeople.tsx"));
const FriendName = lazy(() => import("../users/FriendName.tsx"));
const SetStatus = lazy(() => import("../users/SetStatus.tsx"));
const EditFolder = lazy(() => import("../guilds/EditFolder.tsx"));
const Remind = lazy(() => import("../messages/scheduled/Remind.tsx"));
const Reactors = lazy(() => import("../messages/reactions/Reactors.tsx"));
const AboutWebhook = lazy(() => import("../webhooks/AboutWebhook.tsx"));
const Arrival = lazy(() => import("../community/welcome/Arrival.tsx"));
const MyRequests = lazy(() => import("../community/welcome/MyRequests.tsx"));
const NewPoll = lazy(() => import("../messages/polls/NewPoll.tsx"));
const Voters = lazy(() => import("../messages/polls/Voters.tsx"));
const Forward = lazy(() => import("../messages/copies/Forward.tsx"));
const Follow = lazy(() => import("../messages/copies/Follow.tsx"));
const Soundboard = lazy(() => import("../voice/soundboard/Soundboard.tsx"));
const ReportDialog = lazy(() => import("../moderation/reports/ReportDialog.tsx"));
const Share = lazy(() => import("../messages/share/Share.tsx"));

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
        <Match when={of("channelStatus")} keyed>{(asked) => <EditChannelStatus {...asked} onClose={closeDialog} />}</Match>
        <Match when={of("attachments")} keyed>{(asked) => <EditAttachments {...asked} onClose={closeDialog} />}</Match>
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
