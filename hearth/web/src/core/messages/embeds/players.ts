// Maps video links to embedded players. The server's content security policy allows exactly these.

export interface Player {
  site: string;
  url: string;
}

/** Parse "90", "90s" or "1h2m3s". */
function seconds(time: string): number {
  const [, h = 0, m = 0, s = 0] = /^(?:(\d{1,3})h)?(?:(\d{1,4})m)?(?:(\d{1,6})s?)?$/.exec(time) ?? [];
  return Number(h) * 3600 + Number(m) * 60 + Number(s);
}

function youTube({ hostname, pathname, searchParams }: URL): Player | undefined {
  if (!/^(youtu\.be|(www\.|m\.|music\.)?youtube\.com)$/.test(hostname)) return undefined;
  const path = hostname === "youtu.be" ? /^\/([^/]+)/ : /^\/(?:shorts|live|embed)\/([^/]+)/;
  const id = pathname === "/watch" ? searchParams.get("v") : path.exec(pathname)?.[1];
  if (!id || !/^[\w-]{11}$/.test(id)) return undefined;
  const start = seconds(searchParams.get("t") ?? searchParams.get("start") ?? "");
  return { site: "YouTube", url: `https://www.youtube-nocookie.com/embed/${id}?autoplay=1&start=${start}` };
}

function vimeo({ hostname, pathname }: URL): Player | undefined {
  const [, id, unlistedHash] = /^\/(\d+)(?:\/([0-9a-f]+))?\/?$/.exec(pathname) ?? [];
  if (!id || !/^(www\.)?vimeo\.com$/.test(hostname)) return undefined;
  const access = unlistedHash ? `&h=${unlistedHash}` : "";
  return { site: "Vimeo", url: `https://player.vimeo.com/video/${id}?autoplay=1&dnt=1${access}` };
}

/** Return the player for a link. Only the link decides, so a page or bot cannot choose what is framed. */
export function playerFor(link = ""): Player | undefined {
  return URL.canParse(link) ? (youTube(new URL(link)) ?? vimeo(new URL(link))) : undefined;
}
