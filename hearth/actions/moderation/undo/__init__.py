"""Reverts moderator actions: plans the changes in a draft, then commits them."""
