"""What the realtime client returns. Users write most of these values, so treat them as untrusted text."""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from ._gen.wire.im_pb import Access, Kind, Role, State, StreamState


@dataclass(frozen=True, slots=True)
class Ack:
    """The position of a committed event."""

    seq: int
    epoch: int
    message_id: str
    client_msg_id: str
    time: datetime
    duplicate: bool
    """An earlier send with the same `client_msg_id`, possibly a retry by this client, created the event."""


@dataclass(frozen=True, slots=True)
class Attachment:
    """An uploaded file. `width` and `height` are 0 unless it is an image."""

    id: str
    name: str
    size: int
    mime: str
    width: int = 0
    height: int = 0


@dataclass(frozen=True, slots=True)
class Forward:
    """The source of a forwarded message. `room` and `seq` are empty unless every user may read that room."""

    room: str
    seq: int
    user: str
    time: datetime


@dataclass(frozen=True, slots=True)
class StreamInfo:
    """The stored state of a streamed message."""

    state: StreamState
    attempt: int
    reasoning: str
    data: Mapping[str, Any]
    """A bot's sources, tool calls and error."""
    input_tokens: int
    output_tokens: int


@dataclass(frozen=True, slots=True)
class Preview:
    """The last message of a conversation. `text` has at most 200 bytes and is never raw JSON."""

    seq: int
    user: str
    text: str
    time: datetime


@dataclass(frozen=True, slots=True)
class Conversation:
    """One room in a user's inbox."""

    room: str
    role: Role
    access: Access
    title: str
    picture: str
    head_seq: int
    read_seq: int
    last: Preview | None
    unread: int
    mentions: tuple[int, ...]
    """The unread messages that mention the user."""
    marked_unread: bool
    pinned: bool
    archived: bool
    muted_until: datetime | None
    deleted: bool
    notify: str = ""
    """The notification level: `all`, `mentions` or `none`. If it is empty, the user's default applies."""
    unread_replies: int = 0
    """The unread replies in followed threads, without those that `unread` counts."""
    unread_threads: int = 0
    stale: bool = False
    """The room or the inbox is unreachable, so the entry is not current."""


@dataclass(frozen=True, slots=True)
class Thread:
    """A user's view of a thread. Only `Threads.list` sets `root`, `last_reply` and `replies`."""

    room: str
    thread: int
    """The root message. In an event, 0 means that the user has left the room or that it was deleted."""
    following: bool
    unread: int
    """The number of replies after `read_seq`, at most 1,000."""
    read_seq: int
    last_seq: int
    """The newest reply or, if there is none, the root."""
    last_time: datetime | None
    root: Preview | None
    """None if the user cannot read the message, or the room is unreachable."""
    last_reply: Preview | None
    replies: int
    room_unread_replies: int
    """This field and the next are the current values for the room's `Conversation`."""
    room_unread_threads: int


@dataclass(frozen=True, slots=True)
class ThreadPage:
    """A page of followed threads, with the sums over all pages. `next_page_token` is empty on the last page."""

    threads: list[Thread]
    next_page_token: str
    unread_replies: int
    unread_threads: int


@dataclass(frozen=True, slots=True)
class Message:
    """One event of a room: a message, or a change such as an edit or a join. `kind` says which.

    The fields from `edits` on describe the message's current state. Only `history`, `get_message` and `search` set
    them. docs/reference/protocol.md lists the fields that each kind uses.
    """

    room: str
    seq: int
    kind: Kind
    user: str
    content: str
    type: str
    time: datetime
    message_id: str
    client_msg_id: str
    message_count: int
    """The number of messages in the room up to this event."""
    deleted: bool
    """The text was deleted or has expired."""
    imported: bool
    reply_to: int
    thread: int
    mentions: tuple[str, ...]
    mentions_everyone: Role
    silent: bool
    ttl: int
    metadata: Mapping[str, Any]
    attachments: tuple[Attachment, ...]
    forward: Forward | None
    stream: StreamInfo | None
    target: int
    """The message that this event changes. With `upto`, the start of a range."""
    upto: int
    subject: str
    role: Role
    key: str
    undo: bool
    until: datetime | None
    conversation: Conversation | None
    """In an inbox: the new state of a conversation."""
    edits: int
    edited: datetime | None
    pinned: bool
    reactions: Mapping[str, int]
    my_reactions: frozenset[str]
    replies: int
    also_in_room: bool = False
    """The thread reply is also a message of the room's timeline."""
    thread_state: Thread | None = None
    """In an inbox: the new state of a thread."""
    root_unavailable: bool = False
    """The message is in a thread whose root is hidden from the user."""

    @property
    def streaming(self) -> bool:
        """Whether this is a message that is still being written. Pass it to `Room.read_stream`."""
        return self.kind == Kind.MESSAGE and self.stream is not None and self.stream.state == StreamState.OPEN


@dataclass(frozen=True, slots=True)
class Page:
    """A page of a room's history, oldest first. To continue, pass `first_seq` as `before` or `last_seq` as `after`."""

    messages: list[Message]
    has_more: bool
    """Newer events follow. There are older ones while `first_seq` is above `cut_seq + 1`."""
    first_seq: int
    last_seq: int
    head_seq: int
    epoch: int
    cut_seq: int = 0
    """The messages up to this `seq` have expired or, in `Room.history`, are hidden from the user."""
    stale: bool = False
    """The room is unreachable, so the page is not current."""


@dataclass(frozen=True, slots=True)
class StreamSnapshot:
    """A streamed message at one moment. `text` is the whole text so far, and starts again when `attempt` rises."""

    seq: int
    state: StreamState
    attempt: int
    text: str
    reasoning: str
    data: Mapping[str, Any]


@dataclass(frozen=True, slots=True)
class Typing:
    """The other users who are typing. `others` counts those that `users` does not list."""

    users: tuple[str, ...] = ()
    others: int = 0


@dataclass(frozen=True, slots=True)
class Occupancy:
    """The number of sessions and users that subscribe to a room with signals."""

    sessions: int = 0
    users: int = 0


@dataclass(frozen=True, slots=True)
class Ephemeral:
    """A message that is not stored."""

    user: str
    content: str
    time: datetime


@dataclass(frozen=True, slots=True)
class ReadReceipt:
    """A user has read up to `seq`."""

    user: str
    seq: int


@dataclass(frozen=True, slots=True)
class Presence:
    """The state of a watched user."""

    user: str
    state: State
    last_seen: datetime | None


@dataclass(frozen=True, slots=True)
class Profile:
    """A user's public profile. `avatar` is an absolute URL, or empty."""

    user: str
    name: str
    avatar: str
    fields: Mapping[str, str]
    version: int


@dataclass(frozen=True, slots=True)
class PushDevice:
    """A device that receives the user's push notifications. Nodes reveal `address` only for the provider `other`."""

    device: str
    provider: str
    address: str
    registered: datetime


@dataclass(frozen=True, slots=True)
class QuietHours:
    """A daily period without notifications, such as `QuietHours("22:00", "07:00", "Europe/Berlin")`."""

    start: str
    end: str
    time_zone: str


@dataclass(frozen=True, slots=True)
class PushPreferences:
    """When a user is notified. `level` applies to the conversations without their own."""

    level: str
    quiet_hours: QuietHours | None


@dataclass(frozen=True, slots=True)
class SearchHit:
    """A message that matches a query."""

    message: Message
    highlights: tuple[tuple[int, int], ...]
    """The matches, as start and end indexes into `message.content`."""
    truncated: bool
    """The end of a long text was cut off. `Room.get_message` returns all of it."""


@dataclass(frozen=True, slots=True)
class SearchWarning:
    """Says why a part of a query finds nothing."""

    filter: str
    code: str
    """`contradiction`, `unknown_room`, `unknown_user` or `older_node`."""
    message: str


@dataclass(frozen=True, slots=True)
class SearchPage:
    """A page of hits, newest first. Continue with `cursor` until it is empty, even if a page has no hits."""

    hits: list[SearchHit]
    cursor: str
    incomplete: bool
    """Some rooms were not searched."""
    excluded: tuple[str, ...] = ()
    """The words, phrases and filters that the query excludes, without their minus."""
    warnings: tuple[SearchWarning, ...] = ()
