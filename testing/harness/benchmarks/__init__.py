"""Speed, memory and accuracy benchmarks. Each runs as a campaign and fails if it misses a goal."""
