"""Conversion between wire messages and the public models."""

import json
from collections.abc import Iterable, Mapping
from datetime import UTC, datetime, timedelta
from typing import Any

from .. import models
from .._gen.wire import im_pb as wire
from ..errors import StarlingError

_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_LAST_MS = 253_402_300_799_999  # the end of the year 9999


def time_of(ms: int) -> datetime:
    """Clamps the time, because other clients write values such as "muted forever" that `datetime` cannot hold."""
    return _EPOCH + timedelta(milliseconds=max(0, min(ms, _LAST_MS)))


def optional_time(ms: int) -> datetime | None:
    return time_of(ms) if ms else None


def milliseconds(time: datetime | None) -> int:
    return round(time.timestamp() * 1000) if time else 0


def string_list(name: str, values: Iterable[str]) -> list[str]:
    """Rejects a single string, which would be taken for a list of its characters."""
    if isinstance(values, str):
        raise TypeError(f"invalid {name} {values!r}: must be a list of strings")
    return list(values)


def dump_json(value: object) -> str:
    return json.dumps(value, ensure_ascii=False, separators=(",", ":"), allow_nan=False)


def _load_json(text: str, expected: type) -> Any:
    """One malformed event must not end a subscription, so bad JSON counts as empty."""
    try:
        value = json.loads(text) if text else None
    except ValueError, RecursionError:
        value = None
    return value if isinstance(value, expected) else expected()


def error_of(error: wire.Error) -> StarlingError:
    return StarlingError(
        error.code,
        error.message,
        retryable=error.retryable,
        retry_after=error.retry_after_ms / 1000,
        limit=error.limit,
        head_seq=error.head_seq,
        regions=error.regions,
        quota=error.quota,
        offline_site=error.offline_site,
    )


def ack_of(ack: wire.Ack) -> models.Ack:
    return models.Ack(ack.seq, ack.epoch, ack.msg_id, ack.client_msg_id, time_of(ack.ts_ms), ack.duplicate)


def attachment_of(file: Mapping[str, Any]) -> models.Attachment:
    get = file.get
    return models.Attachment(
        get("file_id", ""), get("name", ""), get("size", 0), get("mime", ""), get("w", 0), get("h", 0)
    )


def attachment_json(file: models.Attachment) -> dict[str, object]:
    size = {"w": file.width, "h": file.height} if file.width else {}
    return {"file_id": file.id, "name": file.name, "size": file.size, "mime": file.mime, **size}


def _preview_of(message: wire.Glimpse | None) -> models.Preview | None:
    if message is None:
        return None
    return models.Preview(message.seq, message.user, message.preview or message.text, time_of(message.ts_ms))


def thread_of(state: wire.ThreadState) -> models.Thread:
    return models.Thread(
        room=state.room,
        thread=state.thread,
        following=state.following,
        unread=state.unread_replies,
        read_seq=state.read_seq,
        last_seq=state.last_seq,
        last_time=optional_time(state.last_ms),
        root=_preview_of(state.root),
        last_reply=_preview_of(state.last_reply),
        replies=state.replies,
        room_unread_replies=state.room_unread_replies,
        room_unread_threads=state.room_unread_threads,
    )


def conversation_of(state: wire.Conversation) -> models.Conversation:
    return models.Conversation(
        room=state.room,
        role=state.role,
        access=state.access,
        title=state.title,
        picture=state.picture,
        head_seq=state.head_seq,
        read_seq=state.read_seq,
        last=_preview_of(state.last),
        unread=state.unread_messages,
        mentions=tuple(state.mentions),
        marked_unread=state.unread,
        pinned=state.pinned,
        archived=state.archived,
        notify=state.notify,
        muted_until=optional_time(state.muted_until_ms),
        deleted=state.deleted,
        unread_replies=state.unread_replies,
        unread_threads=state.unread_threads,
        stale=state.stale,
    )


def _stream_of(info: wire.StreamInfo) -> models.StreamInfo:
    data = _load_json(info.data, dict)
    return models.StreamInfo(info.state, info.attempt, info.reasoning, data, info.input_tokens, info.output_tokens)


def _forward_of(source: wire.Forward) -> models.Forward:
    return models.Forward(source.room, source.seq, source.user, time_of(source.ts_ms))


def message_of(room: str, event: wire.Event) -> models.Message:
    detail, fold = event.detail or wire.Detail(), event.fold or wire.Fold()
    mentions = detail.mentions or wire.Mentions()
    streamed = detail.stream is not None  # the edits that write a streamed message do not count as edits
    return models.Message(
        room=room,
        seq=event.seq,
        kind=event.kind,
        user=event.user,
        content=event.content,
        type=event.type,
        time=time_of(event.ts_ms),
        message_id=event.msg_id,
        client_msg_id=event.client_msg_id,
        message_count=event.seq - event.uncounted,
        deleted=bool(event.removed or fold.gone or fold.recalled_by),
        imported=bool(detail.sent_ms),
        reply_to=detail.reply_to,
        thread=detail.thread,
        mentions=tuple(mentions.users),
        mentions_everyone=mentions.everyone,
        silent=detail.silent,
        ttl=detail.ttl_s,
        metadata=_load_json(detail.metadata, dict),
        attachments=tuple(attachment_of(f) for f in _load_json(detail.attachments, list) if isinstance(f, dict)),
        forward=None if detail.forward is None else _forward_of(detail.forward),
        stream=None if detail.stream is None else _stream_of(detail.stream),
        target=detail.target_seq,
        upto=detail.upto_seq,
        subject=detail.subject,
        role=detail.role,
        key=detail.key,
        undo=detail.undo,
        until=optional_time(detail.until_ms),
        conversation=None if detail.conversation is None else conversation_of(detail.conversation),
        edits=0 if streamed else fold.versions,
        edited=None if streamed else optional_time(fold.edited_ms),
        pinned=bool(fold.pinned_by),
        reactions={reaction.key: reaction.count for reaction in fold.reactions},
        my_reactions=frozenset(reaction.key for reaction in fold.reactions if reaction.mine),
        replies=fold.replies,
        also_in_room=detail.also_in_room,
        thread_state=None if detail.thread_state is None else thread_of(detail.thread_state),
        root_unavailable=fold.root_unavailable,
        users=tuple(detail.users),
    )


def page_of(room: str, page: wire.Page) -> models.Page:
    messages = [message_of(room, event) for event in page.events]
    return models.Page(
        messages, page.has_more, page.first_seq, page.last_seq, page.head_seq, page.epoch, page.cut_seq, page.stale
    )
