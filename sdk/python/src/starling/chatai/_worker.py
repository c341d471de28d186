"""Answers the triggers of one room in order. Its durable cursor is the bot's read position."""

import asyncio
import inspect
from contextlib import aclosing
from datetime import UTC, datetime, timedelta

from .._gen.wire.im_pb import Kind
from .._realtime.client import Client
from .._realtime.stream_writer import StreamExistsError, StreamWriter
from .._realtime.tasks import first
from ..errors import StarlingError
from ..models import Message
from ._dialogue import addresses, context_of, count_hops, is_command, may_trigger
from ._options import BotOptions, Handler, Trigger

MAX_ATTEMPTS = 3
"""How often an answer is generated before it fails, so that a question that crashes the bot is given up."""


class Worker:
    def __init__(self, client: Client, room: str, cursor: int, handler: Handler, options: BotOptions) -> None:
        self.cursor = cursor
        self.dirty = True
        """The room may have events that the current pass does not see."""
        self._room = client.room(room)
        self._bot = client.user
        self._profiles = client.profiles
        self._handler = handler
        self._options = options
        self._woken = asyncio.Event()

    def wake(self) -> None:
        self.dirty = True
        self._woken.set()

    async def catch_up(self) -> None:
        """Handles all events after the cursor."""
        self.dirty = False
        while True:
            page = await self._room.events(after=self.cursor, linearizable=True)
            now = datetime.now(UTC)
            oldest = now - timedelta(seconds=min(self._options.max_age, now.timestamp() - 1))
            if page.has_more and page.messages and page.messages[-1].time < oldest:
                page = await self._room.events(since=oldest, linearizable=True)
            for event in page.messages:
                if event.time >= oldest and may_trigger(event, self._bot):
                    await self._handle(event)
                self.cursor = event.seq
            if page.messages:
                await self._room.mark_read(page.messages[-1])
            if not (page.messages and page.has_more):
                return

    async def _handle(self, event: Message) -> None:
        trigger = await self._room.get_message(event.target if event.kind == Kind.EDIT else event.seq)
        if not (trigger and trigger.content and addresses(trigger, self._bot)):
            return
        limit = self._options.max_hops
        if is_command(trigger, self._bot, "/stop") or await count_hops(self._room, trigger, limit) >= limit:
            return
        try:
            if answer := await self._claim(trigger):
                await self._answer(trigger, answer)
        except StarlingError as error:
            if error.outcome_unknown or error.code == "closed":
                raise
            self._options.on_error(error)  # the room refuses this answer, for example because the bot is muted

    async def _claim(self, trigger: Message) -> StreamWriter | None:
        """Opens the answer. Every instance derives the same ID, so the room keeps one. None: it has already ended."""
        try:
            return await self._room.open_stream(
                client_msg_id=f"answer-{trigger.seq}",
                reply_to=trigger.seq,
                thread=trigger.thread,
                ttl=trigger.ttl,
                restart=False,
            )
        except StreamExistsError as error:
            existing = error.existing
        while existing and existing.streaming and (attempt := await self._stalled_attempt(existing)) is not None:
            try:
                return await self._room.restart_stream(existing.seq, attempt + 1)
            except StarlingError as error:
                if error.code != "conflict":
                    raise
            existing = await self._room.get_message(existing.seq)
        return None

    async def _stalled_attempt(self, answer: Message) -> int | None:
        """Watches another writer's answer. Returns the attempt that stopped growing, or None if the answer ended."""
        attempt = answer.stream.attempt if answer.stream else 0
        try:
            async with aclosing(self._room.read_stream(answer)) as snapshots:
                async with asyncio.timeout(self._options.takeover) as deadline:
                    async for snapshot in snapshots:
                        attempt = snapshot.attempt
                        deadline.reschedule(asyncio.get_running_loop().time() + self._options.takeover)
        except TimeoutError:
            return attempt
        return None

    async def _answer(self, trigger: Message, answer: StreamWriter) -> None:
        try:
            await first(self._generate(trigger, answer), answer.wait_stopped(), self._obey_stop(trigger, answer))
        except Exception as error:
            if not answer.stopped:
                self._options.on_error(error)
                await answer.fail(self._options.failure_text)
        except BaseException:
            answer.abandon()  # another instance, or the next run, restarts it
            raise
        await answer.end()

    async def _generate(self, trigger: Message, answer: StreamWriter) -> None:
        name = f"message {trigger.seq} in room {self._room.id!r}"
        if answer.attempt >= MAX_ATTEMPTS:
            raise RuntimeError(f"gave up on {name} after {MAX_ATTEMPTS} attempts")
        messages = await context_of(self._room, trigger, answer.seq, self._bot, self._options, self._profiles)
        if not messages:
            raise RuntimeError(f"{name} has no question to answer")
        result = self._handler(Trigger(self._room, trigger, messages, answer))
        source = await result if inspect.isawaitable(result) else result
        if source is not None:
            await answer.write(source)
        if not answer.text and not answer.stopped:
            raise RuntimeError(f"the handler produced no text for {name}")

    async def _obey_stop(self, trigger: Message, answer: StreamWriter) -> None:
        """Cancels the answer when the asker sends `/stop`."""
        checked = trigger.seq
        while True:
            self._woken.clear()
            page = await self._room.events(after=checked, linearizable=True)
            if any(event.user == trigger.user and is_command(event, self._bot, "/stop") for event in page.messages):
                await self._room.cancel_stream(answer.seq)
                return
            if page.messages:
                checked = page.messages[-1].seq
            if not (page.messages and page.has_more):
                await self._woken.wait()
