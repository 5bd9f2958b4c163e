"""Web Push and FCM delivery, which runs in a separate process."""
