"""Verification of real deliveries from a node."""

import dataclasses
import json
import queue
import time

import pytest

from starling import ServerAPI, StarlingError, api, webhooks


@pytest.fixture(scope="module")
def app(new_app):
    """An app of its own, so that no other test waits for these hooks."""
    return new_app()


@pytest.fixture
def register(backend, serve):
    """Registers a hook, and returns the queue of its requests."""

    def register(kind, answer=lambda headers, body: None, **settings):
        deliveries = queue.Queue()

        def respond(request, body):
            deliveries.put((body, request.headers))
            return 200, json.dumps(answer(request.headers, body) or {}).encode()

        hook = api.Hook(name="test", kind=kind, url=serve(respond), secret=SECRET, **settings)
        backend.hooks.set_hook(hook=hook)
        return deliveries

    yield register
    backend.hooks.delete_hook(name="test")


SECRET = "whsec_" + "c3Rhcmxpbmcg" * 4


def delivery_with(deliveries, send, content):
    """Sends until a delivery has the content, because the nodes learn of a new hook one after another."""
    while True:
        send()
        try:
            while content.encode() not in (delivery := deliveries.get(timeout=1))[0]:
                pass
        except queue.Empty:
            continue
        return delivery


@pytest.mark.parametrize("batch", [0, 10])
def test_event(app, backend, room, register, batch):
    deliveries = register(api.HookKind.WEBHOOK, events=["message"], batch=batch)
    message = {"room": room, "act_as": "alice", "content": f"{room} é", "mentions": api.Mentions(users=["bob"])}
    body, headers = delivery_with(deliveries, lambda: backend.messages.send_message(**message), message["content"])
    assert body.startswith(b"[") == bool(batch)
    event = next(event for event in webhooks.verify(body, headers, SECRET) if event.room == room)
    assert (event.kind, event.app, event.user, event.content) == ("message", app.key.app, "alice", message["content"])
    assert (event.detail["mentions"]["users"], event.before_send) == (["bob"], False)
    assert backend.messages.get_message(room=room, seq=event.seq).time.to_datetime() == event.time
    assert event.position == (event.epoch, round(event.time.timestamp() * 1000), event.seq)
    before_rollback = dataclasses.replace(event, seq=event.seq + 10, data={"ts_ms": event.data["ts_ms"] - 1})
    assert event.position > before_rollback.position


def test_altered_and_old_requests_are_refused(backend, room, register, monkeypatch):
    deliveries = register(api.HookKind.WEBHOOK)
    body, received = delivery_with(
        deliveries, lambda: backend.messages.send_message(room=room, content="pay 10"), "pay 10"
    )
    headers = {name.lower(): value for name, value in received.items()}
    rotating = headers | {"webhook-signature": "v1,AAAA " + headers["webhook-signature"]}
    assert webhooks.verify(body, rotating, SECRET + "\n")[0].content == "pay 10"
    for altered in (
        (body.replace(b"pay 10", b"pay 99"), headers, SECRET),
        (body, headers, "whsec_b3RoZXIgc2VjcmV0"),
        (body, headers | {"webhook-id": "other"}, SECRET),
        (body, headers | {"webhook-timestamp": str(int(headers["webhook-timestamp"]) + 1)}, SECRET),
        (body, headers | {"webhook-signature": "v1,é"}, SECRET),
        (body, {}, SECRET),
    ):
        with pytest.raises(webhooks.VerificationError):
            webhooks.verify(*altered)
    with pytest.raises(TypeError, match="raw bytes"):
        webhooks.verify(body.decode(), headers, SECRET)
    with pytest.raises(ValueError, match="invalid webhook secret"):
        webhooks.verify(body, headers, "")
    with monkeypatch.context() as patch:
        patch.setattr(time, "time", lambda: int(headers["webhook-timestamp"]) + 301)
        with pytest.raises(webhooks.VerificationError, match="timestamp"):
            webhooks.verify(body, headers, SECRET)


def test_pre_send_hook(app, room, register):
    def review(headers, body):
        [event] = webhooks.verify(body, headers, SECRET)
        responses = {"spam": webhooks.reject("no spam"), "card": webhooks.rewrite("hidden")}
        return responses.get(event.content, webhooks.accept()) if event.before_send else None

    deliveries = register(api.HookKind.BEFORE_SEND, review, within_ms=5000, closed=True)
    with ServerAPI(app.servers[0], app.key.token("bob"), ca=app.ca) as bob:
        delivery_with(deliveries, lambda: bob.messages.send_message(room=room, content="probe"), "probe")
        with pytest.raises(StarlingError, match=r"^rejected.*no spam"):
            bob.messages.send_message(room=room, content="spam")
        ack = bob.messages.send_message(room=room, content="card")
        assert bob.messages.get_message(room=room, seq=ack.seq).content == "hidden"
