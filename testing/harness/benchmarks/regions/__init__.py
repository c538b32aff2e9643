"""The `regions` campaign, which measures the accuracy, speed and cost of region comparisons."""
