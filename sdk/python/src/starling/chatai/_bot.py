"""Finds the rooms in which a bot has work."""

import asyncio
import time
from contextlib import AsyncExitStack

from .._gen.wire.im_pb import Role
from .._realtime.client import Client
from .._realtime.room import Room
from .._realtime.tasks import first
from ..errors import StarlingError
from ..models import Conversation
from ._dialogue import may_trigger
from ._options import BotOptions, Handler
from ._worker import Worker

RETRY_DELAY = 1.0
"""The seconds before a lost subscription or an interrupted pass over a room is tried again."""


async def run_bot(client: Client, handler: Handler, options: BotOptions | None = None) -> None:
    """Answers the direct messages and mentions of the client's user, until it is cancelled or the client closes.

    Each trigger gets exactly one answer, also across restarts and with several instances. The handler may run more
    than once. A client that is not connected yet is connected first, and closed at the end.
    """
    if not callable(handler):
        raise TypeError(f"invalid handler {handler!r}: must be a function")
    async with AsyncExitStack() as stack:
        if client.state == "new":
            await stack.enter_async_context(client)
        await first(client.wait_closed(), _Bot(client, handler, options or BotOptions()).run())


class _Bot:
    def __init__(self, client: Client, handler: Handler, options: BotOptions) -> None:
        self._client = client
        self._handler = handler
        self._options = options
        self._tasks = asyncio.TaskGroup()
        self._slots = asyncio.Semaphore(options.concurrency)
        self._workers: dict[str, Worker] = {}
        """The rooms that have work, and the named rooms."""
        self._active: set[str] = set()

    async def run(self) -> None:
        try:
            async with self._tasks:
                for room in (self._client.inbox, *map(self._client.room, self._options.rooms)):
                    self._tasks.create_task(self._watch(room))
        except ExceptionGroup as errors:
            if self._client.state != "closed":
                raise errors.exceptions[0] from errors.exceptions[0].__cause__
        await self._client.wait_closed()

    async def _watch(self, room: Room) -> None:
        """Subscribes to new events, and catches up on earlier ones. It does both again if the position is lost."""
        is_inbox, started = room.id == self._client.inbox.id, False
        while self._client.state != "closed":
            try:
                async with await room.subscribe(signals=False) as subscription:
                    started = True
                    if is_inbox:
                        await self._scan_inbox()
                    else:
                        self._wake(room.id, 0)
                    async for event in subscription:
                        if is_inbox:
                            self._on_conversation(event.conversation)
                        elif may_trigger(event, self._client.user):
                            self._wake(room.id, 0)
            except StarlingError as error:
                if error.code not in ("too_far", "epoch_changed"):
                    if is_inbox or not started:
                        raise
                    self._report(error)
                    return
                if error.code == "epoch_changed" and (worker := self._workers.get(room.id)):
                    worker.cursor = 0
                await asyncio.sleep(RETRY_DELAY)

    async def _scan_inbox(self) -> None:
        before = 0
        while True:
            page = await self._client.inbox.history(before=before, limit=200, linearizable=True)
            oldest = time.time() - self._options.max_age
            recent = [event for event in page.messages if event.time.timestamp() >= oldest]
            for event in recent:
                self._on_conversation(event.conversation)
            if page.first_seq <= page.cut_seq + 1 or len(recent) < len(page.messages):
                return
            before = page.first_seq

    def _on_conversation(self, conversation: Conversation | None) -> None:
        if conversation is None or conversation.deleted or conversation.head_seq <= conversation.read_seq:
            return
        if conversation.role == Role.BANNED:
            return
        if conversation.mentions or conversation.role not in (Role.INVITED, Role.OUTSIDER):
            self._wake(conversation.room, conversation.read_seq)

    def _wake(self, room: str, read_seq: int) -> None:
        """Schedules a pass over a room. A room that has no worker starts after `read_seq`."""
        if room not in self._workers:
            client = self._client
            self._workers[room] = Worker(client, room, read_seq, self._handler, self._options)
        self._workers[room].wake()
        if room not in self._active:
            self._active.add(room)
            self._tasks.create_task(self._serve(room, self._workers[room]))

    async def _serve(self, room: str, worker: Worker) -> None:
        while worker.dirty and self._client.state != "closed":
            try:
                async with self._slots:
                    await worker.catch_up()
            except StarlingError as error:
                self._report(error)
                if error.outcome_unknown or error.retryable:
                    worker.dirty = True
                    await asyncio.sleep(RETRY_DELAY)
        self._active.remove(room)
        if room not in self._options.rooms:
            del self._workers[room]

    def _report(self, error: StarlingError) -> None:
        if self._client.state != "closed":
            self._options.on_error(error)
