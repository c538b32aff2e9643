"""Benchmarks the accuracy, speed and CPU cost of comparing response times between regions."""
