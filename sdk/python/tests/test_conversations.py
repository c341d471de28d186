"""The live conversation list."""

from conftest import find, unique
from starling import api
from starling._gen.wire import im_pb as wire
from starling._realtime.live_list import LiveList


async def test_large_group_is_live(async_backend, connect):
    name, user = unique("room"), unique("user")
    members = [user, *(f"member-{i}" for i in range(100))]
    await async_backend.rooms.create_room(room=name, access=api.Access.GROUP, act_as="alice", members=members)
    alice, client = await connect("alice"), await connect(user)
    lists = client.watch_conversations()
    await find(lists, bool)
    await alice.room(name).send("hello")
    [entry] = await find(lists, lambda entries: entries[0].unread == 1)
    assert entry.last.text == "hello"
    await client.room(name).leave()
    await find(lists, lambda entries: not entries)
    await client.close()
    assert not any([entries async for entries in lists])


async def test_node_without_live_lists(connect, monkeypatch):
    monkeypatch.setattr(LiveList, "options", lambda _: None)  # such a node ignores the field
    alice, client = await connect("alice"), await connect(unique("user"))
    lists = client.watch_conversations()
    assert await anext(lists) == []
    await alice.direct(client.user).send("one")
    await find(lists, bool)
    await alice.direct(client.user).send("two")
    await find(lists, lambda entries: entries[0].unread == 2)
    await lists.aclose()


def event(room: str, text: str, version: int = 0, *, stale: bool = False) -> wire.Event:
    entry = wire.Conversation(room=room, last=wire.Glimpse(seq=1, text=text), version=version, stale=stale)
    return wire.Event(kind=wire.Kind.NEWS, detail=wire.Detail(conversation=entry))


def test_live_list_ignores_events_and_keeps_previews():
    live = LiveList()
    live.live = True
    live.on_update(wire.ListUpdate(events=[event("a", "live", 11), event("b", "left", 21)]))
    live.on_update(wire.ListUpdate(events=[event("a", "", 13, stale=True)], removed=[21]))
    live.on_event(event("a", "outdated"))
    assert [(entry.last.text, entry.stale) for entry in live.take()] == [("live", True)]
    assert live.options().known == [13]
