import '../tasks.dart';
import '../wire/frames.dart';
import '../wire/im.g.dart';
import 'connection.dart';
import 'outbox.dart';
import 'store.dart';

const _typingIntervalMs = 3000;

/// What the public parts of one client share.
final class Core {
  Core(this.connection) : outbox = Outbox(connection);

  final Connection connection;
  final Outbox outbox;
  Store? cacheStore;

  /// The rooms that got a typing signal within the interval.
  final _typing = <String, Scope>{};

  void setTyping(String room, bool typing) {
    if (!typing) _typing.remove(room)?.cancel();
    if (!_typing.containsKey(room) && signal(Signal(room: room, typing: typing)) && typing) {
      _typing[room] = connection.scope.after(_typingIntervalMs, () => _typing.remove(room));
    }
  }

  /// Sends a signal, or drops it and returns false.
  bool signal(Signal signal) {
    final session = connection.session;
    if (session == null || session.isCongested || oversized(signal.encode().length) != null) return false;
    session.send(signal);
    return true;
  }
}
