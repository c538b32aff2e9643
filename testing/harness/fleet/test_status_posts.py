"""Tests for the `status-posts` commands."""

from .shell import ShellCase


class StatusPosts(ShellCase):
    def test_list_shows_each_posts_state(self):
        self.start_with_cli()
        self.api.create("status-pages", {"name": "news", "title": "News"})
        self.shell("hyperverge status-posts create news Open Details")
        self.shell("hyperverge status-posts create news Fixed Details --state resolved")

        rows = [
            line.split() for line in self.shell("hyperverge status-posts list").stdout.splitlines()
        ]
        states = {row[3]: row[-1] for row in rows if row[1] == "news"}
        self.assertEqual(states, {"Open": "investigating", "Fixed": "resolved"})
