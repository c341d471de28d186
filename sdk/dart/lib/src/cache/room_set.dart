import 'dart:typed_data';

import '../core/connection.dart';
import '../core/store.dart';
import '../sha256.dart';
import '../tasks.dart';
import 'inbox_replica.dart';
import 'record.dart';
import 'room_replica.dart';

/// How long changes are collected before they are written.
const _writeDelayMs = 250;

/// How long inbox changes are collected before the rooms without an observer catch up.
const _sweepDelayMs = 30000;

/// After this time, a room catches up even if the inbox reports no change.
const _recheckAfterMs = 3600000;

/// The inbox, and the rooms that are stored or observed.
final class RoomSet {
  RoomSet(this._connection, this._store, this._maxRooms, this._maxMessages) : _startedMs = _connection.nowMs;

  final Connection _connection;
  final Store _store;
  final int _maxRooms, _maxMessages, _startedMs;
  final _rooms = <String, RoomReplica>{}, _stored = <RoomReplica>{};
  late final InboxReplica inbox;
  Scope? _writeTimer, _sweeper;

  /// Takes the stored values, deletes those that are unusable, and starts to follow the inbox.
  void start(Map<String, Uint8List> values, Duration maxAge) {
    final records = <String, RoomRecord>{};
    for (final MapEntry(:key, :value) in values.entries) {
      final record = RoomRecord.parse(value);
      if (record != null && key == hashedName(record.room) && _startedMs - record.syncedMs < maxAge.inMilliseconds) {
        records[record.room] = record;
      } else {
        _store.delete(key);
      }
    }
    inbox = InboxReplica(_connection, records.remove(_connection.inbox) ?? RoomRecord(_connection.inbox));
    inbox.onEntry = (entry) => _rooms[entry.room]?.onEntry(entry);
    inbox.onChange = () => _write(inbox.record);
    for (final replica in records.values.map(_add)) {
      _stored.add(replica);
      if (replica.prune() || replica.left) replica.changed();
    }
    _evict();
    _flushSoon();
    final scope = _connection.scope..onCancel(_store.flush);
    inbox.follow(scope);
    inbox.watch(scope, () {
      if (!inbox.current) return _sweeper?.cancel();
      if (_sweeper?.isActive != true) _sweeper = scope.launch(_sweep);
    });
  }

  /// Keeps a room current until the scope ends.
  RoomReplica observe(Scope scope, String room) {
    final replica = _rooms[room] ?? _add(RoomRecord(room));
    if (replica.observers++ == 0) replica.restart();
    replica
      ..record.openedMs = _connection.nowMs
      ..changed();
    scope.onCancel(() {
      if (--replica.observers > 0) return;
      replica.restart();
      if (!_stored.contains(replica)) _rooms.remove(room);
    });
    return replica;
  }

  RoomReplica _add(RoomRecord record) {
    final replica = _rooms[record.room] = RoomReplica(_connection, record, inbox, _maxMessages);
    return replica
      ..onChange = () {
        if (record.head == 0 || replica.left) return _remove(replica);
        _write(record);
        if (_stored.add(replica)) _evict();
      };
  }

  void _write(RoomRecord record) {
    _store.putDisposable(hashedName(record.room), record.encode);
    _flushSoon();
  }

  void _flushSoon() {
    if (_writeTimer?.isActive != true) _writeTimer = _connection.scope.after(_writeDelayMs, _store.flush);
  }

  void _evict() =>
      (_stored.toList()..sort((a, b) => b.record.openedMs - a.record.openedMs)).skip(_maxRooms).forEach(_remove);

  void _remove(RoomReplica replica) {
    _stored.remove(replica);
    _store.delete(hashedName(replica.room));
    _flushSoon();
    if (replica.observers == 0) _rooms.remove(replica.room)?.restart();
  }

  /// Updates the stored rooms without an observer, one at a time, so that deletions reach them too.
  Future<void> _sweep(Scope scope) async {
    for (int? swept; swept != inbox.revision;) {
      swept = inbox.revision;
      for (final replica in _stored.toList()) {
        scope.check();
        if (_stored.contains(replica) && replica.observers == 0 && _isDue(replica.record)) await replica.refresh(scope);
      }
      await scope.pause(ms: _sweepDelayMs);
    }
  }

  bool _isDue(RoomRecord record) {
    final entry = inbox.entry(record.room);
    final changed = entry == null ? record.syncedMs < _startedMs : entry.headSeq > record.head;
    return changed || record.inexact || _connection.nowMs - record.syncedMs > _recheckAfterMs;
  }
}
