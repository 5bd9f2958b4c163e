// The server's name, icon and legal links when the page loaded. The server embeds them unless they are the defaults.
// Texts name the server, so this lies below every other layer.

type Identity = { name: string } & Record<"icon" | "privacy_url" | "terms_url" | "legal_notice_url", string | null>;

export const DEFAULT_IDENTITY: Identity = {
  name: "Hearth",
  icon: null,
  privacy_url: null,
  terms_url: null,
  legal_notice_url: null,
};

export function readIdentity(): Identity {
  try {
    // The service worker's copy of the page is as old as the last upgrade.
    const text = document.documentElement.hasAttribute("data-cached")
      ? localStorage.getItem("hearth.identity")
      : document.querySelector("meta[name=identity]")?.getAttribute("content");
    return { ...DEFAULT_IDENTITY, ...(JSON.parse(text ?? "{}") as Partial<Identity>) };
  } catch {
    return DEFAULT_IDENTITY;
  }
}
