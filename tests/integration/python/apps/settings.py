"""The Django project of TestDjango."""

import os
from urllib.parse import urlsplit

database = urlsplit(os.environ["DATABASE_URL"])
SECRET_KEY = "test"
INSTALLED_APPS = ["streamd.django"]
DATABASES = {
    "default": {
        "ENGINE": "django.db.backends.postgresql",
        "HOST": database.hostname,
        "PORT": database.port,
        "USER": database.username,
        "NAME": "postgres",
        "CONN_MAX_AGE": int(os.environ["CONN_MAX_AGE"]),
    }
}
TASKS = {
    "default": {
        "BACKEND": "streamd.django.backend.StreamdBackend",
        "QUEUES": ["urgent", "default"],
        "OPTIONS": {"url": os.environ["STREAMD_URL"], "worker": {"attempts": 3, "backoff": [0]}},
    }
}
