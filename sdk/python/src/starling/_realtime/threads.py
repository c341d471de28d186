"""The threads that a user follows."""

from .._gen.wire import im_pb as wire
from ..errors import StarlingError
from ..models import Ack, ThreadPage
from .connection import Connection
from .convert import thread_of
from .drafts import draft, inbox_room
from .outbox import Outbox


class Threads:
    """The user's followed threads. Changes arrive in `Message.thread_state` of the inbox's events.

    A user follows a thread by writing its root message, replying to it or being mentioned in it.
    """

    def __init__(self, connection: Connection, outbox: Outbox) -> None:
        self._connection, self._outbox = connection, outbox

    async def list(
        self, *, room: str = "", thread: int = 0, unread: bool = False, limit: int = 25, page_token: str = ""
    ) -> ThreadPage:
        """Returns up to 100 threads, newest reply first. `room` and `thread` select one, followed or not."""
        selection = wire.ThreadSelection(room=room, thread=thread, unread=unread, page_token=page_token)
        request = wire.History(room=self._inbox(), limit=limit, linearizable=True, threads=selection, derived=True)
        page = (await self._connection.ask(request, wire.Page)).threads
        if page is None:
            raise StarlingError("unsupported", "this node cannot list threads: upgrade it")
        threads = [thread_of(state) for state in page.threads]
        return ThreadPage(threads, page.next_page_token, page.unread_replies, page.unread_threads)

    async def follow(self, room: str, root: int) -> Ack:
        """Makes later replies to the message `root` unread for the user, and notifies the user of them."""
        return await self._send(room, wire.Kind.FOLLOW_THREAD, wire.Detail(target_seq=root))

    async def unfollow(self, room: str, root: int) -> Ack:
        """Ends a follow, until the user replies or is mentioned again."""
        return await self._send(room, wire.Kind.FOLLOW_THREAD, wire.Detail(target_seq=root, undo=True))

    async def mark_read(self, room: str, root: int, upto: int = 0) -> None:
        """Marks a thread as read on all devices, up to the reply `upto` or else as far as the inbox has it."""
        state = wire.ThreadState(room=room, thread=root, read_seq=upto)
        await self._send(self._inbox(), wire.Kind.READ_THREAD, wire.Detail(thread_state=state))

    def _inbox(self) -> str:
        self._connection.check_usable()
        return inbox_room(self._connection.welcome.user)

    async def _send(self, room: str, kind: wire.Kind, detail: wire.Detail) -> Ack:
        return await (await self._outbox.add(draft(room, kind, "", detail, {})))
