"""The campaign `latency`: does the detector find the labelled events of real series?"""
