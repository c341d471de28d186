import '../model/enums.dart';
import '../wire/codec.dart';
import '../wire/im.g.dart' as pb;

/// Returns the conversation states among inbox events. A scheduled message only names its room.
Iterable<pb.Conversation> entriesOf(Iterable<pb.Event> events) => events
    .where((e) => e.kind != Kind.later.index)
    .map((e) => e.detail?.conversation)
    .nonNulls
    .where((c) => c.room.isNotEmpty);

/// Finds the changes to the known conversations in a subscription to the inbox.
final class LiveList {
  LiveList(this._known, this._onChange);
  final Iterable<pb.Conversation> Function() _known;

  /// Gets the latest change first.
  final void Function(List<pb.Conversation>) _onChange;

  /// The current node sends ListUpdate frames.
  bool live = false;

  pb.ListOptions get options => pb.ListOptions(
    known: [
      for (final c in _known())
        if (c.version != 0 && !c.deleted && !{Role.outsider, Role.banned}.contains(roleOf(c.role))) c.version,
    ],
  );

  void onUpdate(pb.ListUpdate update) => _onChange([
    ...entriesOf(update.events.reversed).map(keepPreview),
    for (final c in _known())
      if (update.removed.contains(c.version))
        pb.Conversation(room: c.room, headSeq: c.headSeq, role: Role.outsider.index),
  ]);

  /// Returns the entry that an inbox event changes. In a live list, that can only be one without a version, whose
  /// removal the node cannot report.
  pb.Conversation? changedBy(pb.Event event) {
    final entry = entriesOf([event]).firstOrNull, thread = event.detail?.threadState;
    final old = _find(entry?.room ?? thread?.room);
    if (live && old?.version != 0) return null;
    if (entry != null || old == null || thread == null) return entry;
    return decode(pb.Conversation(), old.encode())
      ..version = 0
      ..unreadReplies = thread.roomUnreadReplies
      ..unreadThreads = thread.roomUnreadThreads;
  }

  /// The entry of an unreachable room may lack the text of a preview that the list has.
  pb.Conversation keepPreview(pb.Conversation entry) {
    final last = entry.stale && entry.last?.seq != 0 ? _find(entry.room)?.last : null;
    if (last?.seq == entry.last?.seq) entry.last = last;
    return entry;
  }

  pb.Conversation? _find(String? room) => _known().where((c) => c.room == room).firstOrNull;
}
