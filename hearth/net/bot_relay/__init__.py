"""The bot relay, which makes a Hearth server answer under Discord's hostnames for one program."""
