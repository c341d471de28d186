"""Reads single messages from a room's leader."""

from .._gen.wire import im_pb as wire
from ..models import Message
from .connection import Connection
from .convert import message_of


async def fetch_message(connection: Connection, room: str, seq: int) -> tuple[Message | None, int]:
    """Returns the current state of a message, if it exists, and the last event that this state reflects."""
    if seq < 1:
        raise ValueError(f"invalid seq {seq!r}: must be at least 1")
    folded = wire.History(room=room, after_seq=seq - 1, before_seq=seq + 1, folded=True, linearizable=True)
    page = await connection.ask(folded, wire.Page)
    if not page.events:
        # Folded history has a thread's replies only under their root, which the raw event names.
        raw = await connection.ask(wire.History(room=room, after_seq=seq - 1, limit=1, linearizable=True), wire.Page)
        if raw.events and raw.events[0].detail and raw.events[0].detail.thread:
            folded.thread = raw.events[0].detail.thread
            page = await connection.ask(folded, wire.Page)
    return next((message_of(room, event) for event in page.events if event.seq == seq), None), page.head_seq
