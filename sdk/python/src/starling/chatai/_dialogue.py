"""Decides which messages a bot answers, and builds the model's context."""

from collections.abc import Sequence

from .._gen.wire.im_pb import Kind, StreamState
from .._realtime.room import Room
from .._realtime.users import Profiles
from ..models import Message
from ._names import distinct_names, with_names
from ._options import BotOptions


def is_direct(room: str) -> bool:
    return room.startswith("dm/")


def addresses(message: Message, bot: str) -> bool:
    """Whether a message is from someone else, and direct or with a mention of the bot."""
    if message.kind != Kind.MESSAGE or message.user == bot or message.deleted:
        return False
    return is_direct(message.room) or bot in message.mentions


def may_trigger(event: Message, bot: str) -> bool:
    """Whether an event is a trigger, or completes a streamed message that may be one."""
    if event.kind == Kind.EDIT:
        return event.user != bot and event.stream is not None and event.stream.state == StreamState.DONE
    return addresses(event, bot) and event.stream is None and not event.imported


def is_command(message: Message, bot: str, command: str) -> bool:
    """Whether a message gives the bot this command. A leading `@bot` is ignored. A forward gives none."""
    if message.forward or not addresses(message, bot):
        return False
    return message.content.strip().removeprefix(f"@{bot}").strip() == command


def dialogue(history: Sequence[Message], bot: str) -> list[Message]:
    """Puts each answer after its question, and leaves out commands, deleted messages and regenerated answers."""
    authors = {message.seq: message.user for message in history}
    turns: list[Message] = []
    for message in history:
        if message.kind != Kind.MESSAGE or message.deleted or is_command(message, bot, "/stop"):
            continue
        if not is_command(message, bot, "/regenerate"):
            turns.append(message)
            continue
        asked = max((turn.seq for turn in turns if turn.user == message.user and addresses(turn, bot)), default=0)
        answers = [
            t for t in turns if t.user == bot and t.reply_to >= asked and authors.get(t.reply_to) == message.user
        ]
        if answers:
            turns.remove(answers[-1])
    return sorted(turns, key=lambda turn: turn.reply_to + 0.5 if turn.user == bot and turn.reply_to else turn.seq)


async def count_hops(room: Room, message: Message, limit: int) -> int:
    """Counts the streamed messages in the chain of replies that ends with a message, up to a limit."""
    hops = 0
    while message.stream:
        hops += 1
        if hops >= limit or not message.reply_to:
            break
        earlier = (await room.events(after=message.reply_to - 1, limit=1, linearizable=True)).messages
        if not earlier:
            break
        message = earlier[0]
    return hops


async def context_of(
    room: Room, trigger: Message, answer_seq: int, bot: str, options: BotOptions, profiles: Profiles
) -> list[dict[str, str]]:
    """Returns the context for an answer. It includes answers to earlier questions that came after the trigger."""
    thread = trigger.thread
    root = await room.get_message(thread) if thread else None
    limit = min(200, 2 * options.context_messages)
    earlier = await room.history(before=trigger.seq, thread=thread, limit=limit, linearizable=True, asker=trigger.user)
    history = ([root] if root else []) + [message for message in earlier.messages if message.seq != thread]
    if answer_seq > trigger.seq + 1:
        later = await room.history(after=trigger.seq, before=answer_seq, thread=thread, limit=200, linearizable=True)
        history += [message for message in later.messages if message.user == bot and 0 < message.reply_to < trigger.seq]
    context: list[dict[str, str]] = []
    size = 0
    turns = dialogue([*history, trigger], bot)
    while turns and not (turns[-1].user == trigger.user and addresses(turns[-1], bot)):
        turns.pop()  # the asker's question must come last, also after /regenerate
    users = [user for turn in turns for user in (turn.mentions if is_direct(room.id) else (turn.user, *turn.mentions))]
    names = await distinct_names(profiles, [user for user in users if user != bot])
    for turn in reversed(turns):
        if not turn.content or (turn.stream and turn.stream.state == StreamState.FAILED):
            continue
        text = with_names(turn, names)
        size += len(text.encode())
        if len(context) >= options.context_messages or (context and size > options.context_bytes):
            break
        named = turn.user != bot and not is_direct(room.id)
        content = f"{names.get(turn.user, turn.user)}: {text}" if named else text
        context.append({"role": "assistant" if turn.user == bot else "user", "content": content})
    return context[::-1]
