"""Uploads, attachments, profile images and their garbage collection."""
