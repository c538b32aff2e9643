"""Describes an API under test, and starts the FastAPI and Django applications."""

import secrets
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass

from .environment import Environment
from .proxy import Proxy


@dataclass(frozen=True)
class SampleOperation:
    """One operation of the API. The test corrupts its response, and expects its monitor to fail."""

    monitor: str
    path: str
    number_field: str
    time_field: str


@dataclass(frozen=True)
class SecondRelease:
    """Describes version 2 of the sample API.

    `deploy` switches to version 2. The other fields name the monitors that a new import must
    change.
    """

    deploy: Callable[[], None]
    added: Sequence[str]
    removed: Sequence[str]
    renamed: tuple[str, str]
    changed: str


@dataclass(frozen=True)
class ApiUnderTest:
    document_path: str
    import_options: Sequence[str]
    credentials: Mapping[str, str]
    sample: SampleOperation
    release: SecondRelease
    # The monitors that `hyperverge import --try` must pause, because their trial check fails.
    expected_paused: Sequence[str] = ()
    # The importer must report these paths as skipped. No check may request them.
    skipped_paths: Sequence[str] = ()
    interval: str = "5s"


def start_fastapi(env: Environment, proxy: Proxy) -> ApiUnderTest:
    token = secrets.token_hex(20)

    def deploy(release: str = "2") -> None:
        proxy.upstream = env.start_uvicorn("shop", {"RELEASE": release, "TOKEN": token})

    deploy("1")
    return ApiUnderTest(
        document_path="/openapi.json",
        import_options=[],
        credentials={"API_SHOP_HTTPBEARER_TOKEN": token},
        sample=SampleOperation("shop-get-order", "/orders/7", "id", "created"),
        release=SecondRelease(
            deploy,
            added=["shop-list-coupons"],
            removed=["shop-list-offers"],
            renamed=("shop-list-products", "shop-browse-products"),
            changed="shop-get-stock",
        ),
        expected_paused=["shop-get-invoice"],
        skipped_paths=["/catalog", "/logout"],
    )


def start_django(env: Environment, proxy: Proxy) -> ApiUnderTest:
    token = secrets.token_hex(20)

    def deploy(release: str = "2") -> None:
        variables = {
            "RELEASE": release,
            "TOKEN": token,
            "DATABASE": str(env.installation.directory / "library.db"),
        }
        address = env.free_address()
        proxy.upstream = env.start_python_server(
            ["-m", "harness.contracts.apps.library", address], address, variables
        )

    deploy("1")
    return ApiUnderTest(
        document_path="/api/schema/",
        import_options=["--value", "id=1"],
        credentials={"API_LIBRARY_TOKEN_AUTH_KEY": f"Token {token}"},
        sample=SampleOperation("library-users-retrieve", "/api/users/1/", "id", "date_joined"),
        release=SecondRelease(
            deploy,
            added=["library-types-list", "library-types-retrieve"],
            removed=["library-permissions-list", "library-permissions-retrieve"],
            renamed=("library-users-list", "library-members-list"),
            changed="library-groups-retrieve",
        ),
    )
