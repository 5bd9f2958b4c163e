"""The voice gateway: signaling for voice and video."""
