"""Imports of real APIs and of Postman collections, checked against real servers and newman."""
