"""Verification of webhook and pre-send hook requests, which are signed according to Standard Webhooks."""

import base64
import hmac
import json
import time
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Protocol

from .errors import StarlingError

DEFAULT_TOLERANCE = 300.0
"""The seconds by which `verify` lets a request's timestamp differ from this machine's clock by default."""

_PREFIX = "im.starling."
_BEFORE_SEND = "before_send."


class Headers(Protocol):
    """A dictionary of HTTP headers, or the header object of a web framework."""

    def items(self) -> Iterable[tuple[str, str]]:
        """Returns each header's name and value."""
        ...


class VerificationError(StarlingError):
    """A request is not a recent, authentic delivery. Respond with status 403."""


@dataclass(frozen=True, slots=True)
class Event:
    """One delivered event. docs/reference/webhooks.md describes the fields."""

    id: str
    """Identifies the event. Use it to drop duplicates of offline notifications."""
    kind: str
    """The event's type without prefixes, such as `message`, `join`, `offline` or `test`."""
    before_send: bool
    """The request is from a pre-send hook: respond with `accept()`, `reject()` or `rewrite()`."""
    time: datetime
    """The event's timestamp."""
    app: str
    """The app's name."""
    room: str
    """The room's ID."""
    seq: int
    """The event's number in its room. It can repeat after a loss of data, so drop duplicates by `position`."""
    epoch: int
    """The room's epoch, which changes if the room is recovered with data loss."""
    user: str
    """The user who sent the message or made the change."""
    content: str
    """The message's text."""
    type: str
    """The content type that the sender chose."""
    client_msg_id: str
    """The sender's idempotency key."""
    detail: Mapping[str, Any]
    """The values that depend on the kind, such as the target of an edit."""
    data: Mapping[str, Any]
    """All fields of the event, such as `to` and `badge` of an offline notification."""

    @property
    def position(self) -> tuple[int, int, int]:
        """The epoch, the time in milliseconds and the `seq`, which together order a room's events.

        Events arrive at least once. Store each room's last position, and skip an event unless its own is greater.
        """
        return self.epoch, self.data.get("ts_ms", 0), self.seq


def verify(body: bytes, headers: Headers, secret: str, *, tolerance: float = DEFAULT_TOLERANCE) -> list[Event]:
    """Checks a request's signature and age, and returns its events: one, or several if the webhook has batches.

    Args:
        body: The raw request body. JSON that was parsed and serialized again does not verify.
        headers: The request's headers. Names are compared without regard to case.
        secret: The webhook's secret, which starts with `whsec_`.
        tolerance: The most seconds by which the request's timestamp may differ from this machine's clock.

    Raises:
        VerificationError: The request must be refused.
    """
    if not isinstance(body, bytes | bytearray):
        raise TypeError(f"invalid body of type {type(body).__name__}: pass the request's raw bytes")
    key = _key(secret)
    values = {name.lower(): value for name, value in headers.items()}
    names = ("webhook-id", "webhook-timestamp", "webhook-signature")
    if missing := [name for name in names if not values.get(name)]:
        raise VerificationError("unauthenticated", f"missing headers: {', '.join(missing)}")
    message_id, timestamp, signatures = (values[name].encode(errors="replace") for name in names)
    expected = b"v1," + base64.b64encode(hmac.digest(key, b".".join((message_id, timestamp, body)), "sha256"))
    if not any(hmac.compare_digest(expected, signature) for signature in signatures.split()):
        raise VerificationError("unauthenticated", "invalid signature: check the secret, and pass the raw body")
    try:
        age = time.time() - int(timestamp)
        parsed = json.loads(body)
        events = [_event(item) for item in (parsed if isinstance(parsed, list) else [parsed])]
    except (ValueError, KeyError, TypeError, AttributeError) as error:
        raise VerificationError("bad_request", f"the signed request is not a Starling event: {error!r}") from error
    if abs(age) > tolerance:
        raise VerificationError("unauthenticated", f"the timestamp is off by {abs(age):.0f} s, over {tolerance:g} s")
    return events


def accept() -> dict[str, str]:
    """Returns the JSON response of a pre-send hook that accepts the message."""
    return {"action": "accept"}


def reject(reason: str) -> dict[str, str]:
    """Returns the JSON response of a pre-send hook that rejects the message. The sender sees the reason."""
    return {"action": "reject", "reason": reason}


def rewrite(content: str) -> dict[str, str]:
    """Returns the JSON response of a pre-send hook that replaces the message's text."""
    return {"action": "rewrite", "content": content}


def _key(secret: str) -> bytes:
    try:
        key = base64.b64decode(secret.strip().removeprefix("whsec_"), validate=True)
    except ValueError:
        key = b""
    if not key:
        raise ValueError("invalid webhook secret: must be whsec_ followed by base64")
    return key


def _event(item: Mapping[str, Any]) -> Event:
    data, name = item["data"], item["type"].removeprefix(_PREFIX)
    return Event(
        id=item["id"],
        kind=name.removeprefix(_BEFORE_SEND),
        before_send=name.startswith(_BEFORE_SEND),
        time=datetime.fromisoformat(item["time"]),
        app=data["app"],
        room=data.get("room", ""),
        seq=data.get("seq", 0),
        epoch=data.get("epoch", 0),
        user=data.get("user", ""),
        content=data.get("content", ""),
        type=data.get("type", ""),
        client_msg_id=data.get("client_msg_id", ""),
        detail=data.get("detail", {}),
        data=data,
    )
