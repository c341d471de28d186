"""Bots that answer direct messages and mentions with a model's stream."""

from ._bot import run_bot
from ._options import BotOptions, Handler, Trigger

__all__ = ["BotOptions", "Handler", "Trigger", "run_bot"]
