"""Push delivery: devices, grouping, retries and VAPID keys."""
