// The parts of a person's page that get an intruder out: securing the account, what is left, and the history.
import { createSignal, For, type JSX, Show } from "solid-js";
import { consoleCall } from "../../actions/console/console.ts";
import type { ReviewItem, ReviewObject, SecurityEventObject } from "../../core/api/schema.ts";
import { consolePeople as text } from "../../i18n/consolePeople.ts";
import { secureAccount } from "../../i18n/secureAccount.ts";
import { securityEvents } from "../../i18n/securityEvents.ts";
import { deviceName } from "../../parts/users/deviceName.ts";
import { eventTitle, itemKind, itemName, itemNote } from "../../parts/users/securityWords.ts";
import { myId } from "../../store/users/session.ts";
import { Button } from "../../ui/Button.tsx";
import { LinkDialog } from "./PasswordLink.tsx";
import type { Account } from "./Person.tsx";
import { ask, createCall, createList, FormDialog, Link, Loaded, Paged, Part, Table, Tag } from "./pieces.tsx";
import { When } from "./shared.tsx";

const { review } = secureAccount;

interface Secured {
  link: string;
  ended: ReviewItem[];
}

/** Each change reloads the account, and with it this list and the history. */
export function Access(props: { of: Account; onChange: () => void }): JSX.Element {
  const found = createCall<ReviewObject>("review_user", () => ({ user: props.of.id }));
  const [securing, setSecuring] = createSignal(false);
  const remove = (item: ReviewItem) =>
    ask({
      title: review.question({ name: itemName(item) }),
      text: (item.type !== "former_email" && itemNote(item)) || text.access.removeText,
      action: review.remove,
      run: () => consoleCall("remove_user_item", { user: props.of.id, type: item.type, id: item.id }).then(props.onChange),
    });
  // Operators secure their own account in their settings. Here, it would end the session before the link appears.
  const secure = (
    <Show when={props.of.id !== myId()}>
      <Button icon="shield" onClick={() => setSecuring(true)}>
        {text.secure.action}
      </Button>
    </Show>
  );
  return (
    <Part title={text.access.title} intro={text.access.intro} actions={secure}>
      <Loaded call={found}>
        {(got) => (
          <Table
            label={text.access.title}
            rows={got().items}
            nothing={review.none}
            columns={[
              {
                title: text.name,
                cell: (item) => (
                  <>
                    {item.type === "operator" ? <Link to={`people/${item.id}`}>{item.name}</Link> : itemName(item)}{" "}
                    {item.recent && <Tag tone="warn">{review.recent}</Tag>}
                  </>
                ),
              },
              { title: text.access.kind, cell: (item) => [itemKind(item), item.place].filter(Boolean).join(" · ") },
              { title: text.created, cell: (item) => item.created_at && <When at={item.created_at} clock /> },
              {
                cell: (item) => (
                  <Show when={item.removable}>
                    <Button aria-label={review.removeNamed({ name: itemName(item) })} onClick={() => remove(item)}>
                      {review.remove}
                    </Button>
                  </Show>
                ),
              },
            ]}
          />
        )}
      </Loaded>
      <Show when={securing()}>
        <Secure
          of={props.of}
          onClose={() => {
            setSecuring(false);
            props.onChange();
          }}
        />
      </Show>
    </Part>
  );
}

function Secure(props: { of: Account; onClose: () => void }): JSX.Element {
  const { id, username: name } = props.of;
  const [secured, setSecured] = createSignal<Secured>();
  const run = async () => setSecured(await consoleCall<Secured>("secure_user", { user: id }));
  const question = () => (
    <FormDialog
      bad
      title={text.secure.title({ name })}
      intro={text.secure.intro}
      action={text.secure.action}
      run={run}
      onClose={() => secured() || props.onClose()}
    >
      <p class="soft small">{text.secure.hint}</p>
    </FormDialog>
  );
  return (
    <Show when={secured()} fallback={question()}>
      {(result) => (
        <LinkDialog name={name} link={result().link} onClose={props.onClose}>
          <Show when={result().ended.length}>
            <h3>{review.ended}</h3>
            <ul>
              <For each={result().ended}>{(item) => <li>{[itemKind(item), item.name].filter(Boolean).join(" · ")}</li>}</For>
            </ul>
          </Show>
        </LinkDialog>
      )}
    </Show>
  );
}

export function History(props: { of: Account }): JSX.Element {
  const events = createList<SecurityEventObject>(
    "list_user_history",
    "events",
    () => ({ user: props.of.id }),
    (last) => ({ before: last.id }),
  );
  return (
    <Part title={securityEvents.title} intro={securityEvents.intro}>
      <Paged
        label={securityEvents.title}
        list={events}
        nothing={securityEvents.none}
        columns={[
          { title: text.log.what, cell: eventTitle },
          { title: text.sessions.device, cell: (event) => (event.os || event.platform) && deviceName(event) },
          { title: text.log.when, cell: (event) => <When at={event.created_at} clock /> },
        ]}
      />
    </Part>
  );
}
