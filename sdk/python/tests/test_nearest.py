"""What the transcripts in sdk/conformance/nearest do not cover."""

import asyncio
import json
import ssl
from unittest.mock import AsyncMock, Mock

import pytest

from starling import Client, SQLiteStorage, StarlingError
from starling._endpoints import Endpoints
from starling._realtime import known_nodes, nearest
from starling._realtime.dialer import Dialer
from starling._realtime.known_nodes import KnownNodes
from starling._realtime.serial_storage import SerialStorage

SHARED, A, B, C, D = "https://chat.test", *(f"https://{name}.test:443" for name in "abcd")


async def loaded(storage, configured=SHARED):
    known = KnownNodes([configured], storage)
    await known.load()
    return known


def test_order_of_addresses():
    known = KnownNodes([SHARED], None)
    nodes = ["b.test:443", "http://plain.test", "user@b.test", "c.test:443", "d.test:443", "chat.test:443"]
    known.remember(A, nodes, "")
    assert known.order() == [A, B, C, SHARED, D]
    known.remember(SHARED, nodes, "")
    assert known.order() == [SHARED, B, C, D]


async def test_the_latest_record_is_stored_until_it_expires(tmp_path, monkeypatch):
    storage = SQLiteStorage(tmp_path / "outbox.db")
    for origin in (A, B, C):
        known = await loaded(storage)
        known.remember(origin, [], "state")
        await known.flush()
        assert (await loaded(storage)).order() == [origin, SHARED]
    assert len(await storage.load(known._owner)) == 2
    assert (await loaded(storage, D)).order() == [D]

    monkeypatch.setattr(storage, "put", AsyncMock(side_effect=OSError("disk full")))
    known = await loaded(storage)
    known.remember(D, [], "state")
    await known.flush()
    assert (await loaded(storage)).order() == [C, SHARED]

    monkeypatch.setattr(known_nodes, "LIFE", 0)
    assert (await loaded(storage)).order() == [SHARED]


@pytest.mark.parametrize("change", [{"version": 2}, {"nodes": None}, {"saved": "now"}])
async def test_an_unusable_record_is_ignored(change):
    record = {"version": 1, "slot": 0, "saved": 1e12, "last": "a.test:443", "nodes": [], "state": ""} | change
    assert (await loaded(Mock(load=AsyncMock(return_value=[json.dumps(record).encode()])))).order() == [SHARED]


async def test_a_storage_gets_one_call_at_a_time():
    calls = []

    async def call(*_):
        calls.append("begin")
        await asyncio.sleep(0)
        calls.append("end")

    storage = SerialStorage(Mock(load=call, put=call, delete=call))
    await asyncio.gather(storage.load("a"), storage.put("b", "key", b""), storage.delete("c", "key"))
    assert calls == ["begin", "end"] * 3


def test_unverified_tls_is_refused():
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    Client(SHARED, "token", nearest=True)
    context.check_hostname = False
    with pytest.raises(ValueError, match="verified TLS"):
        Client(SHARED, "token", ca=context, nearest=True)


@pytest.mark.parametrize("answer", [b"<html>", b"[]", b'{"state": "", "again_ms": "soon"}'])
async def test_invalid_advice_ends_only_the_search(answer):
    session = Mock(origin=SHARED, ask=AsyncMock(return_value=Mock(json=answer)))
    assert await nearest.NearestSearch(session, Mock(), KnownNodes([SHARED], None)).run() is None


async def test_a_foreign_node_does_not_cost_the_resume_token(monkeypatch):
    dialer = Dialer(Mock(), Mock(side_effect=OSError("the backend is down")), "", "", KnownNodes([SHARED], None))
    dialer._resume_token = "resume"
    dialer._dial = AsyncMock()
    dialer._greet = AsyncMock(side_effect=[StarlingError("unauthenticated", "unknown key"), "session"])
    monkeypatch.setattr("starling._realtime.dialer.Session", lambda _socket, origin, _on_presence: origin)
    assert await dialer.open([A, SHARED]) == "session"
    origin, hello = dialer._greet.call_args.args
    assert (origin, hello.resume) == (SHARED, "resume")


async def test_a_probe_uses_one_connection_and_needs_204(app):
    endpoints = Endpoints(app.servers, app.ca, None)
    endpoints.http_extensions["trace"] = trace = AsyncMock()
    good, other_region = (f"https://{app.servers[0]}/v1/probe?region={region}" for region in ("fra", "sin"))
    plain = good.replace("https", "http")
    times = await nearest.measure_all(endpoints, [good, other_region, plain], 0)
    assert times.pop(good) > 0
    assert times == {other_region: -1, plain: -1}
    assert [call.args[0] for call in trace.call_args_list].count("connection.connect_tcp.started") == 2
