import '../api/client.dart';
import '../core/store.dart';
import '../errors.dart';
import '../limits.dart';
import '../model/conversation.dart';
import '../model/message.dart';
import '../model/outgoing.dart';
import '../platform.dart';
import '../tasks.dart';
import 'failed_sends.dart';
import 'inbox_replica.dart';
import 'replica.dart';
import 'room_set.dart';

/// The settings of a [MessageCache]. The constructor throws `bad_request` if they are invalid.
final class CacheOptions {
  CacheOptions({
    required this.cluster,
    this.maxRooms = 100,
    this.maxMessages = 200,
    this.maxAge = const Duration(days: 30),
  }) {
    if (cluster.isEmpty) throw badRequest('cluster is empty: name the cluster');
    for (final (name, value, most) in [
      ('maxRooms', maxRooms, maxCachedRooms),
      ('maxMessages', maxMessages, maxPageEvents),
    ]) {
      if (value < 1 || value > most) throw badRequest('invalid $name $value: must be from 1 to $most');
    }
    if (maxAge <= Duration.zero) throw badRequest('invalid maxAge $maxAge: must be positive');
  }

  /// Any name that tells your clusters apart. Each cluster, app and user has its own cache.
  final String cluster;

  /// The most stored rooms, and the most messages of each. The least recently opened room goes first.
  final int maxRooms, maxMessages;

  /// Data that no node has confirmed for this long is deleted at the start.
  final Duration maxAge;
}

/// The newest messages of a room, as `Room.history` returns them.
final class CachedRoom {
  CachedRoom._(Replica r)
    : messages = MessagePage.fromWire(r.room, r.record.page).messages,
      firstSeq = r.record.page.firstSeq,
      cursor = r.cursor,
      current = r.current,
      error = r.error;
  final List<Message> messages;

  /// The first `seq` that the messages cover. Pass it as `before` to load older ones.
  final int firstSeq;

  /// The last event that was applied. Its `seq` is 0 if nothing is stored.
  final Cursor cursor;

  /// The subscription has caught up, and the client is connected.
  final bool current;

  /// Why the room is not updated.
  final StarlingError? error;
}

/// The 200 most recently changed conversations, newest message first. The other fields are as in [CachedRoom].
final class CachedConversations {
  CachedConversations._(InboxReplica r) : conversations = r.conversations, current = r.current, error = r.error;
  final List<Conversation> conversations;
  final bool current;
  final StarlingError? error;
}

/// Keeps a user's conversations and newest messages on the device. It stops when its client closes.
final class MessageCache {
  MessageCache._(this._client, this._store, this._rooms, this._failures) : _scope = coreOf(_client).connection.scope;

  /// Reads the cache of a client's user, without waiting for the network. Call it once, right after
  /// [StarlingClient.open]. The storage can be that of the outbox.
  static Future<MessageCache> open(StarlingClient client, Storage storage, CacheOptions options) async {
    final core = coreOf(client);
    if (core.cacheStore != null) throw badRequest('the client already has a cache');
    final store = core.cacheStore = Store(storage, core.connection.storageQueue, [
      'cache',
      options.cluster,
      client.app,
      client.user,
    ]);
    final values = await store.load().onError<StarlingError>((_, _) => {}); // An unreadable cache counts as empty.
    final failures = FailedSends(core, store, values);
    final rooms = RoomSet(core.connection, store, options.maxRooms, options.maxMessages)..start(values, options.maxAge);
    return MessageCache._(client, store, rooms, failures);
  }

  final StarlingClient _client;
  final Scope _scope;
  final Store _store;
  final RoomSet _rooms;
  final FailedSends _failures;

  /// The conversation list, which the cache always keeps current.
  late final ValueStream<CachedConversations> conversations = ValueStream(
    _scope,
    _rooms.inbox,
    () => CachedConversations._(_rooms.inbox),
  );

  /// The last 100 messages that nodes have rejected, also in earlier runs.
  ValueStream<List<FailedSend>> get failed => _failures.list;

  /// Emits a room's stored messages at once, and again after each change, until the client closes.
  Stream<CachedRoom> room(String id) {
    if (id.isEmpty || id.startsWith('inbox/')) throw badRequest('invalid room "$id": must not be empty or an inbox');
    return _scope
        .latest<Replica>((scope, emit) {
          final replica = _rooms.observe(scope, id);
          replica.watch(scope, () => emit(replica));
          emit(replica);
          return scope.done;
        })
        .map(CachedRoom._)
        .handleError((Object _) {}, test: (_) => !_scope.isActive); // The client's state has that error.
  }

  /// Sends a failed message again with the same ID, and removes it from [failed].
  Outgoing retry(FailedSend send) => _failures.retry(send);

  /// Removes a message from [failed].
  void discard(FailedSend send) => _failures.remove(send);

  /// Waits until the storage has the cache's present state. Throws the error `storage` if a write failed.
  Future<void> flush() => _store.flush();

  /// For signing out: closes the client, and deletes the cache, the user's unsent messages and the learned addresses.
  Future<void> clear() {
    final core = coreOf(_client);
    return Future.wait([_client.close(), _store.clear(), ?core.outbox.store?.clear(), core.connection.known.clear()]);
  }
}
