# Runs a Discord bot's unmodified image against Hearth. docs/bots/index.md explains the steps.
services:
  relay:
    image: ${HEARTH_IMAGE:?}
    command: bot relay --server https://chat.example.org --client bot --directory /data
    restart: unless-stopped
    init: true
    environment:
      DISCORD_TOKEN: ${REAL_TOKEN:?}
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
    image: ${BOT_IMAGE:?}
    restart: unless-stopped
    depends_on:
      relay: { condition: service_healthy }
    volumes: ["relay:/relay:ro"]
    environment:
      DISCORD_TOKEN: ${STAND_IN_TOKEN:-}
      SSL_CERT_FILE: /relay/ca-bundle.pem
      REQUESTS_CA_BUNDLE: /relay/ca-bundle.pem
      NODE_EXTRA_CA_CERTS: /relay/ca-bundle.pem
      JAVA_TOOL_OPTIONS: -Djavax.net.ssl.trustStore=/relay/truststore.p12

volumes:
  relay:
