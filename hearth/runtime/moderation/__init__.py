"""Moderation rules that apply to every operation and commit."""
