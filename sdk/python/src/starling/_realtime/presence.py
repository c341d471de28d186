"""The user's own presence and the watched users, restored in each new session."""

import asyncio
from collections.abc import AsyncIterator, Sequence

from .._gen.wire import im_pb as wire
from ..errors import StarlingError
from ..models import Presence
from .connection import Connection
from .convert import optional_time, string_list
from .session import Session
from .tasks import Feed, log

MAX_WATCHED_USERS = 256
MAX_UNREAD_CHANGES = 4096


class PresenceTracker:
    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self._own = wire.State.UNSPECIFIED
        self._watched: dict[str, Presence | None] = {}
        self._changes: Feed[Presence] = Feed(MAX_UNREAD_CHANGES)
        self._restoring: asyncio.Task[None] | None = None
        connection.dialer.on_presence = self._on_signals
        connection.on_session.append(self._on_session)
        connection.on_close.append(self._on_close)

    async def set(self, state: wire.State) -> None:
        self._own = state
        await self._send()

    async def watch(self, users: Sequence[str]) -> AsyncIterator[Presence]:
        # A node does not repeat the state of a user who stays in the list.
        watched = {user: self._watched.get(user) for user in string_list("users", users)}
        if len(watched) > MAX_WATCHED_USERS:
            message = f"cannot watch {len(watched)} users: the limit is {MAX_WATCHED_USERS}"
            raise StarlingError("too_many", message, limit=MAX_WATCHED_USERS)
        self._changes.close()
        changes = self._changes = Feed(MAX_UNREAD_CHANGES)
        previous, self._watched = self._watched, watched
        for presence in filter(None, watched.values()):
            changes.put(presence)
        try:
            await self._send()
        except StarlingError:
            if self._watched is watched:  # an invalid ID must not fail later requests
                self._watched = previous
            raise
        return changes

    async def _send(self) -> None:
        await self._connection.retry(
            lambda session: session.ask(wire.Presence(own=self._own, watch=list(self._watched)), wire.Answer)
        )

    def _on_session(self, _: Session) -> None:
        if self._restoring:
            self._restoring.cancel()
        if self._own or self._watched:
            self._restoring = asyncio.create_task(self._restore())

    async def _restore(self) -> None:
        try:
            await self._send()
        except StarlingError as error:
            log.warning("cannot restore presence: %s", error)

    def _on_signals(self, signals: wire.Signals) -> None:
        for update in signals.states:
            presence = Presence(update.user, update.state or wire.State.OFFLINE, optional_time(update.last_seen_ms))
            if self._watched.get(update.user, presence) != presence:
                self._watched[update.user] = presence
                self._changes.put(presence)

    def _on_close(self, reason: StarlingError) -> None:
        if self._restoring:
            self._restoring.cancel()
        self._changes.close(None if reason.code == "closed" else reason)
