// Looks up texts in a catalog (go-i18n-json-v2).

/** A text, or its plural forms by CLDR category. */
export type Entry = string | { readonly [form: string]: string };
export type Catalog = Record<string, Entry>;

export interface Translator {
  /** Return the translation of a text, if there is a usable one. */
  text(key: string, english: Entry, count: number): string | undefined;
  /** Return the translation of an English message from the server, or else the message. */
  message(english: string): string;
}

const placeholders = (text: string): string[] => text.match(/\{\w+\}|[{}]/g) ?? [];

/** Return whether a translation has text, the English placeholders, and no other braces. */
function isUsable(text: string, english: Entry): boolean {
  // A plural form may spell out its number.
  const names = (form: string) => placeholders(form).filter((name) => typeof english === "string" || name !== "{count}");
  const forms = (typeof english === "string" ? [english] : Object.values(english)).map(names);
  const allowed = forms.flat();
  const required = allowed.filter((name) => forms.every((form) => form.includes(name)));
  const found = names(text);
  return text.trim() !== "" && found.every((name) => allowed.includes(name)) && required.every((name) => found.includes(name));
}

/** Return patterns for the server's messages, the most specific first. */
function messagePatterns(sources: Catalog): { key: string; english: Entry; pattern: RegExp }[] {
  return Object.entries(sources)
    .filter(([key]) => key.startsWith("api."))
    .map(([key, english]) => {
      const template = typeof english === "string" ? english : (english.other ?? "");
      const body = template.replace(/\{(\w+)\}|[^\w ]/g, (sign, name?: string) => (name ? `(?<${name}>.*?)` : `\\${sign}`));
      const pattern = new RegExp(`^${body}(?<_limit> \\(\\d+\\))?$`, "s");
      // Otherwise, an inner message that starts with a placeholder would swallow the outer one.
      const wraps = /(reason|hint)\}/.test(template);
      return { key, english, pattern, wraps, literals: template.replace(/\{\w+\}/g, "").length };
    })
    .toSorted((a, b) => Number(b.wraps) - Number(a.wraps) || b.literals - a.literals);
}

export function createTranslator(language: string, catalog: Catalog, sources: Catalog = {}): Translator {
  const plurals = new Intl.PluralRules(language);
  let patterns: ReturnType<typeof messagePatterns> | undefined;

  function text(key: string, english: Entry, count: number): string | undefined {
    let entry = catalog[key];
    if (typeof entry === "object") {
      const form = plurals.select(count);
      // Weblate omits "other" where only fractions use it, as in Russian and Polish.
      entry = entry[form] || entry.other || (form === "other" ? entry[Number.isNaN(count) ? "many" : "few"] : undefined);
    }
    return entry && isUsable(entry, english) ? entry : undefined;
  }

  function message(original: string): string {
    for (const { key, english, pattern } of (patterns ??= messagePatterns(sources))) {
      const values = pattern.exec(original)?.groups;
      if (!values) continue;
      const count = Number(values.count?.replaceAll(",", ""));
      if (count) values.count = count.toLocaleString(language);
      // These placeholders hold another message. The others may hold users' text.
      for (const [name, value] of Object.entries(values)) if (/(reason|hint)$/.test(name)) values[name] = message(value);
      const translated = text(key, english, count)?.replace(/\{(\w+)\}/g, (_, name: string) => values[name] ?? "");
      return translated ? translated + (values._limit ?? "") : original;
    }
    return original;
  }

  return { text, message };
}
