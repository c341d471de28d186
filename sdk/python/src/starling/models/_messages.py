"""A room's events."""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from .._gen.wire.im_pb import Kind, Role, StreamState
from ._inbox import Conversation, Thread


@dataclass(frozen=True, slots=True)
class Ack:
    """The position of a committed event."""

    seq: int
    """The event's position in its room."""
    epoch: int
    """The room's epoch, which changes if the room is recovered with data loss."""
    message_id: str
    """The ID that the cluster gave the event."""
    client_msg_id: str
    """The idempotency key of the send."""
    time: datetime
    """The event's timestamp."""
    duplicate: bool
    """An earlier send with the same `client_msg_id`, possibly a retry by this client, created the event."""


@dataclass(frozen=True, slots=True)
class Attachment:
    """An uploaded file. `width` and `height` are 0 unless it is an image."""

    id: str
    """Identifies the file in `Room.download` and `Room.file_url`."""
    name: str
    """The file name that the sender chose."""
    size: int
    """The size in bytes."""
    mime: str
    """The media type, such as `image/png`."""
    width: int = 0
    """The image's width in pixels."""
    height: int = 0
    """The image's height in pixels."""


@dataclass(frozen=True, slots=True)
class Forward:
    """The source of a forwarded message. `room` and `seq` are empty unless every user may read that room."""

    room: str
    """The room of the original message."""
    seq: int
    """The original message's position in that room."""
    user: str
    """The author of the original message."""
    time: datetime
    """When the original message was sent."""


@dataclass(frozen=True, slots=True)
class StreamInfo:
    """The stored state of a streamed message."""

    state: StreamState
    """Whether the message is still open, or how it ended."""
    attempt: int
    """The number of times that the message was restarted."""
    reasoning: str
    """A model's reasoning. It is stored only when the message ends."""
    data: Mapping[str, Any]
    """A bot's sources, tool calls and error."""
    input_tokens: int
    """The tokens that the model read, as the writer reported them."""
    output_tokens: int
    """The tokens that the model wrote, as the writer reported them."""


@dataclass(frozen=True, slots=True)
class Message:
    """One event of a room: a message, or a change such as an edit or a join. `kind` says which.

    The fields from `edits` on describe the message's current state. Only `history`, `get_message` and `search` set
    them. docs/reference/protocol.md lists the fields that each kind uses.
    """

    room: str
    """The room's ID."""
    seq: int
    """The event's position in the room. Methods such as `Room.edit` and `Room.react` name a message by it."""
    kind: Kind
    """What happened, such as `Kind.MESSAGE` or `Kind.JOIN`."""
    user: str
    """The user who sent the message or made the change."""
    content: str
    """The text of a message or an edit, or the value of a setting."""
    type: str
    """The content type that the sender chose. It is empty by default."""
    time: datetime
    """The event's timestamp."""
    message_id: str
    """The ID that the cluster gave the event."""
    client_msg_id: str
    """The sender's idempotency key. Use it to match the event to an `Outgoing`."""
    message_count: int
    """The number of messages in the room up to this event."""
    deleted: bool
    """The text was deleted or has expired."""
    imported: bool
    """The event was imported from another system."""
    reply_to: int
    """The `seq` of the message that this one replies to, or 0."""
    thread: int
    """The `seq` of the root message of this message's thread, or 0."""
    mentions: tuple[str, ...]
    """The IDs of the mentioned users."""
    mentions_everyone: Role
    """The message mentions all members with this role or a higher one, unless it is `Role.UNSPECIFIED`."""
    silent: bool
    """The message causes no notifications."""
    ttl: int
    """The seconds after which the text is deleted, or 0."""
    metadata: Mapping[str, Any]
    """The app's own data about the message."""
    attachments: tuple[Attachment, ...]
    """The attached files."""
    forward: Forward | None
    """The source, if the message was forwarded."""
    stream: StreamInfo | None
    """The state of the stream, if the message is streamed."""
    target: int
    """The message that this event changes. With `upto`, the start of a range."""
    upto: int
    """The end of the range that starts at `target`, or 0."""
    subject: str
    """The user whom the event is about, such as the invited or the banned user."""
    role: Role
    """The role that the event assigns to `subject`."""
    key: str
    """The reaction, or the name of the setting."""
    undo: bool
    """The event reverses its action: it removes a reaction, unpins or unbans."""
    until: datetime | None
    """The end of a mute, or the time at which a scheduled message is sent."""
    conversation: Conversation | None
    """In an inbox: the new state of a conversation."""
    edits: int
    """The number of times that the message was edited."""
    edited: datetime | None
    """The time of the last edit, or None."""
    pinned: bool
    """The message is pinned in its room."""
    reactions: Mapping[str, int]
    """The number of users who chose each reaction."""
    my_reactions: frozenset[str]
    """The reactions of the client's user."""
    replies: int
    """The number of replies in the thread under this message."""
    also_in_room: bool = False
    """The thread reply is also a message of the room's timeline."""
    thread_state: Thread | None = None
    """In an inbox: the new state of a thread."""
    root_unavailable: bool = False
    """The message is in a thread whose root is hidden from the user."""
    users: tuple[str, ...] = ()
    """In a join: all users whom a backend has added together. The first is `user`."""

    @property
    def streaming(self) -> bool:
        """Whether this is a message that is still being written. Pass it to `Room.read_stream`."""
        return self.kind == Kind.MESSAGE and self.stream is not None and self.stream.state == StreamState.OPEN


@dataclass(frozen=True, slots=True)
class Page:
    """A page of a room's history, oldest first. To continue, pass `first_seq` as `before` or `last_seq` as `after`."""

    messages: list[Message]
    """The events, oldest first."""
    has_more: bool
    """Newer events follow. There are older ones while `first_seq` is above `cut_seq + 1`."""
    first_seq: int
    """The start of the range that the page covers."""
    last_seq: int
    """The end of the range that the page covers."""
    head_seq: int
    """The room's latest event."""
    epoch: int
    """The room's epoch. Pass it to `Room.subscribe` with `after`."""
    cut_seq: int = 0
    """The messages up to this `seq` have expired or, in `Room.history`, are hidden from the user."""
    stale: bool = False
    """The room is unreachable, so the page is not current."""


@dataclass(frozen=True, slots=True)
class StreamSnapshot:
    """A streamed message at one moment. `text` is the whole text so far, and starts again when `attempt` rises."""

    seq: int
    """The message's position in its room."""
    state: StreamState
    """Whether the message is still open, or how it ended."""
    attempt: int
    """The number of times that the message was restarted."""
    text: str
    """The whole text so far."""
    reasoning: str
    """A model's reasoning so far."""
    data: Mapping[str, Any]
    """A bot's sources, tool calls and error."""
