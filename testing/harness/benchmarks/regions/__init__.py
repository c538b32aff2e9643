"""The campaign `regions`: are the figures that compare regions exact, quick to read and cheap to learn?"""
