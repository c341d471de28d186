import '../cache/inbox_replica.dart';
import '../cache/record.dart';
import '../core/core.dart';
import '../core/live_list.dart';
import '../errors.dart';
import '../model/conversation.dart';
import '../model/enums.dart';
import '../model/outgoing.dart';
import '../wire/im.g.dart' as pb;
import 'room.dart';

/// The user's conversation list.
final class Inbox {
  Inbox(this._core);
  final Core _core;

  /// The inbox as a room. A subscription to it costs the cluster a write per message, so prefer [observe].
  Room get room => Room(_core, _core.connection.inbox);

  /// Returns the most recently changed conversations, at most 200.
  Future<ConversationPage> conversations({
    int before = 0,
    int limit = 0,
    bool pinned = false,
    bool linearizable = false,
  }) async {
    final page = await _core.connection.request<pb.Page>(
      pb.History(
        room: room.id,
        beforeSeq: notNegative('before', before),
        limit: notNegative('limit', limit),
        folded: true,
        newest: true,
        derived: true,
        pinned: pinned,
        linearizable: linearizable,
      ),
    );
    return ConversationPage.fromWire(newestFirst(entriesOf(page.events)), page);
  }

  /// Emits the 200 most recent conversations, newest message first, and again after each change. It omits rooms that
  /// were deleted or that the user has left.
  Stream<List<Conversation>> observe() => _core.connection.scope.latest((scope, emit) {
    final replica = InboxReplica(_core.connection, RoomRecord(room.id))..follow(scope);
    replica.watch(scope, () {
      if (replica.error case final error? when error.offlineSite.isEmpty) return scope.cancel(error);
      if (replica.current || replica.provisional != null) emit(replica.conversations);
    });
    return scope.done;
  });
}

/// The threads that the user follows, by writing their root message, replying or being mentioned.
final class Threads {
  Threads(this._core);
  final Core _core;

  /// Returns up to 100 threads, by default 25. [room] and [thread] together select one thread, followed or not.
  Future<ThreadPage> list({
    String room = '',
    int thread = 0,
    bool unread = false,
    int limit = 0,
    String pageToken = '',
    bool linearizable = false,
  }) async {
    final selection = pb.ThreadSelection(
      room: room,
      thread: notNegative('thread', thread),
      unread: unread,
      pageToken: pageToken,
    );
    final page = await _core.connection.request<pb.Page>(
      pb.History(
        room: _core.connection.inbox,
        limit: notNegative('limit', limit),
        linearizable: linearizable,
        threads: selection,
        derived: true,
      ),
    );
    return ThreadPage.fromWire(
      page.threads ?? (throw StarlingError('unsupported', 'this node cannot list threads: upgrade it')),
    );
  }

  /// Makes later replies to the message [root] unread for the user, and notifies the user of them.
  Outgoing follow(String room, int root) => Room(_core, room).publish(Draft(kind: Kind.followThread, target: root));

  /// Ends a follow, until the user replies or is mentioned again.
  Outgoing unfollow(String room, int root) =>
      Room(_core, room).publish(Draft(kind: Kind.followThread, target: root, undo: true));

  /// Marks a thread as read, up to the reply [upto] or else as far as the inbox has it.
  Outgoing markRead(String room, int root, {int upto = 0}) => _core.outbox.enqueue(
    const Draft(kind: Kind.readThread).toWire(_core.connection.inbox)
      ..detail!.threadState = pb.ThreadState(room: room, thread: root, readSeq: upto),
  );

  /// Sends [reply], which must have a thread, to that thread and to the room's timeline.
  Outgoing replyAlsoInRoom(String room, Draft reply) =>
      _core.outbox.enqueue(reply.toWire(room)..detail!.alsoInRoom = true);
}
