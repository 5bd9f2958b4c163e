"""Creating polls, voting and ending them."""
