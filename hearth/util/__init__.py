"""Small asyncio and operating system helpers for every layer except core."""
