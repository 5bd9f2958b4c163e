// The setup page's connection check, which tells a closed port, CGNAT and a tunnel apart.
import { createSignal, type JSX, onMount, Show } from "solid-js";
import { checkNetwork } from "../../../actions/console/setup.ts";
import type { NetworkCheck, Problem } from "../../../core/console/setup.ts";
import { setup } from "../../../i18n/setup.ts";
import { Button } from "../../../ui/Button.tsx";
import { TextField } from "../../../ui/Field.tsx";
import { hash } from "../../../ui/router.ts";
import { Note } from "./SetupParts.tsx";

function explain(check: NetworkCheck): string {
  const text = setup.network;
  const port = String(check.port);
  return {
    local: text.local,
    open: text.open,
    tunnel: check.responds ? text.tunnel : text.tunnelDown,
    closed_port: text.closedPort({ port, address: check.local_address }),
    cgnat: text.cgnat,
    double_nat: text.doubleNat({ port, address: check.router_address }),
    upstream_nat: text.upstreamNat,
    wrong_dns: text.wrongDns,
    unknown: text.unknown,
  }[check.diagnosis];
}

/** The children are port forwarding advice, which is hidden behind CGNAT. */
export function ConnectionCheck(props: { immediate?: boolean; children?: JSX.Element }): JSX.Element {
  const [result, setResult] = createSignal<NetworkCheck>();
  const [problem, setProblem] = createSignal<Problem>();
  const [address, setAddress] = createSignal("");
  const [needsAddress, setNeedsAddress] = createSignal(false);
  const [busy, setBusy] = createSignal(false);
  const run = async () => {
    setBusy(true);
    const response = await checkNetwork(hash(), address().trim());
    setBusy(false);
    const check = typeof response === "string" ? undefined : (response.network ?? undefined);
    setProblem(typeof response === "string" ? response : undefined);
    setResult(check);
    if (check && !check.responds && check.diagnosis !== "tunnel") setNeedsAddress(true);
  };
  onMount(() => {
    if (props.immediate) void run();
  });
  return (
    <>
      <Show when={result()?.diagnosis !== "cgnat"}>{props.children}</Show>
      <Show when={result()}>{(check) => <p role="alert">{explain(check())}</p>}</Show>
      <Show when={problem() !== "router" && problem()}>{(code) => <Note>{setup.problems[code()]}</Note>}</Show>
      <Show when={needsAddress()}>
        <TextField
          label={setup.network.address}
          hint={setup.network.addressHint}
          error={problem() === "router" ? setup.problems.router : undefined}
          spellcheck={false}
          maxlength="45"
          value={address()}
          onInput={(event) => setAddress(event.currentTarget.value)}
          onKeyDown={(event) => event.key === "Enter" && void run()}
        />
      </Show>
      <Button wide busy={busy()} onClick={() => void run()}>
        {setup.network.check}
      </Button>
    </>
  );
}
