"""The server API: its two clients, and the messages and enums of api/v1."""

from ._api.clients import AsyncServerAPI as AsyncServerAPI
from ._api.clients import ServerAPI as ServerAPI
from ._gen.api.messages import *  # noqa: F403
