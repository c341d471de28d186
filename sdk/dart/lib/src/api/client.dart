import 'dart:convert';

import '../core/connection.dart';
import '../core/core.dart';
import '../core/store.dart';
import '../errors.dart';
import '../model/outgoing.dart';
import '../options.dart';
import '../tasks.dart';
import 'inbox.dart';
import 'presence.dart';
import 'profiles.dart';
import 'push.dart';
import 'room.dart';
import 'search.dart';

/// One user's connection to a cluster. It reconnects to any node and refreshes its token by itself.
final class StarlingClient {
  StarlingClient._(this._connection) : _core = Core(_connection);

  /// Connects to the first node that accepts the client, trying for [ClientOptions.requestTimeout]. It throws at once
  /// if the token is invalid, the token provider throws, or no node has a trusted certificate.
  static Future<StarlingClient> connect(ClientOptions options) =>
      StarlingClient._(Connection(options, '', ''))._start();

  /// Returns a client without waiting for the network, for an app that knows who is signed in. It restores the outbox
  /// and connects in the background. If the token is another user's, it closes with `forbidden` and sends nothing.
  static Future<StarlingClient> open(ClientOptions options, {required String app, required String user}) async {
    if (options.token == null) throw badRequest('open requires a token provider: for a guest, use connect');
    if (app.isEmpty || user.isEmpty) throw badRequest('open requires the IDs of the app and the user');
    return StarlingClient._(Connection(options, app, user))._start();
  }

  final Connection _connection;
  final Core _core;

  late final Inbox inbox = Inbox(_core);
  late final Threads threads = Threads(_core);
  late final Presence presence = Presence(_core);
  late final Profiles profiles = Profiles(_connection, presence);
  late final Search search = Search(_connection);
  late final Push push = Push(_connection);
  late final Moderation moderation = Moderation(_connection);

  String get app => _connection.app;
  String get user => _connection.user;
  ValueStream<ClientState> get state => _connection.state.stream;

  /// The unfinished sends of all rooms in order, including those restored from the storage.
  ValueStream<List<Outgoing>> get outbox => _core.outbox.pending;

  /// Returns the room with this ID. It makes no request.
  Room room(String id) => Room(_core, id);

  /// Returns the direct conversation with another user. The first message creates it.
  Room directRoom(String other) => room(directRoomId(user, other));

  /// Closes the connection until [resume], for an app in the background. Subscriptions and the outbox remain.
  void suspend() {
    _connection.suspend();
    _core.cacheStore?.flush().ignore();
  }

  /// Reconnects after [suspend]. Also call it when the network changes, to retry or check the connection at once.
  /// With [ClientOptions.nearest], the client then searches again.
  void resume() => _connection.resume();

  /// Waits until the storage has all unfinished sends. Throws the error `storage` if a write failed.
  Future<void> flush() async => _core.outbox.store?.flush();

  /// Closes the client for good, and waits for its last writes. The user's next client sends the unsent messages.
  Future<void> close() {
    _connection.close(StarlingError('closed', 'the client was closed'));
    return _connection.storageQueue.run(() {});
  }

  Future<StarlingClient> _start() async {
    try {
      if (user.isEmpty) {
        resume();
        await _connection.bounded(_connection.awaitSession);
      }
      if (_connection.options.storage case final storage?) {
        await _core.outbox.restore(Store(storage, _connection.storageQueue, [app, user]));
      }
      if (_connection.session == null) resume();
      return this;
    } on StarlingError catch (e) {
      _connection.close(e);
      rethrow;
    }
  }
}

Core coreOf(StarlingClient client) => client._core;

/// Returns the room ID of the direct conversation between two users, in either order.
String directRoomId(String a, String b) {
  // Nodes compare UTF-8 bytes, whose order differs from that of UTF-16 strings.
  final x = latin1.decode(utf8.encode(a)), y = latin1.decode(utf8.encode(b));
  return x.compareTo(y) <= 0 ? 'dm/${x.length}/$a/$b' : 'dm/${y.length}/$b/$a';
}
