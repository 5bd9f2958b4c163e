// Chooses the language, for the page's inline script and the bundle alike.

/** The build sets this. */
declare const LANGUAGES: string[];

const sameLanguage = (a: string, b: string): boolean => a.split("-")[0] === b.split("-")[0];

/** Return the first of the reader's languages that the client has, in the browser's order. */
export function choose(wanted: readonly string[], had: readonly string[]): string {
  for (const each of wanted) {
    const found = had.includes(each) ? each : had.find((name) => sameLanguage(name, each));
    if (found) return found;
  }
  return "en";
}

/** Return the language that was chosen in the settings of this device, or null for the browser's. */
export function chosenLanguage(): string | null {
  try {
    return JSON.parse(localStorage.getItem("hearth.language") ?? "null") as string | null;
  } catch {
    return null;
  }
}

/** All languages that the client has. */
export const languages = LANGUAGES;

const kept = chosenLanguage();

/** The language of all texts. */
export const language = choose([...(kept ? [kept] : []), ...navigator.languages], languages);

/** The language with the region that the browser names for it, such as "en-GB". */
export const locale = navigator.languages.find((one) => sameLanguage(one, language)) ?? language;
