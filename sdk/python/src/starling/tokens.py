"""Token minting, for backends that hold an app's key."""

import asyncio
import base64
import hmac
import inspect
import json
import os
import time
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import timedelta
from typing import Literal, Self, TypeAlias

Scope: TypeAlias = Literal["read", "send", "manage", "act_as"]
"""What a token may do in a room. docs/reference/rights.md describes each scope."""
TokenSource: TypeAlias = str | Callable[[], str]
"""A token, or a function that returns one."""
AsyncTokenSource: TypeAlias = str | Callable[[], str | Awaitable[str]]
"""A token, or a function that returns one. The function may be async."""

DEFAULT_TTL = timedelta(hours=1)
TOKEN_TIMEOUT = 30.0
"""The seconds that an asynchronous token callback may take."""


@dataclass(frozen=True)
class AppKey:
    """An app's signing key. Keep it on your servers: it can mint a token for any user."""

    app: str
    """The app's name."""
    key_id: str
    """The key's ID, which tells a node which of the app's keys signed a token."""
    secret: str | bytes = field(repr=False)
    """The secret as `edge-node apps keys create` prints it. Do not decode it."""

    def __post_init__(self) -> None:
        for name in ("app", "key_id", "secret"):
            if not getattr(self, name):
                raise ValueError(f"the key's {name} is empty")

    @classmethod
    def from_env(cls) -> Self:
        """Reads `CHAT_APP`, `CHAT_KEY_ID` and `CHAT_KEY_SECRET`, which `edge-node setup` writes to `app.env`."""
        names = ("CHAT_APP", "CHAT_KEY_ID", "CHAT_KEY_SECRET")
        if missing := [name for name in names if not os.environ.get(name)]:
            raise ValueError(f"missing environment variables: {', '.join(missing)}")
        return cls(*(os.environ[name] for name in names))

    def token(
        self,
        user: str,
        *,
        ttl: timedelta | float = DEFAULT_TTL,
        name: str | None = None,
        picture: str | None = None,
        home: str | None = None,
        rooms: Mapping[str, Sequence[Scope]] | None = None,
        bot: bool = False,
    ) -> str:
        """Mints a token for a user.

        Args:
            user: The user's ID.
            ttl: The lifetime, as a duration or in seconds.
            name: A display name for the user's profile.
            picture: An avatar URL for the user's profile.
            home: The site or region that stores the user's inbox and direct conversations.
            rooms: Limits the token to these rooms and scopes. A trailing `*` matches a prefix.
            bot: Lets the token have the user ID of a built-in bot, or of a deleted one. Never set it for a person.
        """
        if rooms is not None and not rooms:
            raise ValueError("rooms is empty: name at least one room, or pass None to allow all rooms")
        scopes = None if rooms is None else dict(rooms)
        claims = {"name": name, "picture": picture, "home": home, "rooms": scopes, "starling_bot": bot or None}
        return self._sign(user, ttl, claims)

    def backend_token(self, user: str = "backend", *, ttl: timedelta | float = DEFAULT_TTL) -> str:
        """Mints a token that can act as any user. Never give it to a client."""
        return self._sign(user, ttl, {"act_as": "*"})

    def _sign(self, user: str, ttl: timedelta | float, extra: Mapping[str, object]) -> str:
        if not user:
            raise ValueError(f"invalid user {user!r}: must not be empty")
        seconds = int(ttl.total_seconds() if isinstance(ttl, timedelta) else ttl)
        if seconds < 1:
            raise ValueError(f"invalid ttl {ttl!r}: must be at least one second")
        now = int(time.time())
        claims: dict[str, object] = {"app": self.app, "sub": user, "iat": now, "exp": now + seconds}
        claims.update((name, value) for name, value in extra.items() if value is not None)
        header = {"alg": "HS256", "typ": "JWT", "kid": self.key_id}
        signed = b".".join(_base64url(json.dumps(part, separators=(",", ":")).encode()) for part in (header, claims))
        secret = self.secret.encode() if isinstance(self.secret, str) else self.secret
        return (signed + b"." + _base64url(hmac.digest(secret, signed, "sha256"))).decode()


def _base64url(data: bytes) -> bytes:
    return base64.urlsafe_b64encode(data).rstrip(b"=")


def check_token(token: object) -> str:
    """Rejects what cannot be a token, without repeating it in the error."""
    if not isinstance(token, str):
        raise TypeError(f"invalid token of type {type(token).__name__}: must be a string")
    token = token.strip()
    if not (token and token.isascii() and token.isprintable()):
        raise ValueError("invalid token: it is empty or has characters that a JWT cannot have")
    return token


async def resolve_token(source: AsyncTokenSource) -> str:
    token = source() if callable(source) else source
    if inspect.isawaitable(token):
        async with asyncio.timeout(TOKEN_TIMEOUT):
            return check_token(await token)
    return check_token(token)
