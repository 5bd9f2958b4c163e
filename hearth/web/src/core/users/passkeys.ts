// Passkeys in the browser. The server's options and the browser's answers are JSON with bytes in base64url.

interface Options {
  challenge: string;
  user?: { id: string };
  allowCredentials?: { id: string }[];
  excludeCredentials?: { id: string }[];
}

const bytes = (text: string) => Uint8Array.from(atob(text.replaceAll("-", "+").replaceAll("_", "/")), (one) => one.charCodeAt(0));

function base64url(data: ArrayBuffer): string {
  const text = btoa(Array.from(new Uint8Array(data), (byte) => String.fromCharCode(byte)).join(""));
  return text.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}

// Older browsers and some password managers lack `parseCreationOptionsFromJSON` and `toJSON`.
function optionsOf(challenge: string): object {
  const { publicKey: given } = JSON.parse(challenge) as { publicKey: Options };
  const withBytes = (one: { id: string }) => ({ ...one, id: bytes(one.id) });
  return {
    ...given,
    challenge: bytes(given.challenge),
    user: given.user && withBytes(given.user),
    allowCredentials: given.allowCredentials?.map(withBytes),
    excludeCredentials: given.excludeCredentials?.map(withBytes),
  };
}

function answerOf(given: Credential | null): string {
  const credential = given as PublicKeyCredential;
  const parts = credential.response as unknown as Record<string, ArrayBuffer | null | undefined>;
  const response: Record<string, string> = {};
  for (const name of ["clientDataJSON", "attestationObject", "authenticatorData", "signature", "userHandle"]) {
    const part = parts[name];
    if (part) response[name] = base64url(part);
  }
  return JSON.stringify({ id: credential.id, rawId: base64url(credential.rawId), type: credential.type, response });
}

/** Return whether this page can use the passkeys of a server that has them at `origin`. */
export function passkeysWork(origin: string | null | undefined): boolean {
  return origin === location.origin && "PublicKeyCredential" in window;
}

/** Return the domain of this page's passkeys. The server offers them only at its own origin. */
export const passkeyDomain = (): string => location.hostname;

/** Return whether this device can store a passkey itself, without a phone or a security key. */
export async function hasAuthenticator(): Promise<boolean> {
  try {
    return await PublicKeyCredential.isUserVerifyingPlatformAuthenticatorAvailable();
  } catch {
    return false;
  }
}

/** Let the person create a passkey, and return the answer for the server. */
export async function createCredential(challenge: string): Promise<string> {
  return answerOf(await navigator.credentials.create({ publicKey: optionsOf(challenge) as PublicKeyCredentialCreationOptions }));
}

/** Let the person use a passkey, and return the answer for the server. */
export async function getCredential(challenge: string): Promise<string> {
  return answerOf(await navigator.credentials.get({ publicKey: optionsOf(challenge) as PublicKeyCredentialRequestOptions }));
}
