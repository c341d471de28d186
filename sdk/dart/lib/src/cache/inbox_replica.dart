import '../core/live_list.dart';
import '../limits.dart';
import '../model/conversation.dart';
import '../model/enums.dart';
import '../tasks.dart';
import '../wire/codec.dart';
import '../wire/im.g.dart' as pb;
import 'record.dart';
import 'replica.dart';

extension Membership on Conversation {
  /// Whether the user is no longer in the room. A blocked user can still read a direct conversation.
  bool get hasLeft => deleted || role == Role.outsider || role == Role.banned && access != Access.direct;
}

List<Conversation> newestFirst(Iterable<pb.Conversation> entries) =>
    entries.map(Conversation.fromWire).toList()..sort((a, b) {
      final order = (b.last?.timeMs ?? 0) - (a.last?.timeMs ?? 0);
      return order != 0 ? order : a.room.compareTo(b.room);
    });

/// The conversation list. Its events are the latest entries, newest first, including rooms that were left.
final class InboxReplica extends Replica {
  InboxReplica(super.connection, super.record);

  void Function(Conversation)? onEntry;

  @override
  late final LiveList list = LiveList(
    () => _entries,
    (fresh) => _update(record.head, record.page.epoch, fresh, _entries),
  );

  /// Counts the updates. A live list changes without an inbox event.
  int revision = 0;

  /// The entries of a stale page, which are shown but not stored.
  List<pb.Conversation>? provisional;

  Iterable<pb.Conversation> get _entries => entriesOf(record.page.events);
  List<Conversation> get conversations =>
      newestFirst(_distinct([...?provisional, ..._entries]))..removeWhere((c) => c.hasLeft);

  Conversation? entry(String room) => _entries.where((c) => c.room == room).map(Conversation.fromWire).firstOrNull;

  /// Removes a preview whose message has lost its text. A preview has no TTL of its own.
  void redact(RoomRecord source) {
    final last = entry(source.room)?.last;
    if (last == null || last.text.isEmpty) return;
    if (!source.page.events.any((e) => e.seq == last.seq && e.fold?.gone == true)) return;
    _edit(
      source.room,
      (c) => c.last!
        ..text = ''
        ..preview = '',
    );
    changed();
  }

  @override
  Future<bool> catchUp(Scope scope) async {
    final first = await read(scope, maxObservedConversations);
    final events = [...first.events.reversed];
    var page = first;
    while (!page.stale &&
        page.events.isNotEmpty &&
        page.firstSeq > page.cutSeq + 1 &&
        events.length < maxObservedConversations) {
      page = await read(scope, maxObservedConversations - events.length, before: page.firstSeq); // The frame was full.
      events.addAll(page.events.reversed);
    }
    provisional = page.stale ? entriesOf(events).toList() : null;
    if (!page.stale) _update(first.headSeq, first.epoch, _distinct(entriesOf(events).map(list.keepPreview)), const []);
    return !page.stale;
  }

  @override
  bool onEvent(pb.Event event) {
    _update(event.seq, known.epoch, [?list.changedBy(event)], _entries);
    return event.kind != Kind.recall.index && event.kind != Kind.expire.index; // They remove previews.
  }

  void _update(int head, int epoch, Iterable<pb.Conversation> fresh, Iterable<pb.Conversation> older) {
    final events = [
      for (final c in _distinct([...fresh, ...older])) pb.Event(detail: pb.Detail(conversation: c)),
    ];
    revision++;
    confirm(pb.Page(headSeq: head, epoch: epoch, events: events));
    for (final entry in fresh) {
      onEntry?.call(Conversation.fromWire(entry));
    }
  }

  /// Changes a copy of an entry, because the application may hold the original.
  void _edit(String room, void Function(pb.Conversation) change) {
    for (final detail in record.page.events.map((e) => e.detail).nonNulls.where((d) => d.conversation?.room == room)) {
      change(detail.conversation = decode(pb.Conversation(), detail.conversation!.encode()));
    }
  }

  List<pb.Conversation> _distinct(Iterable<pb.Conversation> entries) {
    final seen = <String>{};
    return entries.where((c) => seen.add(c.room)).take(maxObservedConversations).toList();
  }
}
