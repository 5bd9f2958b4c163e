// The own e-mail address, and passwords that are reset by mail.
import { request } from "../../api/client.ts";

/** Ask for a link that sets a new password. The server answers the same for unknown names. */
export async function forgotPassword(login: string): Promise<void> {
  await request("POST", "/auth/forgot", { body: { login } });
}

/** Confirm an e-mail address with the code of the link in a mail. */
export async function confirmAddress(token: string): Promise<void> {
  await request("POST", "/auth/verify", { body: { token } });
}

/** Send the link that confirms the own address again. */
export async function resendConfirmation(): Promise<void> {
  await request("POST", "/auth/verify/resend", { body: {} });
}
