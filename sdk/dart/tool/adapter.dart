// The adapter of sdk/conformance: it turns JSON lines into calls of the SDK's public API.
import 'dart:async';
import 'dart:convert';
import 'dart:io';

import 'package:starling/starling.dart';

import 'request.dart';

final _clients = <String, StarlingClient>{};
final _caches = <String, MessageCache>{};
final _subscriptions = <(String, String), Subscription>{};
final _observers = <(String, String), StreamSubscription<CachedRoom>>{};
final _cachedRooms = <(String, String), CachedRoom>{};
final _writers = <((String, String), int), StreamWriter>{};

Future<void> main() async {
  await stdin.transform(utf8.decoder).transform(const LineSplitter()).map(Request.new).forEach((r) => r.serve());
  exit(0);
}

extension on Request {
  StarlingClient get client => _clients[text('as')]!;
  MessageCache get cache => _caches[text('as')]!;
  Room get room => client.room(text('in'));
  (String, String) get key => (text('as'), text('in'));

  Future<void> serve() async {
    try {
      final result = await (send()?.ack ?? handle());
      reply('result', result ?? <String, Object>{});
    } on Object catch (e, stack) {
      reply('error', e is StarlingError ? e : {'code': 'adapter', 'message': '$e\n$stack'});
    }
  }

  Outgoing? send() => switch (text('do')) {
    'create' => room.create(Access.values.byName(text('access'))),
    'send' when flag('alsoInRoom') => client.threads.replyAlsoInRoom(
      room.id,
      Draft(content: text('content'), thread: number('thread')),
    ),
    'send' => room.send(
      text('content'),
      replyTo: number('replyTo'),
      thread: number('thread'),
      mentions: texts('mentions'),
    ),
    'edit' => room.edit(number('target'), text('content')),
    'delete' => room.delete(number('target')),
    'react' => room.react(number('target'), text('key')),
    'unreact' => room.unreact(number('target'), text('key')),
    'join' => room.join(),
    'leave' => room.leave(),
    'invite' => room.invite(text('subject')),
    'kick' => room.kick(text('subject')),
    'ban' => room.ban(text('subject')),
    'setRole' => room.setRole(text('subject'), Role.values.byName(text('role'))),
    'publish' => room.publish(
      Draft(
        kind: Kind.values.byName(text('kind')),
        content: text('content'),
        target: number('target'),
        subject: text('subject'),
        key: text('key'),
        undo: flag('undo'),
      ),
    ),
    'followThread' => client.threads.follow(room.id, number('thread')),
    'unfollowThread' => client.threads.unfollow(room.id, number('thread')),
    'markThreadRead' => client.threads.markRead(room.id, number('thread'), upto: number('seq')),
    'setNotify' => room.setNotify(NotifyLevel.values.asNameMap()[text('level')]),
    _ => null,
  };

  Future<Object?> handle() async => switch (text('do')) {
    'sendAll' => await sendAll(),
    'upload' => await upload(),
    'messages' => (await room.history(
      after: number('after'),
      before: number('before'),
      oldest: flag('oldest'),
      thread: number('thread'),
      pinned: flag('pinned'),
      limit: number('limit'),
      linearizable: true,
    )).messages,
    'events' => (await room.events(after: number('after'), limit: number('limit'), linearizable: true)).messages,
    'conversations' => (await client.inbox.conversations(linearizable: true)).conversations,
    'threads' => await threadPages(''),
    'markRead' => await room.markRead(await event()).ack,
    'search' => (await client.search.messages(text('query'), room: room.id, linearizable: true)).hits,
    'explainSearch' => await client.search.messages(text('query'), room: room.id),
    'setProfile' => await client.profiles.update(name: text('name')),
    'getProfile' => await client.profiles.get(text('user')),
    'getPushPreferences' => await client.push.preferences(),
    'setPushLevel' => await client.push.setLevel(NotifyLevel.values.byName(text('level'))),
    'setQuietHours' => await client.push.setQuietHours(
      has('zone') ? QuietHours(text('begin'), text('end'), text('zone')) : null,
    ),
    'readStream' => await room.readStream(await event()).map((snapshot) => reply('item', snapshot)).last,
    'openStream' => await room.openStream().then((writer) => _writers[(key, writer.seq)] = writer),
    'state' => {if (client.state.value case Closed(:final error)) 'closed': error.code},
    'openRoom' => await openRoom(),
    'cachedRoom' => _cachedRooms[key],
    'cachedConversations' => cache.conversations.value,
    'failedSends' => cache.failed.value,
    _ => await perform().then((_) => null),
  };

  /// Runs an action that has no result.
  Future<void> perform() async => switch (text('do')) {
    'connect' => _clients[text('as')] = await StarlingClient.connect(options()),
    'open' => await open(),
    'suspend' => client.suspend(),
    'resume' => client.resume(),
    'close' => await client.close(),
    'subscribe' => await subscribe(),
    'unsubscribe' => _subscriptions[key]!.close(),
    'setTyping' => room.setTyping(flag('typing')),
    'setPresence' => client.presence.set(PresenceState.values.byName(text('state'))),
    'watchPresence' => watchPresence(),
    'registerPush' => await registerPush(PushTarget.other(text('address'))),
    'unregisterPush' => await client.push.unregister(),
    'appendStream' => _writers[(key, number('seq'))]!.append(text('text')),
    'endStream' => await _writers[(key, number('seq'))]!.end(),
    'closeRoom' => await _observers[key]!.cancel(),
    'flush' => await cache.flush(),
    'clear' => await cache.clear(),
    final action => throw UnsupportedError('unknown action $action'),
  };

  ClientOptions options() => ClientOptions(
    servers: texts('servers'),
    transport: IoTransport.trustCertificates(File(text('ca')).readAsStringSync()),
    storage: has('storage') ? FileStorage(Directory(text('storage'))) : null,
    device: text('device'),
    nearest: flag('nearest'),
    token: fetchToken,
  );

  Future<String> fetchToken() async {
    final http = HttpClient();
    try {
      final response = await (await http.getUrl(Uri.parse(text('tokenUrl')))).close();
      return response.statusCode == 200
          ? await utf8.decodeStream(response)
          : throw HttpException('${response.statusCode}');
    } finally {
      http.close(force: true);
    }
  }

  Future<void> open() async {
    final settings = options();
    _clients[text('as')] = await StarlingClient.open(settings, app: text('app'), user: text('as'));
    _caches[text('as')] = await MessageCache.open(
      client,
      settings.storage!,
      CacheOptions(cluster: 'test', maxRooms: number('maxRooms'), maxMessages: number('maxMessages')),
    );
  }

  Future<CachedRoom> openRoom() {
    final first = Completer<CachedRoom>();
    _observers[key] = cache.room(room.id).listen((state) {
      _cachedRooms[key] = state;
      if (!first.isCompleted) first.complete(state);
    });
    return first.future;
  }

  Future<void> registerPush(PushTarget target) =>
      client.push.register(flag('threadBadge') ? target.withThreadBadge() : target, exclusive: flag('exclusive'));

  Future<Message> event() async =>
      (await room.events(after: number('seq') - 1, limit: 1, linearizable: true)).messages.single;

  Future<List<Object>> threadPages(String token) async {
    final page = await client.threads.list(
      unread: flag('unread'),
      limit: number('limit'),
      pageToken: token,
      linearizable: true,
    );
    return [page.threads, if (page.next case final next?) ...await threadPages(next)];
  }

  Future<Ack> upload() async {
    final bytes = utf8.encode(text('data'));
    final file = await room.upload(
      text('name'),
      (start, end) => Stream.value(bytes.sublist(start, end)),
      mime: text('mime'),
    );
    return room.send(text('content'), attachments: [file]).ack;
  }

  Future<List<Ack>> sendAll() async {
    final sends = texts('contents').map(room.send).toList();
    await client.flush();
    reply('item', {'queued': true});
    return Future.wait(sends.map((send) => send.ack));
  }

  Future<void> subscribe() async {
    final subscription = _subscriptions[key] = await room.subscribe(
      after: has('after') ? Cursor(number('after')) : null,
    );
    subscription.activity
        .map((a) => a.typing)
        .distinct((a, b) => '$a' == '$b')
        .skipWhile((users) => users.isEmpty)
        .listen((users) => reply('item', {'typing': users}));
    subscription.events.listen(
      (event) => reply('item', {'event': event}),
      onError: (Object e) => reply('item', {'ended': e}),
    );
  }

  /// The SDK emits all states at once, and the protocol has one item per change.
  void watchPresence() {
    final reported = <String, PresenceState>{};
    client.presence.watch(texts('users')).expand((states) => states.values).listen((p) {
      if (reported[p.user] != p.state) reply('item', {'user': p.user, 'state': reported[p.user] = p.state});
    });
  }
}
