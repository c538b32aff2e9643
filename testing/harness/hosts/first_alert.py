"""Builds a shell script from the quick start guide. A local mock replaces the website and Slack."""

from .host import read_documented_commands

ALLOW_LOOPBACK_SCRIPT = r"""
sed -i '/^\[egress]/,/^$/ s|^#allow = .*|allow = ["127.0.0.1"]|' /etc/hyperverge/control-plane.toml
systemctl reload hyperverge-control-plane
hyperverge-agent allow 127.0.0.1
systemctl try-restart hyperverge-agent
"""

START_SERVER_SCRIPT = """
python3 -u - >notifications.log 2>server.log <<'END' &
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b"ok")

    def do_POST(self):
        print(self.rfile.read(int(self.headers["Content-Length"])))
        self.do_GET()

ThreadingHTTPServer(("127.0.0.1", 8080), Handler).serve_forever()
END
trap "kill $!" EXIT
curl --silent --retry 9 --retry-connrefused http://127.0.0.1:8080/
"""


def retry_command(command: str) -> str:
    """Wraps `command` in a retry loop. The loop gives up after a minute, as the guide promises."""
    return f"timeout 60 sh -c 'until {command}; do sleep 1; done'\n"


def build_script(email: str, password: str) -> str:
    login, create_monitor, create_channel, break_check, explain, fix_check = (
        read_documented_commands("docs/guides/quick-start.md")
    )
    steps = [
        START_SERVER_SCRIPT,
        f"export HYPERVERGE_PASSWORD='{password}'\n",
        login.replace("you@example.com", email),
        create_monitor.replace("https://your-site.example", "http://127.0.0.1:8080/"),
        retry_command('hyperverge monitors show website | grep "website is up"'),
        create_channel.replace("https://hooks.slack.com", "http://127.0.0.1:8080"),
        break_check,
        retry_command('grep -F "[DOWN] website: unexpected response body" notifications.log'),
        explain,
        fix_check,
        retry_command('grep -F "[RESOLVED]" notifications.log'),
    ]
    return "".join(steps)
