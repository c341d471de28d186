import '../core/connection.dart';
import '../core/feed.dart';
import '../core/live_list.dart';
import '../errors.dart';
import '../model/message.dart' show Cursor;
import '../tasks.dart';
import '../wire/im.g.dart';
import 'record.dart';

/// The shortest time between two reloads, and between two reads of an unreachable room.
const _reloadDelayMs = 250, _stalePollMs = 5000;

/// The errors for a room that the user cannot read.
const _denials = {'not_found', 'forbidden', 'not_member', 'deleted'};

/// The device's copy of a room or of the inbox. It catches up, subscribes, and notifies of each change.
abstract base class Replica with Notifier {
  Replica(this.connection, this.record);

  final Connection connection;
  final RoomRecord record;
  bool current = false;
  StarlingError? error;

  /// Stores the record.
  void Function()? onChange;

  /// The latest position that is known to exist. A page before it is from a replica that lags.
  Cursor known = const Cursor(0);

  String get room => record.room;
  Cursor get cursor => Cursor(record.head, record.page.epoch);

  /// Only the inbox has one.
  LiveList? get list => null;

  /// Brings the record up to date. Returns false if the room is unreachable.
  Future<bool> catchUp(Scope scope);

  /// Applies the next event. Returns false if the record must be loaded again.
  bool onEvent(Event event);

  void changed() {
    onChange?.call();
    notify();
  }

  /// Takes a page that a node has just confirmed.
  void confirm(Page page, {bool inexact = false}) {
    record
      ..page = page
      ..inexact = inexact
      ..syncedMs = connection.nowMs;
    changed();
  }

  /// Deletes the events, because the cursor is invalid.
  void reset() {
    current = false;
    confirm(Page());
  }

  /// Keeps the record current until the scope ends.
  void follow(Scope scope) {
    Scope? job;
    void restart() {
      job?.cancel();
      if (connection.session != null) job = scope.launch(_run)..onCancel(() => _report(false, error));
    }

    connection.state.watch(scope, restart);
    restart();
  }

  /// Reads a folded page, which is empty if the user cannot read the room. Only the leader can move the cursor back.
  Future<Page> read(Scope scope, int limit, {int before = 0, bool linearizable = false}) async {
    var page = Page();
    try {
      page = await connection.request<Page>(
        History(
          room: room,
          limit: limit,
          linearizable: linearizable,
          folded: true,
          beforeSeq: before,
          newest: true,
          derived: list != null,
        ),
        scope,
      );
    } on StarlingError catch (e) {
      if (!_denials.contains(e.code)) rethrow;
    }
    scope.check(); // The client's own error says nothing about the room.
    if (page.stale) return page;
    final lags = [known, cursor].any((c) => page.epoch < c.epoch || page.epoch == c.epoch && page.headSeq < c.seq);
    if (lags && !linearizable) return read(scope, limit, before: before, linearizable: true);
    known = Cursor(page.headSeq, page.epoch);
    return page;
  }

  void _report(bool isCurrent, [StarlingError? failure]) {
    current = isCurrent;
    error = failure;
    notify();
  }

  Future<void> _run(Scope scope) async {
    while (true) {
      var delay = _stalePollMs;
      try {
        if (await catchUp(scope)) {
          await scope.run(_subscribe);
          delay = _reloadDelayMs;
        } else {
          _report(false);
        }
      } on StarlingError catch (e) {
        scope.check();
        final invalid = e.category == ErrorCategory.cursorInvalid;
        if (invalid || _denials.contains(e.code)) reset();
        if (invalid) {
          delay = _reloadDelayMs;
        } else {
          _report(false, e);
          if (e.offlineSite.isEmpty) return; // The next connection tries again.
        }
      }
      await scope.pause(ms: delay + jitter(delay));
    }
  }

  Future<void> _subscribe(Scope scope) async {
    final feed = Feed(connection, scope, room, cursor, list: list);
    await feed.start(scope);
    _report(true);
    while (true) {
      final event = await feed.next();
      scope.check();
      known = Cursor(event.seq, feed.epoch);
      if (!onEvent(event)) return;
    }
  }
}
