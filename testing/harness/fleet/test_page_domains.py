"""Tests for custom status page domains. They cover Apache as a proxy, and who may set a domain."""

from contextlib import closing
from http.client import HTTPConnection

from harness.clock import wait_for

from .case import TIMEOUT, FleetCase
from .proxies import start_apache

DOMAIN = "status.example.test"
CONSOLE_DOMAIN = "monitor.example.test"
PAGE = {"name": "store", "title": "Corner Store", "published": True, "host": DOMAIN}


def get(address: str, path: str, headers: dict[str, str]) -> tuple[int, bytes]:
    with closing(HTTPConnection(address, timeout=TIMEOUT)) as connection:
        connection.request("GET", path, headers=headers)
        response = connection.getresponse()
        return response.status, response.read()


class PageDomains(FleetCase):
    def publish_page(self) -> None:
        self.api.create("status-pages", PAGE)
        wait_for("the page", lambda: get(self.api.address, "/", {"host": DOMAIN})[0] == 200, 3)

    def test_page_domain_behind_apache_serves_only_the_page(self) -> None:
        self.start_control_plane({"server.trusted_proxies": [self.host]})
        self.publish_page()
        apache = start_apache(self.installation)

        for headers in (
            {"host": DOMAIN},
            {"host": f"{DOMAIN.upper()}.:8443"},
            {"host": DOMAIN, "x-forwarded-host": CONSOLE_DOMAIN},
            {"host": DOMAIN, "forwarded": f'host="{CONSOLE_DOMAIN}'},
            # In these cases, a CDN in front of Apache has already replaced the `Host` header.
            {"host": CONSOLE_DOMAIN, "x-forwarded-host": DOMAIN},
            {"host": CONSOLE_DOMAIN, "forwarded": f'proto=https; Host="{DOMAIN}:443"'},
        ):
            self.assertIn(b"Corner Store", get(apache, "/", headers)[1], headers)
            for path in ("/ui/", "/metrics", "/api/v1/monitors"):
                self.assertEqual(get(apache, path, headers)[0], 404, (path, headers))

        signed_in = {"host": CONSOLE_DOMAIN, "authorization": f"Bearer {self.api.token}"}
        self.assertEqual(get(apache, "/api/v1/monitors", signed_in)[0], 200)

    def test_forwarded_host_from_untrusted_peer_is_ignored(self) -> None:
        self.start_control_plane({"server.trusted_proxies": ["127.0.0.2"]})
        self.publish_page()
        headers = {"x-forwarded-host": DOMAIN, "forwarded": f"host={DOMAIN}"}
        self.assertEqual(get(self.api.address, "/api/v1/monitors", headers)[0], 401)

    def test_team_editor_can_only_assign_listed_domains(self) -> None:
        self.start_control_plane()
        page_id = self.api.create("status-pages", PAGE | {"team": "shop"})
        path = f"/api/v1/status-pages/{page_id}"
        grant = {"name": "shop", "role": "viewer", "teams": ["shop"]}
        token = self.api.call("POST", "api-tokens", grant)["token"]
        self.api.token = token

        self.api.call("PATCH", path, {"title": "Shop", "host": DOMAIN})
        status, body = self.api.raw_request("PATCH", path, {"host": CONSOLE_DOMAIN})
        self.assertEqual(status, 403)
        self.assertIn(b"page_hosts", body)

        with self.installation.control_plane_stopped(kill=False):
            self.control_plane.configure({"server.page_hosts": ["shop.example.test"]})
        self.api.token = token
        self.api.call("PATCH", path, {"host": "shop.example.test"})

    def test_preview_rejects_the_same_passwords_as_creation(self) -> None:
        self.start_control_plane()
        for fields in ({"password": "x"}, {"password": "open sesame", "remove_password": True}):
            for path in ("/api/v1/status-pages", "/api/v1/status-pages/preview"):
                status, body = self.api.raw_request("POST", path, PAGE | fields)
                self.assertEqual(status, 422, (path, fields))
                self.assertIn(b'"field":"password"', body)
        for password in ("open sesame", "__redacted__"):
            self.api.call("POST", "status-pages/preview", PAGE | {"password": password})
