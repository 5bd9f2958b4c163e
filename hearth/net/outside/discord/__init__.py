"""The client of Discord's API: the source of imports, and the messages of the owner's bot."""
