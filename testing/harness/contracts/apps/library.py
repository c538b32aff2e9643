"""Serves a sample Django REST framework API of users and groups, for testing OpenAPI imports."""
# mypy: disable-error-code="import-not-found, misc, untyped-decorator"

import os
import sys

import django
from django.conf import settings

IS_FIRST_RELEASE = os.environ["RELEASE"] == "1"
AUTHENTICATION_CLASSES = [
    f"rest_framework.authentication.{kind}Authentication" for kind in ("Session", "Basic", "Token")
]

settings.configure(
    SECRET_KEY="made up",
    ALLOWED_HOSTS=["*"],
    ROOT_URLCONF=__name__,
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": os.environ["DATABASE"]}},
    INSTALLED_APPS=[
        *(f"django.contrib.{name}" for name in ("auth", "contenttypes", "sessions")),
        *("rest_framework", "rest_framework.authtoken", "drf_spectacular"),
    ],
    MIDDLEWARE=[
        "django.contrib.sessions.middleware.SessionMiddleware",
        "django.contrib.auth.middleware.AuthenticationMiddleware",
    ],
    TEMPLATES=[{"BACKEND": "django.template.backends.django.DjangoTemplates", "APP_DIRS": True}],
    STATIC_URL="static/",
    REST_FRAMEWORK={
        "DEFAULT_SCHEMA_CLASS": "drf_spectacular.openapi.AutoSchema",
        "DEFAULT_AUTHENTICATION_CLASSES": AUTHENTICATION_CLASSES,
        "DEFAULT_PERMISSION_CLASSES": ["rest_framework.permissions.IsAuthenticated"],
        "DEFAULT_PAGINATION_CLASS": "rest_framework.pagination.PageNumberPagination",
        "PAGE_SIZE": 2,
    },
    SPECTACULAR_SETTINGS={"TITLE": "Library"},
)
django.setup()


def build_url_patterns() -> list[object]:
    """Builds the URL patterns.

    The imports are inside this function, because Django models can only load after
    `django.setup()`.
    """
    from django.contrib.auth.models import Group, Permission, User
    from django.contrib.contenttypes.models import ContentType
    from django.urls import include, path
    from drf_spectacular.utils import extend_schema, extend_schema_view
    from drf_spectacular.views import SpectacularAPIView
    from rest_framework import routers, serializers, viewsets

    class UserSerializer(serializers.HyperlinkedModelSerializer):
        class Meta:
            model = User
            fields = (
                "url",
                "id",
                "username",
                "email",
                "first_name",
                "is_staff",
                "date_joined",
                "last_login",
                "groups",
            )

    class GroupSerializer(serializers.ModelSerializer):
        class Meta:
            model = Group
            fields = ("id", "name", "permissions")
            depth = 0 if IS_FIRST_RELEASE else 1

    class PermissionSerializer(serializers.ModelSerializer):
        class Meta:
            model = Permission
            fields = "__all__"

    class TypeSerializer(serializers.ModelSerializer):
        class Meta:
            model = ContentType
            fields = "__all__"

    @extend_schema_view(
        list=extend_schema(operation_id="users_list" if IS_FIRST_RELEASE else "members_list")
    )
    class UserViewSet(viewsets.ModelViewSet):
        queryset = User.objects.order_by("id")
        serializer_class = UserSerializer

    class GroupViewSet(viewsets.ModelViewSet):
        queryset = Group.objects.order_by("id")
        serializer_class = GroupSerializer

    class PermissionViewSet(viewsets.ReadOnlyModelViewSet):
        queryset = Permission.objects.order_by("id")
        serializer_class = PermissionSerializer

    class ContentTypeViewSet(viewsets.ReadOnlyModelViewSet):
        queryset = ContentType.objects.order_by("id")
        serializer_class = TypeSerializer

    router = routers.DefaultRouter()
    router.register("users", UserViewSet)
    router.register("groups", GroupViewSet)
    router.register(
        *(("permissions", PermissionViewSet) if IS_FIRST_RELEASE else ("types", ContentTypeViewSet))
    )
    return [path("api/", include(router.urls)), path("api/schema/", SpectacularAPIView.as_view())]


def serve() -> None:
    from django.contrib.auth.models import Group, User
    from django.core.management import call_command
    from rest_framework.authtoken.models import Token

    call_command("migrate", verbosity=0)
    if not User.objects.exists():
        readers = Group.objects.create(name="readers")
        readers.permissions.add(1)
        # Django allows an empty email address, so the imported schema check must accept one.
        for name, email in (("ada", "ada@example.com"), ("ben", ""), ("cleo", "")):
            User.objects.create_user(name, email).groups.add(readers)
        Token.objects.create(user_id=1, key=os.environ["TOKEN"])
    call_command("runserver", sys.argv[1], use_reloader=False)


urlpatterns = build_url_patterns()
serve()
