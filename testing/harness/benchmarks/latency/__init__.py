"""Benchmarks the slowdown detector on real response times with known slowdowns."""
