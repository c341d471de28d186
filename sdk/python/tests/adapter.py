"""The adapter for the conformance suite: see sdk/conformance/README.md."""

import asyncio
import json
import sys
import urllib.request
from collections.abc import AsyncIterable, Awaitable, Callable, Coroutine
from dataclasses import asdict
from pathlib import Path
from typing import Any

import starling
from starling import Access, Kind, Role, State

Request = dict[str, Any]

clients: dict[str, starling.Client] = {}
subscriptions: dict[tuple[str, str], starling.Subscription] = {}
writers: dict[tuple[str, str, int], starling.StreamWriter] = {}
tasks: set[asyncio.Task[None]] = set()


def write(request: Request, key: str, value: object) -> None:
    print(json.dumps({"id": request["id"], key: value}), flush=True)


def spawn(work: Coroutine[Any, Any, None]) -> None:
    task = asyncio.create_task(work)
    tasks.add(task)
    task.add_done_callback(tasks.discard)


def name(value: Access | Kind | Role | State | starling.StreamState) -> str:
    return str(value).lower() if value else ""


def error_json(error: Exception) -> object:
    if isinstance(error, starling.StarlingError):
        return {"code": error.code, "message": error.message, "retryAfterMs": round(error.retry_after * 1000)}
    return {"code": "adapter", "message": repr(error)}


def conversation_json(conversation: starling.Conversation) -> object:
    text = conversation.last.text if conversation.last else ""
    return {
        "room": conversation.room,
        "unread": conversation.unread,
        "read": conversation.read_seq,
        "text": text,
        "notify": conversation.notify,
        "unreadReplies": conversation.unread_replies,
        "unreadThreads": conversation.unread_threads,
    }


def thread_json(thread: starling.Thread) -> object:
    same = {field: getattr(thread, field) for field in ("room", "thread", "following", "unread", "replies")}
    root, last = thread.root, thread.last_reply
    return same | {"read": thread.read_seq, "root": root and root.text, "text": last and last.text}


async def use_threads(client: starling.Client, request: Request) -> object:
    threads = client.threads
    if request["do"] == "markThreadRead":
        await threads.mark_read(request["in"], request["thread"], request.get("seq", 0))
        return {}
    if request["do"] != "threads":
        change = threads.follow if request["do"] == "followThread" else threads.unfollow
        return {"seq": (await change(request["in"], request["thread"])).seq}
    pages, token = [], ""
    while True:
        page = await threads.list(unread="unread" in request, limit=request["limit"], page_token=token)
        pages.append([thread_json(thread) for thread in page.threads])
        if not (token := page.next_page_token):
            return pages


def event_json(message: starling.Message) -> object:
    same = ("seq", "user", "content", "target", "thread", "mentions", "subject", "key", "undo", "replies", "reactions")
    return {field: getattr(message, field) for field in same} | {
        "kind": name(message.kind),
        "role": name(message.role),
        "replyTo": message.reply_to,
        "attachments": [{"id": f.id, "name": f.name, "size": f.size, "mime": f.mime} for f in message.attachments],
        "stream": message.stream and name(message.stream.state),
        "conversation": message.conversation and conversation_json(message.conversation),
        "threadState": message.thread_state and thread_json(message.thread_state),
        "alsoInRoom": message.also_in_room,
        "versions": message.edits,
        "gone": message.deleted,
        "rootUnavailable": message.root_unavailable,
    }


async def connect(request: Request) -> None:
    def fetch_token() -> str:
        with urllib.request.urlopen(request["tokenUrl"]) as response:
            return str(response.read().decode())

    folder = request.get("storage")
    clients[request["as"]] = await starling.Client(
        request["servers"],
        lambda: asyncio.to_thread(fetch_token),
        ca=request["ca"],
        device=request["device"],
        connect_timeout=None,
        nearest=request.get("nearest", False),
        storage=starling.SQLiteStorage(Path(folder, "outbox.db")) if folder else None,
    ).connect()


async def report(request: Request, items: AsyncIterable[object]) -> None:
    try:
        async for item in items:
            match item:
                case starling.Message():
                    write(request, "item", {"event": event_json(item)})
                case starling.Typing():
                    write(request, "item", {"typing": item.users})
                case starling.Presence():
                    write(request, "item", {"user": item.user, "state": name(item.state)})
    except Exception as error:
        write(request, "item", {"ended": error_json(error)})


def change(room: starling.Room, request: Request) -> Awaitable[starling.Ack] | None:
    get = request.get
    content, target, subject, key = get("content", ""), get("target", 0), get("subject", ""), get("key", "")
    changes: dict[str, Callable[[], Awaitable[starling.Ack]]] = {
        "create": lambda: room.create(Access[request["access"].upper()]),
        "send": lambda: room.send(
            content,
            reply_to=get("replyTo", 0),
            thread=get("thread", 0),
            also_in_room="alsoInRoom" in request,
            mentions=get("mentions", ()),
        ),
        "edit": lambda: room.edit(target, content),
        "delete": lambda: room.delete(target),
        "react": lambda: room.react(target, key),
        "unreact": lambda: room.unreact(target, key),
        "join": room.join,
        "leave": room.leave,
        "invite": lambda: room.invite(subject),
        "kick": lambda: room.kick(subject),
        "ban": lambda: room.ban(subject),
        "setRole": lambda: room.set_role(subject, Role[request["role"].upper()]),
        "publish": lambda: room.publish(
            Kind[request["kind"].upper()], content, target=target, subject=subject, key=key, undo=get("undo", False)
        ),
    }
    return changes[request["do"]]() if request["do"] in changes else None


async def in_room(room: starling.Room, request: Request) -> object:
    key = (request["as"], room.id)
    if acknowledged := change(room, request):
        return {"seq": (await acknowledged).seq}
    match request["do"]:
        case "upload":
            file = await room.upload(request["data"].encode(), name=request["name"], mime=request["mime"])
            return {"seq": (await room.send(request["content"], attachments=[file])).seq}
        case "sendAll":
            queued = await asyncio.gather(*map(room.enqueue, request["contents"]))
            write(request, "item", {"queued": True})
            return [{"seq": (await outgoing).seq} for outgoing in queued]
        case "subscribe":
            subscriptions[key] = await room.subscribe(after=request.get("after"))
            spawn(report(request, subscriptions[key]))
            spawn(report(request, subscriptions[key].signals()))
        case "unsubscribe":
            await subscriptions.pop(key).close()
        case "messages" | "events":
            fields = ("after", "before", "oldest", "thread", "pinned", "limit")
            options = {field: request[field] for field in fields if field in request}
            read = room.history if request["do"] == "messages" else room.events
            return [event_json(message) for message in (await read(**options, linearizable=True)).messages]
        case "markRead":
            await room.mark_read(request["seq"])
        case "setNotify":
            await room.set_notify(request.get("level"))
        case "setTyping":
            room.set_typing(request.get("typing", False))
        case "readStream":
            async for snapshot in room.read_stream(request["seq"]):
                write(request, "item", {"text": snapshot.text})
            return {"text": snapshot.text, "state": name(snapshot.state)}
        case "openStream":
            writer = await room.open_stream()
            writers[*key, writer.seq] = writer
            return {"seq": writer.seq}
        case "appendStream":
            writers[*key, request["seq"]].append(request["text"])
        case "endStream":
            await writers.pop((*key, request["seq"])).end()
        case unknown:
            raise ValueError(f"unknown action {unknown!r}")
    return {}


async def perform(request: Request) -> object:
    if request["do"] == "connect":
        await connect(request)
        return {}
    client = clients[request["as"]]
    match request["do"]:
        case "suspend":
            await client.suspend()
        case "resume":
            client.resume()
        case "close":
            await client.close()
        case "threads" | "followThread" | "unfollowThread" | "markThreadRead":
            return await use_threads(client, request)
        case "conversations":
            return [conversation_json(conversation) async for conversation in client.conversations()]
        case "search":
            page = await client.search(request["query"], room=request["in"], linearizable=True)
            return [{"seq": hit.message.seq, "content": hit.message.content} for hit in page.hits]
        case "explainSearch":
            page = await client.search(request["query"], room=request["in"])
            warnings = [{"filter": w.filter, "code": w.code, "message": w.message} for w in page.warnings]
            return {"excluded": page.excluded, "warnings": warnings}
        case "setPresence":
            await client.set_presence(State[request["state"].upper()])
        case "watchPresence":
            spawn(report(request, await client.watch_presence(request["users"])))
        case "setProfile":
            await client.profiles.update(name=request["name"])
        case "getProfile":
            profile = await client.profiles.get(request["user"])
            return {"user": request["user"], "name": profile and profile.name}
        case "registerPush":
            await client.push.register(
                request["provider"],
                request["address"],
                exclusive="exclusive" in request,
                thread_badge="threadBadge" in request,
            )
        case "getPushPreferences":
            return asdict(await client.push.preferences())
        case "setPushLevel":
            return asdict(await client.push.set_level(request["level"]))
        case "setQuietHours":
            hours = (
                starling.QuietHours(request["begin"], request["end"], request["zone"]) if "zone" in request else None
            )
            return asdict(await client.push.set_quiet_hours(hours))
        case "unregisterPush":
            await client.push.unregister()
        case _:
            return await in_room(client.room(request["in"]), request)
    return {}


async def answer(request: Request) -> None:
    try:
        write(request, "result", await perform(request))
    except Exception as error:
        write(request, "error", error_json(error))


async def main() -> None:
    while line := await asyncio.to_thread(sys.stdin.buffer.readline):
        spawn(answer(json.loads(line)))
    await asyncio.gather(*(client.close() for client in clients.values()))


asyncio.run(main())
