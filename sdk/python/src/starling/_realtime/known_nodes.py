"""The configured addresses, and those that the option `nearest` has learned."""

import asyncio
import hashlib
import json
import time
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass, field

from .._endpoints import address_of, origin_of
from ..storage import Storage
from .tasks import log

VERSION = 1
LIFE = 30 * 24 * 3600.0
"""The seconds for which stored addresses are used, because a name can pass to another owner."""
MAX_NODES = 16
EARLY_FALLBACKS = 2
"""How many fallbacks are tried before the configured addresses."""


@dataclass(frozen=True)
class _Record:
    saved: float = 0
    last: str = ""
    """The `host:port` of the last session."""
    nodes: list[str] = field(default_factory=list)
    state: str = ""


class KnownNodes:
    def __init__(self, configured: Sequence[str], storage: Storage | None) -> None:
        self._configured = {address_of(origin): origin for origin in configured}
        self._storage = storage
        self._owner = "nodes-" + hashlib.sha256(json.dumps(list(configured)).encode()).hexdigest()[:32]
        self._record = _Record()
        self._loaded = False
        # A storage cannot overwrite a value. Two keys take turns, so that a crash leaves one record.
        self._slot = 0
        self._writer: asyncio.Task[None] | None = None

    @property
    def state(self) -> str:
        return self._record.state

    def is_learned(self, origin: str) -> bool:
        return origin not in self._configured.values()

    def origins_of(self, addresses: Sequence[str]) -> list[str]:
        """Leaves out invalid addresses. Only a configured one can be without TLS."""
        origins = []
        for address in addresses:
            with suppress(ValueError):
                origin = origin_of(f"https://{address}")
                origins.append(self._configured.get(address_of(origin), origin))
        return origins

    def order(self) -> list[str]:
        """Returns the origins to try. Learned ones come first only if one has worked."""
        last, nodes = self.origins_of([self._record.last]), self.origins_of(self._record.nodes)
        early = nodes[:EARLY_FALLBACKS] if last and self.is_learned(last[0]) else []
        return list(dict.fromkeys([*last, *early, *self._configured.values(), *nodes]))

    def remember(self, origin: str, nodes: list[str], state: str) -> None:
        """Keeps the advice of the node at `origin`, and stores it in the background."""
        self._record = _Record(time.time(), address_of(origin), nodes[:MAX_NODES], state)
        if self._storage and (self._writer is None or self._writer.done()):
            self._writer = asyncio.create_task(self._save(self._storage))

    async def load(self) -> None:
        """Reads the storage once. Without a usable record, the client starts at the configured addresses."""
        if self._loaded or not self._storage:
            return
        try:
            if values := await self._storage.load(self._owner):
                self._restore(values[-1])
        except Exception as error:
            log.warning("cannot load the nodes' addresses: %s", error)
        self._loaded = True

    async def flush(self) -> None:
        if self._writer:
            await asyncio.wait([self._writer])

    def _restore(self, data: bytes) -> None:
        fields = json.loads(data)
        if fields["version"] == VERSION and time.time() - fields["saved"] < LIFE:
            self._record = _Record(fields["saved"], fields["last"], fields["nodes"][:MAX_NODES], str(fields["state"]))
            self._slot = 1 if fields["slot"] else 0

    async def _save(self, storage: Storage) -> None:
        written = None
        while written is not self._record:
            written, slot = self._record, 1 - self._slot
            data = json.dumps({"version": VERSION, "slot": slot, **asdict(written)}).encode()
            try:
                await storage.delete(self._owner, str(slot))
                await storage.put(self._owner, str(slot), data)
                self._slot = slot
            except Exception as error:
                log.warning("cannot store the nodes' addresses: %s", error)
