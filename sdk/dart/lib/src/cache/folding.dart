// Applies events to folded messages, with the same result as a node's folded page. The application may hold any stored
// event, so a change replaces it with a copy.
import 'dart:math';

import '../core/feed.dart';
import '../limits.dart';
import '../model/enums.dart';
import '../wire/codec.dart';
import '../wire/im.g.dart';
import 'record.dart';

const _maxRepliers = 5;
final _noDetail = Detail(), _noFold = Fold();

extension EventFolding on Event {
  Kind get _kind => enumOf(Kind.values, kind);
  Detail get _detail => detail ?? _noDetail;
  Fold get _fold => fold ?? _noFold;
  int get _lastTarget => max(_detail.targetSeq, _detail.uptoSeq);
  bool get _isMessage => _kind == Kind.message || _kind == Kind.action;

  /// When the message's text must be deleted.
  int? get expiryMs => _detail.ttlS > 0 && _isMessage && !_fold.gone ? tsMs + _detail.ttlS * 1000 : null;

  /// Whether the event can change which messages the user may read.
  bool changesAccess(String me) => switch (_kind) {
    Kind.join || Kind.leave => user == me || _detail.users.contains(me),
    Kind.kick || Kind.ban => _detail.subject == me,
    _ => _kind == Kind.delete,
  };

  Event _copy() => decode(Event(detail: Detail(), fold: Fold()), encode());

  Event _withoutText() {
    final next = _copy()
      ..type = ''
      ..content = ''
      ..fold!.gone = true;
    next.detail!
      ..mentions = null
      ..stream = null
      ..metadata = ''
      ..attachments = ''
      ..forward = null;
    return _isMessage ? next : (next..fold = null);
  }

  Event _changedBy(Event event, String me) {
    final change = event._detail;
    if (event._isMessage && change.thread == seq) {
      return _copy()
        ..fold!.replies += 1
        ..fold!.lastReply = event.seq
        ..fold!.repliers = {..._fold.repliers, event.user}.take(_maxRepliers).toList();
    }
    if (seq < change.targetSeq || seq > event._lastTarget) return this;
    return switch (event._kind) {
      Kind.recall when _isDeletedBy(change) =>
        _withoutText()
          ..fold?.recalledBy = event.seq
          ..fold?.pinnedBy = 0
          ..fold?.reactions = []
          ..fold?.editedMs = 0,
      Kind.pin => _copy()..fold!.pinnedBy = change.undo ? 0 : event.seq,
      Kind.react when event.removed.isEmpty => _copy().._react(change, event.user == me),
      Kind.edit => _copy().._edit(event),
      _ => this,
    };
  }

  /// A recall with a subject erases that user.
  bool _isDeletedBy(Detail recall) {
    if (recall.undo || _fold.recalledBy != 0) return false;
    if (recall.key.isNotEmpty) return _kind == Kind.set && _detail.key == recall.key && user == recall.subject;
    if (recall.subject.isEmpty) return _isMessage;
    return _kind != Kind.set && [user, _detail.subject, _detail.forward?.user].contains(recall.subject);
  }

  void _react(Detail change, bool own) {
    final all = {for (final reaction in _fold.reactions) reaction.key: reaction};
    final reaction = all[change.key] ??= Reaction(key: change.key);
    reaction.count += change.undo ? -1 : 1;
    if (own) reaction.mine = !change.undo;
    fold!.reactions = all.values.where((r) => r.count > 0).toList();
  }

  void _edit(Event edit) {
    fold!
      ..versions += 1
      ..editedMs = edit.tsMs;
    if (_fold.gone) return;
    content = edit.content;
    if (edit.type.isNotEmpty) type = edit.type;
    detail!
      ..mentions = edit._detail.mentions
      ..stream = edit._detail.stream
      ..metadata = edit._detail.metadata;
  }
}

extension RecordFolding on RoomRecord {
  /// Applies the room's next event.
  void apply(Event event, String me) {
    final d = event._detail;
    final listed =
        !const {Kind.unknown, Kind.describe, Kind.commit}.contains(event._kind) &&
        d.targetSeq == 0 &&
        (d.thread == 0 || d.alsoInRoom);
    inexact |= _needsNode(event);
    page.events = [
      for (final stored in page.events) stored._changedBy(event, me),
      if (listed) event.removed.isEmpty ? event : event._withoutText(),
    ];
    if (event._kind == Kind.expire) page.cutSeq = max(page.cutSeq, min(event._lastTarget, head));
    page.headSeq = event.seq;
  }

  /// Whether the event's effect depends on data that the range does not have.
  bool _needsNode(Event event) {
    final d = event._detail;
    if (event._kind != Kind.recall) return event._kind == Kind.unknown || d.alsoInRoom && d.thread <= page.cutSeq;
    return d.subject.isNotEmpty ||
        page.events.any((e) => e.seq < event._lastTarget && d.targetSeq <= e._fold.lastReply);
  }

  /// Removes what has expired, is hidden or exceeds the limits. Returns whether there was any.
  bool restrict(List<({int first, int last})> hidden, int maxMessages, int nowMs) {
    final kept = <Event>[], before = page.events.length;
    var chars = 0, expired = false, lastDropped = page.cutSeq;
    for (final event in page.events.reversed) {
      if (event.seq <= page.cutSeq || hidden.any((r) => r.first <= event.seq && event.seq <= r.last)) continue;
      if (kept.length == maxMessages || (chars += charsOf(event)) > maxCachedRoomChars) {
        lastDropped = event.seq;
        break;
      }
      final due = (event.expiryMs ?? double.infinity) <= nowMs;
      expired |= due;
      kept.add(due ? event._withoutText() : event);
    }
    page
      ..events = kept.reversed.toList()
      ..firstSeq = max(page.firstSeq, lastDropped + 1);
    return expired || kept.length < before;
  }
}
