"""Focus: sessions that ask for only the message events that their user needs."""
