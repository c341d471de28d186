import '../wire/im.g.dart' as pb;
import 'enums.dart';
import 'message.dart';

/// One room in a user's inbox.
final class Conversation {
  Conversation.fromWire(this._entry);
  final pb.Conversation _entry;

  String get room => _entry.room;

  /// It is [Role.outsider] if the user has left, and null if the room needs no membership.
  Role? get role => roleOf(_entry.role);
  Access get access => enumOf(Access.values, _entry.access);
  String get title => _entry.title;
  String get picture => _entry.picture;
  int get headSeq => _entry.headSeq;

  /// The latest message. For an invitation, the text is empty and the user is the inviter.
  MessagePreview? get last => _preview(_entry.last);

  /// The number of unread messages from other users.
  int get unread => _entry.unreadMessages;

  /// The `seq` of each unread message that mentions the user.
  List<int> get mentions => List.unmodifiable(_entry.mentions);
  int get readSeq => _entry.readSeq;
  int get deliveredSeq => _entry.deliveredSeq;
  bool get markedUnread => _entry.unread;
  bool get pinned => _entry.pinned;
  bool get archived => _entry.archived;
  int get mutedUntilMs => _entry.mutedUntilMs;
  bool get deleted => _entry.deleted;

  /// The ranges that the user has hidden. History omits them, but subscriptions do not.
  List<({int first, int last})> get hidden => [
    for (var i = 1; i < _entry.hidden.length; i += 2) (first: _entry.hidden[i - 1], last: _entry.hidden[i]),
  ];

  /// Null if the user's default applies.
  NotifyLevel? get notify => NotifyLevel.values.asNameMap()[_entry.notify];

  /// The unread replies in followed threads, without those that [unread] counts.
  int get unreadReplies => _entry.unreadReplies;
  int get unreadThreads => _entry.unreadThreads;

  /// The room is unreachable, so this is its last known state, and the preview may have no text.
  bool get stale => _entry.stale;
}

MessagePreview? _preview(pb.Glimpse? g) =>
    g == null ? null : MessagePreview(g.seq, g.user, g.type, g.preview.isEmpty ? g.text : g.preview, g.tsMs);

/// At most 200 bytes of a message. [text] is never raw JSON.
final class MessagePreview {
  const MessagePreview(this.seq, this.user, this.type, this.text, this.timeMs);
  final int seq, timeMs;
  final String user, type, text;
}

/// One page of the conversation list, newest message first.
final class ConversationPage {
  ConversationPage.fromWire(this.conversations, this._page);
  final pb.Page _page;
  final List<Conversation> conversations;

  /// In the first page: the total of all conversations that are not muted or archived. Add [unreadReplies] for a badge.
  int get unread => _page.unreadMessages;
  int get unreadReplies => _page.unreadReplies;

  /// Pass it as `before` to get the next page. It is null on the last page.
  int? get next => _page.firstSeq > _page.cutSeq + 1 ? _page.firstSeq : null;
  Cursor get head => Cursor(_page.headSeq, _page.epoch);

  /// The inbox is unreachable, so the list is not current.
  bool get stale => _page.stale;
}

/// A user's view of a thread. Only a list has [root], [lastReply] and [replies].
final class ThreadState {
  ThreadState.fromWire(this._state);
  final pb.ThreadState _state;

  String get room => _state.room;

  /// The `seq` of the root. In an event, 0 means that the user has left the room or that it was deleted.
  int get thread => _state.thread;
  bool get following => _state.following;

  /// The number of replies after [readSeq], at most 1,000.
  int get unread => _state.unreadReplies;
  int get readSeq => _state.readSeq;
  int get lastSeq => _state.lastSeq;
  int get lastMs => _state.lastMs;
  MessagePreview? get root => _preview(_state.root);
  MessagePreview? get lastReply => _preview(_state.lastReply);
  int get replies => _state.replies;

  /// The current values for the room's [Conversation].
  int get roomUnreadReplies => _state.roomUnreadReplies;
  int get roomUnreadThreads => _state.roomUnreadThreads;
}

/// One page of followed threads, newest reply first. The counts cover all pages.
final class ThreadPage {
  ThreadPage.fromWire(this._page) : threads = _page.threads.map(ThreadState.fromWire).toList();
  final pb.ThreadPage _page;
  final List<ThreadState> threads;

  /// Pass it as `pageToken` to get the next page. It is null on the last page.
  String? get next => _page.nextPageToken.isEmpty ? null : _page.nextPageToken;
  int get unreadReplies => _page.unreadReplies;
  int get unreadThreads => _page.unreadThreads;
}
