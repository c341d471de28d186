import asyncio
import os
import re
import shutil
import sys
from contextlib import asynccontextmanager

import pytest

from conftest import ROOT, find, unique
from starling import Access, Kind, StreamState, run_bot
from starling._realtime.tasks import first
from starling.chatai import BotOptions

EXAMPLE = ROOT / "examples/python-bot/bot.py"


@pytest.fixture
def bot():
    return unique("bot")


@pytest.fixture
async def start(connect, bot):
    tasks = []

    async def start(handler, **options):
        tasks.append(asyncio.create_task(run_bot(await connect(bot), handler, BotOptions(**options))))
        return tasks[-1]

    yield start
    for task in tasks:
        task.cancel()
    for outcome in await asyncio.gather(*tasks, return_exceptions=True):
        assert not isinstance(outcome, Exception)


@pytest.fixture
async def chat(connect, bot):
    return (await connect("alice")).direct(bot)


async def opened_answer(room, question):
    async with await room.subscribe(after=0) as events:
        return await find(events, lambda event: event.kind == Kind.MESSAGE and event.reply_to == question.seq)


async def answer_to(room, question):
    return [snapshot async for snapshot in room.read_stream(await opened_answer(room, question))][-1]


async def test_context_and_regenerate(start, chat):
    contexts = []

    def handler(trigger):
        contexts.append([(message["role"], message["content"]) for message in trigger.messages])
        return f"answer {len(contexts)}"

    questions = [await chat.send("one"), await chat.send("two")]
    await start(handler)
    assert [(await answer_to(chat, question)).text for question in questions] == ["answer 1", "answer 2"]
    assert (await answer_to(chat, await chat.send("/regenerate"))).text == "answer 3"
    second = [("user", "one"), ("assistant", "answer 1"), ("user", "two")]
    assert contexts == [[("user", "one")], second, second]


async def test_regenerate_repeats_the_askers_question(start, connect, bot):
    alice = (await connect("alice")).room(unique("open"))
    await alice.create(Access.OPEN)
    bob = (await connect("bob")).room(alice.id)
    await start(lambda trigger: trigger.messages[-1]["content"], rooms=[alice.id])

    async def ask(room, text):
        return (await answer_to(room, await room.send(text, mentions=[bot]))).text

    one, two = await ask(alice, "one"), await ask(bob, "two")
    assert [await ask(room, "/regenerate") for room in (alice, bob, alice)] == [one, two, one]


async def test_answers_only_mentions_in_a_named_room(start, connect, bot):
    room = (await connect("alice")).room(unique("open"))
    await room.create(Access.OPEN)
    await start(lambda trigger: repr([message["content"] for message in trigger.messages]), rooms=[room.id])
    root = await room.send("topic")
    answer = await answer_to(room, await room.send("help", thread=root.seq, mentions=[bot]))
    assert answer.text == "['alice: topic', 'alice: help']"
    events = (await room.events(linearizable=True)).messages
    assert [event.thread for event in events if event.user == bot and event.kind == Kind.MESSAGE] == [root.seq]


async def test_reads_names_and_tells_namesakes_apart(start, connect, bot):
    one, other = [await connect(unique("user")) for _ in range(2)]
    for client in (one, other):
        await client.profiles.update(name="Sam Lee")
    room = one.room(unique("open"))
    await room.create(Access.OPEN)
    await start(lambda trigger: trigger.messages[-1]["content"], rooms=[room.id])
    answer = await answer_to(room, await room.send(f"ask @{other.user}", mentions=[bot, other.user]))
    assert answer.text == "Sam Lee: ask @Sam Lee (2)"


async def test_reads_every_page_of_the_inbox(start, connect, bot, monkeypatch):
    client = await connect(bot)
    chats = [(await connect(unique("user"))).direct(bot) for _ in range(2)]
    questions = [await chat.send("hi") for chat in chats]
    for chat in chats:
        async with await client.inbox.subscribe(after=0) as events:
            await find(events, lambda event, room=chat.id: event.conversation and event.conversation.room == room)
    history = type(client.inbox).history
    monkeypatch.setattr(type(client.inbox), "history", lambda room, **range_: history(room, **range_ | {"limit": 1}))
    assert {conversation.room async for conversation in client.conversations()} == {chat.id for chat in chats}
    await start(lambda _: "hello")
    for chat, question in zip(chats, questions, strict=True):
        assert (await answer_to(chat, question)).text == "hello"


async def test_error_is_reported_but_not_shown(start, chat):
    errors = []
    await start(lambda _: {}["secret"], on_error=errors.append, failure_text="sorry")
    answer = await answer_to(chat, await chat.send("hi"))
    assert (answer.state, answer.text, [type(error) for error in errors]) == (StreamState.FAILED, "sorry", [KeyError])


async def test_stop_cancels_the_handler(start, chat):
    started, cancelled = asyncio.Event(), asyncio.Event()

    async def handler(_):
        started.set()
        try:
            await asyncio.Event().wait()
        finally:
            cancelled.set()

    await start(handler)
    question = await chat.send("hi")
    await started.wait()
    await chat.send("/stop")
    assert (await answer_to(chat, question)).state == StreamState.CANCELLED
    await cancelled.wait()


async def test_forwarded_command_is_an_ordinary_question(start, chat, connect, room):
    source = (await connect("bob")).room(room)
    await start(lambda trigger: "you said " + trigger.messages[-1]["content"])
    for command in ("/regenerate", "/stop"):
        question = await chat.forward(room, (await source.send(command)).seq)
        assert (await answer_to(chat, question)).text == f"you said {command}"


async def test_next_run_takes_over_an_interrupted_answer(start, chat, bot):
    started = asyncio.Event()

    async def hang(trigger):
        trigger.answer.append("half")
        started.set()
        await asyncio.Event().wait()

    interrupted = await start(hang)
    question = await chat.send("hi")
    await started.wait()
    interrupted.cancel()
    await start(lambda _: "whole", takeover=0.2)
    answer = await answer_to(chat, question)
    assert (answer.state, answer.text, answer.attempt) == (StreamState.DONE, "whole", 1)
    assert [message.content for message in (await chat.history(linearizable=True)).messages] == ["hi", "whole"]


async def test_two_instances_answer_once(start, chat):
    for _ in range(2):
        await start(lambda trigger: trigger.message.content.upper())
    for text in "abc":
        await answer_to(chat, await chat.send(text))
    assert "".join(message.content for message in (await chat.history(linearizable=True)).messages) == "aAbBcC"


async def test_chain_of_streamed_messages_ends(start, chat, bot):
    await start(lambda _: "answer", max_hops=1)
    await (await chat.open_stream()).pipe("from another bot")
    question = await chat.send("from a person")
    await answer_to(chat, question)
    messages = (await chat.history(linearizable=True)).messages
    assert [message.reply_to for message in messages if message.user == bot] == [question.seq]


async def test_ends_with_its_client(connect, bot, chat):
    client = await connect(bot)
    running = asyncio.create_task(run_bot(client, lambda _: "answer"))
    await answer_to(chat, await chat.send("hi"))
    await client.close()
    assert await running is None


@pytest.mark.parametrize("options", [{"concurrency": 0}, {"context_messages": 201}, {"takeover": 60}])
def test_invalid_options(options):
    with pytest.raises(ValueError, match=next(iter(options))):
        BotOptions(**options)


@asynccontextmanager
async def process(*command, **options):
    child = await asyncio.create_subprocess_exec(*command, **options)
    try:
        yield child
    finally:
        if child.returncode is None:
            child.kill()
        await child.communicate()


def test_example_is_short():
    assert len(EXAMPLE.read_text().splitlines()) <= 15


@pytest.mark.timeout(600)
async def test_example_answers_from_llama_server(app, connect):
    server = shutil.which("llama-server") or ROOT / "bin/tools/llama-server"
    model = os.environ.get("STARLING_CHAT_MODEL") or ROOT / "bin/tools/models/random.gguf"
    flags = [
        "--host",
        "127.0.0.1",
        "--port",
        "0",
        "--threads",
        "1",
        "--parallel",
        "1",
        "--predict",
        "12",
        "--ignore-eos",
    ]
    pipes = {"stdout": asyncio.subprocess.PIPE, "stderr": asyncio.subprocess.STDOUT}
    async with process(server, "--model", model, "--alias", "llama", "--ctx-size", "2048", *flags, **pipes) as llama:
        listening = re.compile(rb"listening on (http://\S+)")
        url = listening.search(await find(llama.stdout, listening.search))[1].decode()
        env = {"OPENAI_BASE_URL": f"{url}/v1", "OPENAI_API_KEY": "none", "MODEL": "llama"}
        env["PYTHONPATH"] = str(ROOT / "sdk/python/src")
        async with process(sys.executable, EXAMPLE, env=app.env() | env) as example:
            chat = (await connect("alice")).direct("helper")
            answer = await first(answer_to(chat, await chat.send("What is a starling?")), example.wait())
            assert example.returncode is None
    print(answer.text)
    assert answer.state == StreamState.DONE
    assert len(answer.text) > 10
