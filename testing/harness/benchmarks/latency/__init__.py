"""Benchmarks slowdown detection on real response times, in which the slowdowns are labelled."""
