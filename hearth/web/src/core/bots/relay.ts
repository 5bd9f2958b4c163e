// The two ways to run a ready-made bot. A test compares the Compose file with packaging/compose.bot.yaml.

export function relayCommands(origin: string) {
  return {
    file: "token.txt",
    example: "python bot.py",
    standIn: "hearth bot token --token-file token.txt",
    run: `hearth bot run --server ${origin} \\\n  --token-file token.txt -- python bot.py`,
    composeFile: "compose.yaml",
    variablesFile: ".env",
    variables: "HEARTH_IMAGE=hearth:VERSION\nBOT_IMAGE=the/bot\nREAL_TOKEN=…\n",
    composeUp: `echo "STAND_IN_TOKEN=$(docker compose run --rm -T relay bot token)" >> .env\ndocker compose up --detach`,
    isLoopback: /^((.+\.)?localhost|127[.\d]+|\[::1\])$/.test(new URL(origin).hostname),
  };
}

export function composeFile(origin: string): string {
  return `services:
  relay:
    image: \${HEARTH_IMAGE:?}
    command: bot relay --server ${origin} --client bot --directory /data
    restart: unless-stopped
    init: true
    environment:
      DISCORD_TOKEN: \${REAL_TOKEN:?}
    volumes: ["relay:/data"]
    sysctls:
      net.ipv4.ip_unprivileged_port_start: 443
    healthcheck:
      test: [CMD, hearth, bot, health]
      interval: 15s
    networks:
      default:
        aliases:
          - discord.com
          - canary.discord.com
          - ptb.discord.com
          - discordapp.com
          - gateway.discord.gg
          - discord.gg
          - cdn.discordapp.com
          - media.discordapp.net
          - relay.hearth.internal

  bot:
    image: \${BOT_IMAGE:?}
    restart: unless-stopped
    depends_on:
      relay: { condition: service_healthy }
    volumes: ["relay:/relay:ro"]
    environment:
      DISCORD_TOKEN: \${STAND_IN_TOKEN:-}
      SSL_CERT_FILE: /relay/ca-bundle.pem
      REQUESTS_CA_BUNDLE: /relay/ca-bundle.pem
      NODE_EXTRA_CA_CERTS: /relay/ca-bundle.pem
      JAVA_TOOL_OPTIONS: -Djavax.net.ssl.trustStore=/relay/truststore.p12

volumes:
  relay:`;
}
