"""Measurements of time, memory and accuracy. Each has a campaign, and fails if it misses a goal."""
