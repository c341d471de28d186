"""The state of a conversation list that a subscription to the inbox keeps current."""

import asyncio
from collections.abc import Sequence

from .._gen.wire import im_pb as wire
from ..models import Conversation
from .convert import conversation_of

MAX_CONVERSATIONS = 200


def entries_of(events: Sequence[wire.Event]) -> list[wire.Conversation]:
    """Returns the events' entries, the latest first. A scheduled message only names its room."""
    entries = (e.detail.conversation for e in reversed(events) if e.detail and e.kind != wire.Kind.LATER)
    return [entry for entry in entries if entry and entry.room]


class LiveList:
    def __init__(self) -> None:
        self.live = False
        """The current node sends `ListUpdate` frames."""
        self.changed = asyncio.Event()
        self._entries: dict[str, wire.Conversation] = {}

    def take(self) -> list[Conversation]:
        """Returns the list, the latest change first, and clears `changed`."""
        self.changed.clear()
        return [conversation_of(entry) for entry in self._entries.values()]

    def options(self) -> wire.ListOptions:
        return wire.ListOptions(known=[entry.version for entry in self._entries.values() if entry.version])

    def replace(self, entries: Sequence[wire.Conversation]) -> None:
        """Of several entries for one room, the first counts."""
        latest: dict[str, wire.Conversation] = {}
        for entry in entries:
            old = self._entries.get(entry.room)
            if entry.stale and entry.last and old and old.last and old.last.seq == entry.last.seq > 0:
                entry.last = old.last  # the entry of an unreachable room may lack the text
            latest.setdefault(entry.room, entry)
        listed = [c for c in latest.values() if not c.deleted and c.role not in (wire.Role.OUTSIDER, wire.Role.BANNED)]
        self._entries = {entry.room: entry for entry in listed[:MAX_CONVERSATIONS]}
        self.changed.set()

    def on_update(self, update: wire.ListUpdate) -> None:
        self.replace(entries_of(update.events) + [c for c in self._entries.values() if c.version not in update.removed])

    def on_event(self, event: wire.Event) -> None:
        for entry in entries_of([event]):
            if self._takes_events(entry.room):
                self.replace([entry, *self._entries.values()])
        thread = event.detail.thread_state if event.detail else None
        if thread and self._takes_events(thread.room) and (old := self._entries.get(thread.room)):
            old.unread_replies, old.unread_threads = thread.room_unread_replies, thread.room_unread_threads
            old.version = 0
            self.changed.set()

    def _takes_events(self, room: str) -> bool:
        """In a live list, only an entry without a version does, because the node cannot report its removal."""
        return not self.live or (room in self._entries and not self._entries[room].version)
