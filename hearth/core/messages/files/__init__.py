"""Attachments and images: models, file formats and storage interfaces."""
