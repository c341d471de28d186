"""Lets the outbox and the known nodes share a `Storage`, which expects one call at a time."""

import asyncio

from ..storage import Storage


class SerialStorage:
    def __init__(self, storage: Storage) -> None:
        self._storage = storage
        self._lock = asyncio.Lock()

    async def load(self, owner: str) -> list[bytes]:
        async with self._lock:
            return await self._storage.load(owner)

    async def put(self, owner: str, key: str, data: bytes) -> None:
        async with self._lock:
            await self._storage.put(owner, key, data)

    async def delete(self, owner: str, key: str) -> None:
        async with self._lock:
            await self._storage.delete(owner, key)
