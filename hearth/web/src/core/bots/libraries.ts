// The lines that point a bot's library at a server. docs/bots/libraries.md has the same lines, and a test compares them.

/** `place` says where the lines go. */
export interface Library {
  name: string;
  language: string;
  place: "before" | "preload" | "builder" | "beside" | "replace";
  lines: string;
}

/** Return the pieces of code that the instructions beside the lines name. */
export function codeOf(origin: string) {
  return {
    preload: { file: "hearth.mjs", command: "node --import ./hearth.mjs index.js" },
    beside: { file: "hearth.go", variable: `HEARTH_URL=${origin}` },
    builder: "JDABuilder",
    replace: "Client::builder(&token, intents)",
    api: `${origin}/api/v10`,
  };
}

/** Return the libraries with their lines for a server, such as "https://chat.example.org". */
export function libraries(origin: string): Library[] {
  const gateway = `ws${origin.slice("http".length)}/gateway`;
  return [
    {
      name: "discord.py",
      language: "python",
      place: "before",
      lines: `import discord
import yarl

discord.http.Route.BASE = "${origin}/api/v10"
discord.gateway.DiscordWebSocket.DEFAULT_GATEWAY = yarl.URL("${gateway}")
discord.Asset.BASE = "${origin}/cdn"
discord.Invite.BASE = "${origin}/invite"`,
    },
    {
      name: "discord.js",
      language: "js",
      place: "preload",
      lines: `import { DefaultRestOptions } from "discord.js";

DefaultRestOptions.api = "${origin}/api";
DefaultRestOptions.cdn = "${origin}/cdn";
DefaultRestOptions.mediaProxy = "${origin}/cdn";`,
    },
    {
      name: "JDA",
      language: "java",
      place: "builder",
      lines: `builder.setRestConfig(new RestConfig().setBaseUrl("${origin}/api/v10/"));
builder.setSessionController(new ConcurrentSessionController() {
    @Override public String getGateway() { return "${gateway}"; }
});`,
    },
    {
      name: "discordgo",
      language: "go",
      place: "beside",
      lines: `package main

import (
	"os"
	"strings"

	dg "github.com/bwmarrin/discordgo"
)

func init() {
	url := os.Getenv("HEARTH_URL")
	hosts := strings.NewReplacer(dg.EndpointDiscord, url+"/", dg.EndpointCDN, url+"/cdn/")
	for _, endpoint := range []*string{
		&dg.EndpointAPI, &dg.EndpointGateway, &dg.EndpointGatewayBot, &dg.EndpointGuilds,
		&dg.EndpointChannels, &dg.EndpointUsers, &dg.EndpointWebhooks, &dg.EndpointStickers,
		&dg.EndpointApplications, &dg.EndpointOAuth2, &dg.EndpointOAuth2Applications,
		&dg.EndpointCDN, &dg.EndpointCDNAvatars, &dg.EndpointCDNIcons, &dg.EndpointCDNGuilds,
		&dg.EndpointCDNBanners, &dg.EndpointCDNRoleIcons, &dg.EndpointCDNSplashes,
		&dg.EndpointCDNChannelIcons, &dg.EndpointStageInstances, &dg.EndpointSKUs,
		&dg.EndpointVoiceRegions, &dg.EndpointNitroStickersPacks, &dg.EndpointGuildCreate,
	} {
		*endpoint = hosts.Replace(*endpoint)
	}
}`,
    },
    {
      name: "serenity",
      language: "rust",
      place: "replace",
      lines: `use serenity::{client::ClientBuilder, http::HttpBuilder};

let http = HttpBuilder::new(&token).proxy("${origin}").ratelimiter_disabled(true).build();
let builder = ClientBuilder::new_with_http(http, intents);`,
    },
    {
      name: "hikari",
      language: "python",
      place: "before",
      lines: `import hikari.urls

hikari.urls.REST_API_URL = "${origin}/api/v10"
hikari.urls.CDN_URL = "${origin}/cdn"
hikari.urls.MEDIA_PROXY_URL = "${origin}/cdn"`,
    },
    {
      name: "Pycord",
      language: "python",
      place: "before",
      lines: `import discord

discord.http.Route.API_BASE_URL = "${origin}/api/v10"
discord.Asset.BASE = "${origin}/cdn"`,
    },
  ];
}
