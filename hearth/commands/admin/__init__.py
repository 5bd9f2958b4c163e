"""`hearth admin`: manages users, guilds and data through the admin socket."""
