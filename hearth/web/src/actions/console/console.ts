// Calls of the operator's console. A change asks for a proof by itself when it needs one.
import { type Options, request } from "../../api/client.ts";
import { Refusal } from "../../core/api/refusal.ts";
import { consoleFrame as text } from "../../i18n/console.ts";
import { askForProof, consoleProof, consoleProofIs } from "../../store/console/console.ts";

const PROOF_NEEDED = 990003;
const LAST_OPERATOR = 990005;
const SSO_REQUIRED = 990021;

/** For calls that read or write all data. */
export const LONG = { timeoutMs: 6 * 3600_000 };

/** Run a request that may need a proof. It gets the headers to send, and runs again once the person has given the proof. */
export async function withProof<T>(send: (headers: Record<string, string>) => Promise<T>): Promise<T> {
  const headers = () => ({ "X-Hearth-Proof": consoleProof() });
  try {
    return await send(headers());
  } catch (error) {
    if (!(error instanceof Refusal) || error.code !== PROOF_NEEDED) throw error;
    if (!(await askForProof())) throw new Refusal(403, PROOF_NEEDED, text.proof.cancelled);
    return send(headers());
  }
}

/** Run an operation that the console offers, and return its result. */
export async function consoleCall<T = unknown>(name: string, args: object = {}, options: Pick<Options, "signal" | "timeoutMs"> = {}): Promise<T> {
  try {
    return (await withProof((headers) => request<{ value: T }>("POST", `/console/calls/${name}`, { ...options, headers, body: { arguments: args } }))).value;
  } catch (error) {
    if (error instanceof Refusal && error.code === LAST_OPERATOR) error.message = text.lastOperator;
    if (error instanceof Refusal && error.code === SSO_REQUIRED) error.message = text.ssoOnly;
    throw error;
  }
}

/** Get a proof with a code of the second factor, or with the password. */
export async function prove(body: { password: string } | { code: string }): Promise<void> {
  const { proof, expires_in } = await request<{ proof: string; expires_in: number }>("POST", "/console/proof", { body });
  consoleProofIs(proof, expires_in);
}
