"""The `latency` campaign, which scores slowdown detection on labelled real-world time series."""
