"""Devices, providers and the transport interface for push notifications."""
