// The part of a login code that the server never sees. It is the passphrase with which the DM key reaches the new device.

/** Crockford's Base32, as in the server's part. */
const ALPHABET = "0123456789ABCDEFGHJKMNPQRSTVWXYZ";
const SHORT_LENGTH = 8;
const PASSPHRASE_LENGTH = 16;
/** Begins a typed code that has a passphrase, so that the field waits for all of it. The alphabet lacks this letter. */
const MARK = "U";

export interface LoginCode {
  /** The only part that may be sent. */
  code: string;
  passphrase?: string;
}

export function generatePassphrase(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(PASSPHRASE_LENGTH));
  return Array.from(bytes, (byte) => ALPHABET[byte % ALPHABET.length]).join("");
}

/** Odd weights make every single wrong character change the result. */
function checksum(characters: string): string {
  const terms = Array.from(characters, (character, index) => ALPHABET.indexOf(character) * (2 * index + 1));
  return ALPHABET.charAt(terms.reduce((sum, term) => sum + term) % ALPHABET.length);
}

function normalize(typed: string): string {
  const bare = typed.normalize("NFKC").replaceAll(/[^a-z\p{Nd}]/giu, "");
  return bare.toUpperCase().replaceAll("O", "0").replaceAll(/[IL]/g, "1");
}

export function formatTypedCode({ code, passphrase }: LoginCode): string {
  if (!passphrase) return code;
  const characters = normalize(code) + passphrase;
  return MARK + checksum(characters) + characters.replaceAll(/.{4}/g, "-$&");
}

export function isCompleteCode(typed: string): boolean {
  const characters = normalize(typed);
  const length = characters.startsWith(MARK) ? MARK.length + 1 + SHORT_LENGTH + PASSPHRASE_LENGTH : SHORT_LENGTH;
  return characters.length === length;
}

/** Split a typed code. Return null for a typo, which must not use up the code or send a part of the passphrase. */
export function parseTypedCode(typed: string): LoginCode | null {
  const characters = normalize(typed);
  if (!isCompleteCode(typed)) return null;
  if (!characters.startsWith(MARK)) return { code: characters };
  const rest = characters.slice(MARK.length + 1);
  if (characters[MARK.length] !== checksum(rest)) return null;
  return { code: rest.slice(0, SHORT_LENGTH), passphrase: rest.slice(SHORT_LENGTH) };
}

/** Extend the fragment of the server's link, which browsers never send. */
export function formatCodeLink(url: string, passphrase?: string): string {
  const link = new URL(url);
  if (passphrase) link.hash += `.${passphrase}`;
  return link.href;
}

export function parseScannedCode(fragment: string): LoginCode {
  const [code = "", passphrase] = fragment.split(".");
  return { code, passphrase };
}
