import '../json.dart';
import '../wire/im.g.dart' as pb;
import 'conversation.dart';
import 'enums.dart';
import 'room_info.dart';

final _noDetail = pb.Detail();

/// One event of a room: a message or, depending on [kind], an edit, a reaction or a membership change. Fields that the
/// kind does not use are 0, empty or null. Times are Unix milliseconds.
final class Message {
  Message.fromWire(this.room, this._event) : _detail = _event.detail ?? _noDetail;

  final pb.Event _event;
  final pb.Detail _detail;
  final String room;

  /// The position in the room: 1, 2, 3 and so on. It is 0 in an unsent message.
  int get seq => _event.seq;
  String get user => _event.user;
  Kind get kind => enumOf(Kind.values, _event.kind);
  String get content => _event.content;

  /// The content type, which the application defines.
  String get type => _event.type;
  int get timeMs => _event.tsMs;

  /// The ID that the sender chose. For the user's own messages, it equals `Outgoing.id`.
  String get id => _event.clientMsgId;

  /// The ID that the server assigned. These IDs sort by time.
  String get serverId => _event.msgId;

  /// The content was deleted or has expired.
  bool get deleted => _event.removed.isNotEmpty || _event.fold?.gone == true || (_event.fold?.recalledBy ?? 0) != 0;

  /// The number of events up to this one that do not count as messages.
  int get uncounted => _event.uncounted;

  /// The `seq` of the message that this event changes. For a range, [upto] is the last.
  int get target => _detail.targetSeq;
  int get upto => _detail.uptoSeq;
  int get replyTo => _detail.replyTo;

  /// The `seq` of the thread's root. With [alsoInRoom], the reply is also in the room's timeline.
  int get thread => _detail.thread;
  bool get alsoInRoom => _detail.alsoInRoom;
  Mentions? get mentions =>
      _detail.mentions._map((m) => Mentions(users: m.users, everyone: roleOf(m.everyone), here: m.here));

  /// The message should cause no notification.
  bool get silent => _detail.silent;
  int get ttlSeconds => _detail.ttlS;

  /// The user that the event is about, who may get a [role].
  String get subject => _detail.subject;
  Role? get role => roleOf(_detail.role);

  /// In a join: all users whom a backend has added together. The first is [user].
  List<String> get users => List.unmodifiable(_detail.users);

  /// When a mute ends, or when a scheduled message is sent.
  int get untilMs => _detail.untilMs;

  /// The reaction, or the name of the setting.
  String get key => _detail.key;

  /// The event removes a reaction, a pin or a ban.
  bool get undo => _detail.undo;

  /// The application's own data. Other users write it, so check its values.
  late final Map<String, Object?>? metadata = objectOrNull(_detail.metadata);
  late final List<FileInfo> attachments =
      parseOrNull(_detail.attachments, (v) => objectsOf(v, FileInfo.fromJson)) ?? [];
  Forward? get forward => _detail.forward._map((f) => Forward(f.room, f.seq, user: f.user, timeMs: f.tsMs));

  /// Set in a streamed message and in the edits that restart or end it.
  StreamInfo? get stream => _detail.stream._map(StreamInfo._);

  /// The message's current state. Only history, search and the cache set it.
  Summary? get summary => _event.fold._map((fold) => Summary._(fold, _detail.stream != null));

  /// For inbox events: the current state of the conversation, or in [threadState] of the thread.
  Conversation? get conversation => _detail.conversation._map(Conversation.fromWire);
  ThreadState? get threadState => _detail.threadState._map(ThreadState.fromWire);
}

extension<T extends Object> on T? {
  R? _map<R>(R Function(T) convert) => this == null ? null : convert(this!);
}

/// The users that a message mentions. Nodes never parse mentions from the text.
final class Mentions {
  const Mentions({this.users = const [], this.everyone, this.here = false});
  final List<String> users;

  /// Mentions all members with this role or a higher one.
  final Role? everyone;

  /// The mention is meant for users who are online. It still counts for all members.
  final bool here;
}

/// The original of a forwarded message. A received one has [room] and [seq] only if all users may read that room.
final class Forward {
  const Forward(this.room, this.seq, {this.user = '', this.timeMs = 0});
  final String room, user;
  final int seq, timeMs;
}

/// The stored state of a streamed message. The fields are as in [StreamSnapshot].
final class StreamInfo {
  StreamInfo._(this._info);
  final pb.StreamInfo _info;

  StreamState get state => enumOf(StreamState.values, _info.state);
  int get attempt => _info.attempt;
  String get reasoning => _info.reasoning;
  Map<String, Object?>? get data => objectOrNull(_info.data);
  int get inputTokens => _info.inputTokens;
  int get outputTokens => _info.outputTokens;
}

/// A streamed message at one moment.
final class StreamSnapshot {
  const StreamSnapshot(
    this.seq,
    this.state,
    this.text,
    this.reasoning,
    this.attempt,
    this.data, {
    this.deleted = false,
  });
  final int seq;
  final StreamState state;

  /// The whole text so far. The final text can differ from the streamed text, for example after a filter.
  final String text, reasoning;

  /// Counts restarts from 0. When it rises, the text starts again.
  final int attempt;

  /// A bot's sources, tool calls and error.
  final Map<String, Object?>? data;
  final bool deleted;
}

/// What later events did to a message: its edits, reactions, pin and thread.
final class Summary {
  Summary._(this._fold, this._streamed);
  final pb.Fold _fold;
  final bool _streamed;

  /// The edits that write a streamed message do not count.
  int get edits => _streamed ? 0 : _fold.versions;
  int get editedMs => _streamed ? 0 : _fold.editedMs;
  bool get pinned => _fold.pinnedBy != 0;
  List<Reaction> get reactions => [for (final r in _fold.reactions) Reaction(r.key, r.count, r.mine)];
  int get replies => _fold.replies;
  int get lastReply => _fold.lastReply;

  /// Some of the users who wrote in the thread.
  List<String> get repliers => List.unmodifiable(_fold.repliers);

  /// The message is in a thread whose root is hidden from the user.
  bool get rootUnavailable => _fold.rootUnavailable;
}

/// The number of users who added one reaction. [mine] is true if the client's user is among them.
final class Reaction {
  const Reaction(this.key, this.count, this.mine);
  final String key;
  final int count;
  final bool mine;
}

/// A position in a room: the `seq` of the last event that you have, and its epoch, or 0 if unknown.
final class Cursor {
  const Cursor(this.seq, [this.epoch = 0, this.msgId = '']);
  final int seq, epoch;

  /// The message ID of the event at [seq], or empty if unknown. Store it too: if the room has lost that event, a
  /// subscription fails with `epoch_changed` instead of skipping the events that reuse its `seq`. Equality ignores it.
  final String msgId;

  @override
  bool operator ==(Object other) => other is Cursor && seq == other.seq && epoch == other.epoch;
  @override
  int get hashCode => Object.hash(seq, epoch);
}

/// One page of a room's history, oldest first.
final class MessagePage {
  MessagePage.fromWire(String room, this._page) : messages = [for (final e in _page.events) Message.fromWire(room, e)];
  final pb.Page _page;
  final List<Message> messages;

  /// The room's latest event. Subscribe from here to get everything that happens after the page was read.
  Cursor get head => Cursor(_page.headSeq, _page.epoch);
  bool get hasMore => _page.hasMore;

  /// Pass it as `before` to get the previous page, or [lastSeq] as `after` to get the next.
  int get firstSeq => _page.firstSeq;
  int get lastSeq => _page.lastSeq;

  /// The events up to this `seq` have expired or are hidden from the user.
  int get expiredSeq => _page.cutSeq;
}
