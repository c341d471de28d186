import asyncio
import json

import pytest
from openai import AsyncOpenAI

from conftest import find
from starling import StarlingError, StreamExistsError, StreamState


@pytest.fixture
async def alice(connect, room):
    return (await connect("alice")).room(room)


async def test_cancelling_closes_the_source(alice):
    closed = asyncio.Event()

    async def source():
        try:
            yield "so far"
            await asyncio.Event().wait()
        finally:
            closed.set()

    writer = await alice.open_stream()
    piping = asyncio.create_task(writer.pipe(source()))
    snapshots = alice.read_stream(writer.seq)
    await find(snapshots, lambda snapshot: snapshot.text == "so far")
    assert await alice.cancel_stream(writer.seq) == StreamState.CANCELLED
    assert (await piping, closed.is_set()) == ("cancelled", True)
    last = [snapshot async for snapshot in snapshots][-1]
    assert (last.state, last.text) == (StreamState.CANCELLED, "so far")


async def test_failing_source_fails_the_message(alice):
    async def source():
        yield "half"
        raise KeyError("model")

    writer = await alice.open_stream()
    with pytest.raises(KeyError):
        await writer.pipe(source())
    message = await alice.get_message(writer.seq)
    assert (message.stream.state, message.content) == (StreamState.FAILED, "half")


async def test_long_text_is_cut_between_characters(alice):
    writer = await alice.open_stream()
    assert await writer.pipe("€" * 11_000) == "too_long"
    assert (await alice.get_message(writer.seq)).content == "€" * (32 * 1024 // 3)


async def test_restart_supersedes_the_first_writer(alice):
    first = await alice.open_stream(client_msg_id="answer")
    first.append("old")
    snapshots = alice.read_stream(first.seq)
    await find(snapshots, lambda snapshot: snapshot.text == "old")
    second = await alice.open_stream(client_msg_id="answer")
    second.append("new")
    assert (await find(snapshots, lambda snapshot: snapshot.attempt == 1 and snapshot.text)).text == "new"
    assert (await first.end(), await second.end()) == ("superseded", "done")
    await snapshots.aclose()
    with pytest.raises(StreamExistsError) as error:
        await alice.open_stream(client_msg_id="answer")
    assert error.value.existing.content == "new"


async def test_deletion_ends_the_reader_in_a_thread(alice):
    writer = await alice.open_stream(thread=(await alice.send("root")).seq)
    writer.append("text")
    snapshots = alice.read_stream(writer.seq)
    await find(snapshots, lambda snapshot: snapshot.text)
    await alice.delete(writer.seq)
    last = [snapshot async for snapshot in snapshots][-1]
    assert (last.state == StreamState.OPEN, last.text, await writer.end()) == (False, "", "cancelled")


async def test_invalid_sources(alice):
    with pytest.raises(TypeError, match="AsyncOpenAI"):
        await (await alice.open_stream()).pipe(iter(["blocking"]))
    with pytest.raises(StarlingError, match=r"^not_found"):
        await anext(alice.read_stream(1000))


CHAT = [
    {"choices": [{"index": 0, "delta": {"reasoning_content": "hmm"}}]},
    {"choices": [{"index": 1, "delta": {"content": "other"}}, {"index": 0, "delta": {"content": "yes"}}]},
    {"choices": [], "usage": {"prompt_tokens": 3, "completion_tokens": 2}},
]
RESPONSES = [
    {"type": "response.created", "response": {}},
    {"type": "response.reasoning_summary_text.delta", "delta": "hmm"},
    {"type": "response.output_text.delta", "delta": "yes"},
    {"type": "response.completed", "response": {"usage": {"input_tokens": 3, "output_tokens": 2}}},
]


@pytest.mark.parametrize("chunks", [CHAT, RESPONSES], ids=["chat", "responses"])
async def test_openai_streams(alice, serve, chunks):
    url = serve(lambda *_: (200, "".join(f"data: {json.dumps(chunk)}\n\n" for chunk in chunks).encode()))
    async with AsyncOpenAI(base_url=url, api_key="none") as openai:
        if chunks is CHAT:
            stream = await openai.chat.completions.create(model="m", messages=[], stream=True)
        else:
            stream = await openai.responses.create(model="m", input="", stream=True)
        writer = await alice.open_stream()
        assert await writer.pipe(stream) == "done"
    message = await alice.get_message(writer.seq)
    info = message.stream
    assert (message.content, info.reasoning, info.input_tokens, info.output_tokens) == ("yes", "hmm", 3, 2)
