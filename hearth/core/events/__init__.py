"""The base class and registry of gateway events. Each subject defines its own events."""
