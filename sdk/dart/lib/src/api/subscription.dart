import 'dart:async';

import '../core/connection.dart';
import '../core/feed.dart';
import '../errors.dart';
import '../model/message.dart';
import '../tasks.dart';
import '../wire/im.g.dart' as pb;

/// Nodes repeat the typing users every 4 s, so a list this old is stale.
const _typingExpiresMs = 10000;

/// The users who are currently in a room.
final class Activity {
  const Activity({this.typing = const [], this.moreTyping = 0, this.sessions = 0, this.users = 0});

  /// Some of the other users who are typing, sorted. [moreTyping] counts the rest.
  final List<String> typing;
  final int moreTyping;

  /// The room's subscriptions in the whole cluster, and their users. Above 256 users on a node, those are estimated.
  final int sessions, users;
}

/// A notice that is not stored and may be lost.
sealed class Ephemeral {
  const Ephemeral(this.user);
  final String user;
}

/// A message from `Room.sendEphemeral`.
final class EphemeralText extends Ephemeral {
  const EphemeralText(super.user, this.content, this.timeMs);
  final String content;
  final int timeMs;
}

/// A user has read up to [seq].
final class ReadReceipt extends Ephemeral {
  const ReadReceipt(super.user, this.seq);
  final int seq;
}

/// A subscription to a room. It survives reconnects and `suspend`, until you [close] it.
final class Subscription {
  Subscription._(this._connection, String room, Cursor? after) : _scope = _connection.scope.child() {
    _feed = Feed(
      _connection,
      _scope,
      room,
      after,
      onSignals: _onSignals,
      onConfirmed: (follow) => follow.scope.onCancel(_resetSignals),
    );
    _feed.scope.onCancel(_ephemeral.close);
  }

  /// Implements `Room.subscribe`.
  static Future<Subscription> start(Connection connection, String room, Cursor? after) async {
    notNegative('seq', after?.seq ?? 0);
    final subscription = Subscription._(connection, room, after);
    try {
      await connection.bounded(subscription._feed.start);
      return subscription;
    } on StarlingError {
      subscription.close();
      rethrow;
    }
  }

  final Connection _connection;
  final Scope _scope;
  late final Feed _feed;
  late final _activity = Cell(_feed.scope, const Activity());
  final _ephemeral = StreamController<Ephemeral>.broadcast();
  Scope? _listener, _expiry;
  int _edition = 0;

  /// The position of the last event that [events] delivered. Pass it to `Room.subscribe` after a restart.
  Cursor get cursor => Cursor(_feed.seq, _feed.epoch, _feed.msgId);

  /// Each event once, in `seq` order. A paused listener loses nothing: it catches up from history. There can be one
  /// listener at a time, and the next continues where the previous one stopped.
  ///
  /// The stream is done when the subscription or the client is closed, or after a [StarlingError].
  late final Stream<Message> events = Stream.multi(_deliver);

  /// The typing users and the number of subscribers.
  ValueStream<Activity> get activity => _activity.stream;

  /// Whether the node lacks the capacity for this room's [activity] and ephemeral messages.
  bool get signalsUnavailable => _feed.signalsUnavailable;

  /// Ephemeral messages and live read receipts. A paused listener misses them.
  late final Stream<Ephemeral> ephemeral = Stream.multi((out) {
    out.onCancel = _ephemeral.stream.where((_) => !out.isPaused).listen(out.add, onDone: out.close).cancel;
  });

  void close() => _scope.cancel();

  void _deliver(MultiStreamController<Message> out) {
    if (_listener?.isActive == true) {
      out
        ..addError(StateError('the events of room ${_feed.room} already have a listener: subscribe again'))
        ..close();
      return;
    }
    final listener = _listener = Scope(_scope.clock);
    void pump() => scheduleMicrotask(() {
      try {
        while (listener.isActive && !out.isPaused) {
          final event = _feed.take();
          if (event == null) return;
          out.addSync(Message.fromWire(_feed.room, event));
        }
      } on StarlingError catch (e) {
        listener.cancel();
        _scope.cancel(e);
        if (e.code != 'closed') out.addError(e);
        out.close();
      }
    });
    out
      ..onCancel = listener.cancel
      ..onResume = pump;
    _feed.watch(listener, pump);
    pump();
  }

  void _onSignals(pb.Signals signals) {
    if (signals.edition < _edition) return;
    _edition = signals.edition;
    for (final line in signals.live) {
      if (line.content.isNotEmpty) _ephemeral.add(EphemeralText(line.user, line.content, line.tsMs));
      if (line.readSeq != 0) _ephemeral.add(ReadReceipt(line.user, line.readSeq));
    }
    final pb.Signals(:sessions, :users) = signals;
    final typing = signals.typing.where((user) => user != _connection.user).toList()..sort();
    _activity.value = Activity(typing: typing, moreTyping: signals.others, sessions: sessions, users: users);
    _expiry?.cancel();
    if (signals.typing.isEmpty) return;
    _expiry = _scope.after(_typingExpiresMs, () => _activity.value = Activity(sessions: sessions, users: users));
  }

  void _resetSignals() {
    _edition = 0;
    _expiry?.cancel();
    _activity.value = const Activity();
  }
}
