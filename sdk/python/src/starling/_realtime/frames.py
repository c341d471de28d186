"""The framing of the wire protocol: a version byte, a flags byte, a length and a protobuf `Frame`."""

import struct
from collections.abc import Iterator
from typing import Any, cast

from protobuf import Message, Oneof

from .._gen.wire import im_pb as wire
from ..errors import StarlingError

MAX_REQUEST_BYTES = 64 << 10
"""Nodes close the connection of a client that sends a larger frame."""
MAX_RESPONSE_BYTES = 4 << 20

_HEADER = struct.Struct(">BBI")
_VERSION = 1


def encode(frame_id: int, body: Message[Any], *, reserve: int = 0) -> bytes:
    """Encodes a request. `reserve` keeps bytes free for fields that grow before it is sent."""
    name = type(body).__name__
    field = "".join(f"_{letter.lower()}" if letter.isupper() else letter for letter in name)[1:]
    payload = wire.Frame(id=frame_id, body=cast("Any", Oneof(field, body))).to_binary()
    if len(payload) + reserve > MAX_REQUEST_BYTES:
        message = f"a request of {len(payload) + reserve} bytes exceeds the limit of {MAX_REQUEST_BYTES} bytes"
        raise StarlingError("too_large", message, limit=MAX_REQUEST_BYTES)
    return _HEADER.pack(_VERSION, 0, len(payload)) + payload


def decode(data: bytes) -> Iterator[tuple[int, object]]:
    """Is `take` for data that must end with a whole frame."""
    buffer = bytearray(data)
    yield from take(buffer)
    if buffer:
        raise StarlingError("protocol_error", "cannot decode a frame: it is truncated")


def take(buffer: bytearray) -> Iterator[tuple[int, object]]:
    """Removes each complete frame, and yields its ID and body. The body of an unknown frame type is None."""
    while len(buffer) >= _HEADER.size:
        try:
            version, flags, length = _HEADER.unpack_from(buffer)
            if version != _VERSION or flags or length > MAX_RESPONSE_BYTES:
                raise ValueError(f"invalid header: version {version}, flags {flags}, length {length}")
            if (end := _HEADER.size + length) > len(buffer):
                return
            frame = wire.Frame.from_binary(bytes(buffer[_HEADER.size : end]))
        except Exception as error:
            raise StarlingError("protocol_error", f"cannot decode a frame: {error}") from error
        del buffer[:end]
        yield frame.id, None if frame.body is None else frame.body.value
