"""Retry delays."""

import random

from .errors import StarlingError


class Backoff:
    """Exponential delays with jitter, in seconds."""

    def __init__(self, first: float = 0.05, longest: float = 2.0) -> None:
        self._first = self._next = first
        self._longest = longest

    def delay(self, error: StarlingError | None = None) -> float:
        """Returns the next delay. It is never shorter than the node asked for."""
        ceiling, self._next = self._next, min(2 * self._next, self._longest)
        return (error.retry_after if error else 0) + random.uniform(ceiling / 2, ceiling)

    def reset(self) -> None:
        self._next = self._first
