from django.apps import AppConfig


class StreamdConfig(AppConfig):
    name = "streamd.django"
    label = "streamd"
