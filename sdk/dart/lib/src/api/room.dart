import 'dart:convert';

import '../core/connection.dart';
import '../core/core.dart';
import '../core/stream_reader.dart';
import '../core/uploader.dart';
import '../errors.dart';
import '../limits.dart';
import '../model/enums.dart';
import '../model/message.dart';
import '../model/outgoing.dart';
import '../model/room_info.dart';
import '../tasks.dart';
import '../wire/im.g.dart' as pb;
import 'stream_writer.dart';
import 'subscription.dart';

/// A room, as the client's user sees it. Methods that return an [Outgoing] queue an event in the outbox and return at
/// once, also while the client is offline.
final class Room {
  Room(this._core, this.id);

  final Core _core;
  final String id;

  Connection get _connection => _core.connection;

  /// Subscribes to the events after a cursor, or else to new events. It completes when a node confirms.
  Future<Subscription> subscribe({Cursor? after}) => Subscription.start(_connection, id, after);

  /// Returns up to 200 messages with edits and reactions applied, and membership changes: the newest between [after] and
  /// [before], or the [oldest]. [fromMs] replaces [after] with a time. A [linearizable] page includes every event that
  /// was acknowledged before the request; otherwise the nearest replica answers.
  Future<MessagePage> history({
    int after = 0,
    int before = 0,
    bool oldest = false,
    int thread = 0,
    bool pinned = false,
    int limit = 0,
    int fromMs = 0,
    bool linearizable = false,
  }) => _read(
    pb.History(
      afterSeq: after,
      beforeSeq: before,
      folded: true,
      newest: !oldest,
      thread: thread,
      pinned: pinned,
      limit: limit,
      fromMs: fromMs,
      linearizable: linearizable,
    ),
  );

  /// Returns up to 200 raw events after a `seq`. Edits and reactions are separate events.
  Future<MessagePage> events({int after = 0, int limit = 0, bool linearizable = false}) =>
      _read(pb.History(afterSeq: after, limit: limit, linearizable: linearizable));

  /// Sends a message. To reply in a thread, pass its root as [thread]. [publish] has more options.
  Outgoing send(
    String content, {
    int replyTo = 0,
    int thread = 0,
    List<String> mentions = const [],
    List<FileInfo> attachments = const [],
    Map<String, Object?>? metadata,
  }) => publish(
    Draft(
      content: content,
      replyTo: replyTo,
      thread: thread,
      mentions: Mentions(users: mentions),
      attachments: attachments,
      metadata: metadata,
    ),
  );

  /// Sends an event of any kind. It throws only for a negative TTL, or metadata that is not JSON.
  Outgoing publish(Draft draft) => _core.outbox.enqueue(draft.toWire(id));

  /// Creates the room, with the user as its owner.
  Outgoing create(Access access) =>
      _core.outbox.enqueue(pb.Create(room: id, clientMsgId: newId(), access: access.index));

  /// Replaces the text of the user's message. Null [mentions] and [metadata] stay, and empty ones are cleared.
  Outgoing edit(int seq, String content, {Mentions? mentions, Map<String, Object?>? metadata}) =>
      publish(Draft(kind: Kind.edit, content: content, target: seq, mentions: mentions, metadata: metadata));

  /// Deletes a message for everyone, or all messages from [seq] to [upto].
  Outgoing delete(int seq, {int upto = 0}) => publish(Draft(kind: Kind.recall, target: seq, upto: upto));

  /// Copies a message of another room into this one, with its attachments and the name of its author.
  Outgoing forward(Message message) => publish(Draft(forward: Forward(message.room, message.seq)));

  /// Schedules a message for a Unix time, at most a year ahead.
  Outgoing schedule(String content, int atMs) =>
      _toInbox(Draft(kind: Kind.later, content: content, untilMs: atMs), pb.Conversation());

  Outgoing react(int seq, String reaction) => publish(Draft(kind: Kind.react, target: seq, key: reaction));
  Outgoing unreact(int seq, String reaction) =>
      publish(Draft(kind: Kind.react, target: seq, key: reaction, undo: true));
  Outgoing pin(int seq) => publish(Draft(kind: Kind.pin, target: seq));
  Outgoing unpin(int seq) => publish(Draft(kind: Kind.pin, target: seq, undo: true));

  /// Joins the room, or accepts an invitation.
  Outgoing join() => publish(const Draft(kind: Kind.join));

  /// Leaves the room, or declines an invitation.
  Outgoing leave() => publish(const Draft(kind: Kind.leave));
  Outgoing invite(String user) => publish(Draft(kind: Kind.invite, subject: user));

  /// Makes another user a member. It needs a backend's token. [historyVisibility] overrides the group's setting.
  Outgoing addMember(String user, {HistoryVisibility? historyVisibility}) => _core.outbox.enqueue(
    const Draft(kind: Kind.join).toWire(id)
      ..actAs = user
      ..detail!.visibility = historyVisibility?.index ?? 0,
  );

  /// Removes a user. Unlike a ban, this does not stop the user from joining again.
  Outgoing kick(String user) => publish(Draft(kind: Kind.kick, subject: user));
  Outgoing ban(String user) => publish(Draft(kind: Kind.ban, subject: user));
  Outgoing unban(String user) => publish(Draft(kind: Kind.ban, subject: user, undo: true));

  /// Stops a user from sending until a Unix time.
  Outgoing mute(String user, int untilMs) => publish(Draft(kind: Kind.mute, subject: user, untilMs: untilMs));
  Outgoing setRole(String user, Role role) => publish(Draft(kind: Kind.appoint, subject: user, role: role));

  /// Changes a room setting, such as `title`. An empty value removes it.
  Outgoing setSetting(String name, String value) => publish(Draft(kind: Kind.set, key: name, content: value));

  /// Marks the room as read up to a message on all of the user's devices, and notifies the current subscribers.
  Outgoing markRead(Message upto) {
    _core.signal(pb.Signal(room: id, readSeq: upto.seq));
    return _mark('read', _readUpto(upto));
  }

  /// Reports that this device has received the messages up to this one.
  Outgoing markDelivered(Message upto) => _mark('delivered', pb.Conversation(deliveredSeq: upto.seq));

  /// Hides a message, or those from [fromSeq] to it, on all of the user's devices. Other users still see them.
  Outgoing hide(Message upto, {int? fromSeq}) =>
      _mark('hidden', _readUpto(upto)..hidden = [fromSeq ?? upto.seq, upto.seq]);
  Outgoing markUnread([bool unread = true]) => _mark('unread', pb.Conversation(unread: unread));
  Outgoing pinConversation([bool pinned = true]) => _mark('pinned', pb.Conversation(pinned: pinned));
  Outgoing archiveConversation([bool archived = true]) => _mark('archived', pb.Conversation(archived: archived));

  /// Turns off the user's notifications for this room until a Unix time. 0 turns them on.
  Outgoing muteConversation(int untilMs) => _mark('muted', pb.Conversation(mutedUntilMs: untilMs));

  /// Sets the conversation's notification level. Null returns to the user's default.
  Outgoing setNotify(NotifyLevel? level) => _mark('notify', pb.Conversation(notify: level?.name ?? ''));

  /// Call it with true on each keystroke: the SDK limits the rate, and the state expires.
  void setTyping(bool typing) => _core.setTyping(id, typing);

  /// Sends a message of at most 512 bytes to the current subscribers. It is not stored and may be lost.
  void sendEphemeral(String content) {
    final bytes = utf8.encode(content).length;
    if (bytes > maxEphemeralBytes) throw tooLarge('an ephemeral message', bytes, maxEphemeralBytes);
    _core.signal(pb.Signal(room: id, live: content));
  }

  /// Returns the room's settings, and up to 200 members whose IDs sort after [afterUser].
  Future<RoomInfo> info({String? afterUser}) => _connection.query('rooms.show', [id, ?afterUser], RoomInfo.fromJson);

  /// Returns each member's read and delivery positions. The room must have at most 1,000 members.
  Future<List<Reader>> readers() async {
    Future<List<Reader>> read(List<String> page) =>
        _connection.query('rooms.readers', [id, ...page], (j) => j.objects('items', Reader.fromJson));
    try {
      return await read([]);
    } on StarlingError catch (e) {
      if (e.code != 'too_large') rethrow;
    }
    const pageSize = 250;
    final all = <Reader>[];
    while (true) {
      final page = await read(['$pageSize', all.lastOrNull?.user ?? '']);
      all.addAll(page);
      if (page.length < pageSize) return all;
    }
  }

  /// Returns up to 200 reactions to a message. Pass the last one as [after] to get the next page.
  Future<List<UserReaction>> reactions(int seq, {UserReaction? after}) => _connection.query('rooms.reactions', [
    id,
    '$seq',
    after?.user ?? '',
    after?.reaction ?? '',
  ], (j) => j.objects('items', UserReaction.fromJson));

  /// Calls a deployed function with JSON input. Retries use the same [callId], so its effects happen once.
  Future<Object?> call(String function, {Object? input, String? callId}) => _connection.query('functions.call', [
    id,
    function,
    callId ?? newId(),
    jsonEncode(input),
  ], (j) => j.fields['output']);

  /// Uploads a file, and resumes after a lost connection. To attach it, pass the result to [send]. [open] returns a range
  /// of the content, as `File.openRead` does. When [cancel] completes, the upload throws `closed`.
  Future<FileInfo> upload(
    String name,
    Stream<List<int>> Function(int start, int? end) open, {
    String mime = '',
    void Function(int received, int total)? onProgress,
    Future<void>? cancel,
  }) => _connection.scope.run((scope) {
    cancel?.whenComplete(scope.cancel).ignore();
    return Uploader(_connection, scope, name, open).upload(id, mime, onProgress);
  });

  /// Returns download URLs for a file of this room. They expire after a few minutes.
  Future<FileLinks> fileLinks(String fileId) => _connection.query('files.show', [id, fileId], (j) {
    final thumbnail = _connection.resolve(j.text('thumbnail'));
    return FileLinks(_connection.resolve(j.text('url')), thumbnail.isEmpty ? null : thumbnail, j.number('until_ms'));
  });

  /// Opens a streamed message, whose text readers see while it is written.
  Future<StreamWriter> openStream({int replyTo = 0, int thread = 0}) => openWriter(_core, id, replyTo, thread);

  /// Emits a streamed message as it grows, up to its final state, also across reconnects. Any other is emitted once.
  Stream<StreamSnapshot> readStream(Message message) {
    if (message.kind != Kind.message || message.seq < 1 || message.room != id) {
      throw badRequest('cannot read event ${message.seq} as a stream: must be a committed message of room $id');
    }
    return _connection.scope.latest((scope, emit) => StreamReader(_connection, scope, message, emit).run());
  }

  /// Ends a streamed message with its text so far, and returns its final state.
  Future<StreamState> cancelStream(int seq) async =>
      enumOf(StreamState.values, (await _connection.request<pb.Appended>(pb.CancelStream(room: id, seq: seq))).state);

  /// Allows or denies a tool call that awaits approval in a bot's answer. Only the user who asked may decide.
  Future<void> approveToolCall(int seq, String callId, {required bool approved}) =>
      _connection.execute('bots.approve', [id, '$seq', callId, '$approved']);

  Future<MessagePage> _read(pb.History request) async {
    final numbers = {
      'after': request.afterSeq,
      'before': request.beforeSeq,
      'thread': request.thread,
      'limit': request.limit,
    };
    numbers.forEach(notNegative);
    return MessagePage.fromWire(id, await _connection.request<pb.Page>(request..room = id));
  }

  pb.Conversation _readUpto(Message m) => pb.Conversation(readSeq: m.seq, readMessages: m.seq - m.uncounted);

  Outgoing _mark(String key, pb.Conversation fields) => _toInbox(Draft(kind: Kind.mark, key: key), fields);

  Outgoing _toInbox(Draft draft, pb.Conversation fields) =>
      _core.outbox.enqueue(draft.toWire(_connection.inbox)..detail!.conversation = (fields..room = id));
}
