"""Profiles and push devices."""

import base64
from collections.abc import Mapping, Sequence
from dataclasses import asdict
from typing import Any, Literal

from ..errors import StarlingError
from ..models import Profile, PushDevice, PushPreferences, QuietHours
from .connection import Connection
from .convert import dump_json, string_list, time_of

PROFILES_PER_REQUEST = 200
MAX_AVATAR_BYTES = 45 << 10


class Profiles:
    """Reads and changes profiles. It is `Client.profiles`."""

    def __init__(self, connection: Connection) -> None:
        self._connection = connection

    async def get(self, user: str) -> Profile | None:
        """Returns a user's current profile, or None if the app has never seen the user."""
        return (await self.get_many([user], fresh=True)).get(user)

    async def get_many(self, users: Sequence[str], *, fresh: bool = False) -> dict[str, Profile]:
        """Returns the profiles of the known users. Without `fresh`, replicas answer, which may lag slightly."""
        waiting = list(dict.fromkeys(string_list("users", users)))
        found: dict[str, Profile] = {}
        while waiting:
            batch, waiting = waiting[:PROFILES_PER_REQUEST], waiting[PROFILES_PER_REQUEST:]
            answer = await self._connection.query("users.profiles", dump_json(batch), *(["fresh"] if fresh else []))
            if missing := answer.get("unavailable"):
                raise StarlingError("unavailable", f"the profiles of {missing} are unavailable", retryable=True)
            for profile in answer.get("profiles") or ():
                found[profile["user"]] = await self._profile(profile)
            waiting += answer.get("more") or ()
        return found

    async def update(
        self, *, name: str | None = None, avatar: str | None = None, fields: Mapping[str, str] | None = None
    ) -> Profile:
        """Changes the user's own profile. Omitted values stay, and an empty string removes one."""
        change = {"name": name, "avatar": avatar, "fields": None if fields is None else dict(fields)}
        argument = dump_json({key: value for key, value in change.items() if value is not None})
        return await self._profile(await self._connection.query("users.set", "", argument))

    async def set_avatar(self, image: bytes) -> Profile:
        """Uploads a JPEG, PNG, GIF or WebP image of at most 45 KiB as the user's avatar."""
        if len(image) > MAX_AVATAR_BYTES:
            message = f"an avatar of {len(image)} bytes exceeds the limit of {MAX_AVATAR_BYTES} bytes"
            raise StarlingError("too_large", message, limit=MAX_AVATAR_BYTES)
        encoded = base64.b64encode(image).decode()
        return await self._profile(await self._connection.query("users.avatar.set", "", encoded))

    async def _profile(self, answer: Mapping[str, Any]) -> Profile:
        avatar = answer.get("avatar", "")
        if avatar.startswith("/"):
            avatar = (await self._connection.ready()).origin + avatar
        return Profile(
            answer["user"], answer.get("name", ""), avatar, answer.get("fields", {}), answer.get("version", 0)
        )


class Push:
    """Manages the user's push devices. It is `Client.push`. `device` defaults to the client's."""

    def __init__(self, connection: Connection, device: str) -> None:
        self._connection = connection
        self._device = device

    async def register(
        self,
        provider: Literal["webpush", "unifiedpush", "apns", "fcm", "other"],
        address: str,
        *,
        device: str = "",
        p256dh: str = "",
        auth: str = "",
        environment: Literal["production", "sandbox"] | None = None,
        exclusive: bool = False,
        shared: bool = False,
        thread_badge: bool = False,
        topic: str = "",
    ) -> PushDevice:
        """Adds or replaces a device. docs/guide/push.md describes each provider's address and keys.

        `exclusive` removes the address from the app's other users, which is the default from feature level 8. `shared`
        leaves it with them. `thread_badge` counts unread thread replies in the badge.
        `topic` is the bundle ID of an `apns` device, if the app has several.
        """
        fields = {"provider": provider, "address": address, "p256dh": p256dh, "auth": auth, "environment": environment}
        options = {"exclusive": exclusive, "shared": shared, "thread_badge": thread_badge, "topic": topic}
        registration = dump_json({name: value for name, value in {**fields, **options}.items() if value})
        return _device(await self._connection.query("push.register", self._name(device), registration))

    async def unregister(self, device: str = "") -> None:
        """Removes a device, so that it gets no more notifications. Call it when the user signs out."""
        await self._connection.query("push.unregister", self._name(device))

    async def devices(self) -> list[PushDevice]:
        """Returns the user's registered devices."""
        return [_device(device) for device in (await self._connection.query("push.devices")).get("devices") or ()]

    async def preferences(self) -> PushPreferences:
        """Returns the user's default notification level and quiet hours."""
        return _preferences(await self._connection.query("push.preferences"))

    async def set_level(self, level: Literal["all", "mentions", "none"]) -> PushPreferences:
        """Sets the user's default notification level. `mentions` includes direct messages and invitations."""
        return _preferences(await self._connection.query("push.preferences.set", dump_json({"level": level})))

    async def set_quiet_hours(self, hours: QuietHours | None) -> PushPreferences:
        """Sets the user's quiet hours. None removes them."""
        change = dump_json({"quiet_hours": asdict(hours) if hours else {}})
        return _preferences(await self._connection.query("push.preferences.set", change))

    def _name(self, device: str) -> str:
        if not (device or self._device):
            raise ValueError("the device has no name: pass device here or to Client")
        return device or self._device


def _preferences(answer: Mapping[str, Any]) -> PushPreferences:
    quiet = answer.get("quiet_hours")
    hours = QuietHours(quiet["start"], quiet["end"], quiet["time_zone"]) if quiet else None
    return PushPreferences(answer["level"], hours)


def _device(answer: Mapping[str, Any]) -> PushDevice:
    registered = time_of(answer.get("registered_ms", 0))
    return PushDevice(answer["device"], answer["provider"], answer.get("address", ""), registered)
