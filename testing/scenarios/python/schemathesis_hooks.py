"""What schemathesis must know about this API and cannot read from its document."""

import itertools
import os

import schemathesis
from other_forms import is_other_form
from schemathesis.core.failures import AcceptedNegativeData, Failure
from schemathesis.openapi.checks import AllowHeaderMismatch, UnsupportedMethodResponse

OWNER = os.environ["HYPERVERGE_TEST_EMAIL"]
# These ask the signed-in account for its password again.
ASK_FOR_PASSWORD = ("/api/v1/me/password", "/api/v1/me/second-factor")
OTHER_CLIENT = {"X-Forwarded-For": "198.51.100.1"}
# These paths also match `/{id}`, so they support its methods too.
ALSO_RESOURCE_NAMES = ("/api/v1/channels/coverage", "/api/v1/channels/preview", "/api/v1/routes/test", "/api/v1/status-pages/preview")
# For compatibility with released clients, these lists ignore a query that doesn't request a page.
LENIENT_LISTS = ("/api/v1/api-tokens", "/api/v1/people")
SMTP_SETTINGS = "/api/v1/organisation/smtp"
number = itertools.count(1)


@schemathesis.hook
def before_call(
    context: schemathesis.HookContext, case: schemathesis.Case, kwargs: dict[str, object]
) -> None:
    """Keeps one request from deciding about the answers to later ones.

    With an `Idempotency-Key` that was used before, the API answers as it did then, although the thing
    may be gone: each valid create gets a key of its own. After a wrong password, an account has to wait:
    nobody guesses that of the account which the test signs in with, or only as another client.
    """
    if case.operation.path.startswith(ASK_FOR_PASSWORD):
        case.headers.update(OTHER_CLIENT)
    if isinstance(case.body, dict) and "password" in case.body:
        email = case.body.get("email")
        if isinstance(email, str) and email.strip().lower() == OWNER:
            case.body["email"] = "somebody.else@example.com"
    if case.operation.path.startswith(SMTP_SETTINGS) and isinstance(case.body, dict):
        # The API sends test emails itself, so it must never be given a generated host.
        for settings in (case.body, case.body.get("settings")):
            if isinstance(settings, dict) and isinstance(settings.get("host"), str) and settings["host"]:
                settings["host"] = "127.83.0.1"
    if case.headers.get("Idempotency-Key") and case.meta and case.meta.generation.mode.is_positive:
        case.headers["Idempotency-Key"] = f"key-{next(number)}"


@schemathesis.hook
def filter_failure(
    context: schemathesis.HookContext,
    failure: Failure,
    case: schemathesis.Case,
    response: schemathesis.Response,
) -> bool:
    """Returns whether to report a failure. Data that breaks its schema may be accepted if it is another form of valid data."""
    path = case.operation.path
    if isinstance(failure, AllowHeaderMismatch) and path in ALSO_RESOURCE_NAMES:
        return bool(failure.missing_methods)
    if isinstance(failure, UnsupportedMethodResponse) and path in ALSO_RESOURCE_NAMES:
        return case.method not in ("GET", "PUT", "PATCH", "DELETE")
    if not isinstance(failure, AcceptedNegativeData):
        return True
    if not case.operation.body:
        return path not in LENIENT_LISTS
    return not is_other_form(path, case.method, case.body)
