import pickle

import pytest

from starling import AppKey, Client, ServerAPI, StarlingError, api


def test_user_token_is_limited_to_its_user_and_rooms(app, room):
    with ServerAPI(app.servers, app.key.token("bob", rooms={room: ["read"]}), ca=app.ca) as bob:
        assert bob.rooms.get_room(room=room).members == 2
        with pytest.raises(StarlingError, match=r"^forbidden"):
            bob.messages.send_message(room=room, content="hello")
    with ServerAPI(app.servers, app.key.token("bob"), ca=app.ca) as bob:
        assert bob.messages.send_message(room=room, content="hello").seq > 0
        with pytest.raises(StarlingError, match=r"^forbidden"):
            bob.messages.send_message(room=room, content="hello", act_as="alice")


async def test_wrong_secret_is_not_retried(app):
    client = Client(app.servers, AppKey(app.key.app, "backend", "wrong").token("bob"), ca=app.ca)
    with pytest.raises(StarlingError, match=r"^unauthenticated"):
        await client.connect()
    assert client.state == "closed"


@pytest.mark.parametrize(("user", "options"), [("", {}), ("bob", {"ttl": 0}), ("bob", {"rooms": {}})])
def test_invalid_claims(user, options):
    with pytest.raises(ValueError, match=r"invalid user|invalid ttl|rooms is empty"):
        AppKey("shop", "backend", "secret").token(user, **options)


def test_missing_environment(monkeypatch):
    monkeypatch.delenv("CHAT_KEY_SECRET", raising=False)
    with pytest.raises(ValueError, match="CHAT_KEY_SECRET"):
        AppKey.from_env()


def test_reprs_hide_secrets():
    nested = api.SetHookRequest(hook=api.Hook(name="crm", secret="hunter2"))
    for holder in (
        AppKey("shop", "backend", "hunter2"),
        api.Key(secret="hunter2"),
        api.AppToken(token="hunter2"),
        nested,
    ):
        assert "hunter2" not in f"{holder} {holder!r}"
    assert "crm" in repr(nested)


def test_errors_survive_pickling():
    error = pickle.loads(pickle.dumps(StarlingError("muted", "wait", retry_after=3)))
    assert (error.code, error.message, error.retry_after) == ("muted", "wait", 3)
