import 'dart:convert';

import 'package:starling/src/wire/im.g.dart' as pb;
import 'package:starling/starling.dart';

import 'fakes.dart';
import 'runner.dart';

pb.Event _entry(int seq, String room, String text, {int version = 0, bool stale = false}) {
  final entry = pb.Conversation(
    room: room,
    last: pb.Glimpse(seq: 1, text: text),
    version: version,
    stale: stale,
  );
  return pb.Event(
    seq: seq,
    kind: Kind.news.index,
    detail: pb.Detail(conversation: entry),
  );
}

void inboxTests() {
  test('the list takes updates, and events only from a node without live lists', () async {
    final fake = FakePlatform()..liveLists = true, client = await fake.open(), socket = fake.sockets.single;
    fake.events.addAll([_entry(1, 'a', 'paged', version: 11), _entry(2, 'b', 'left', version: 21)]);
    var texts = <String?>[];
    cleanups.add(client.inbox.observe().listen((list) => texts = [for (final c in list) c.last?.text]).cancel);
    await settle();
    final follow = socket.received.last.id;
    socket
      ..push(pb.ListUpdate(follow: follow, events: [_entry(1, 'a', 'live', version: 12)], removed: [21]))
      ..push(pb.ListUpdate(follow: follow, events: [_entry(1, 'a', '', version: 13, stale: true)]))
      ..push(pb.Events(follow: follow, events: [_entry(3, 'a', 'outdated')]));
    await settle();
    expect(texts, ['live']);

    fake.liveLists = false;
    socket.push(pb.Error(code: 'unavailable', retryable: true), follow);
    await fake.advance(1000);
    expect((socket.received.last.body! as pb.Follow).list?.known, [13]);
    socket.push(pb.Events(follow: socket.received.last.id, events: [_entry(4, 'a', 'stored')]));
    await settle();
    expect(texts, ['stored']);
  });

  test('read receipts that exceed a frame come in pages', () async {
    final fake = FakePlatform(), readers = (await fake.open()).room('team').readers(), socket = fake.sockets.single;
    await settle();
    socket.push(pb.Error(code: 'too_large'), socket.received.last.id);
    for (final (after, first, count) in [('', 1, 250), ('u250', 251, 10)]) {
      await settle();
      expect((socket.received.last.body! as pb.Query).args, ['team', '250', after]);
      final page = List.generate(count, (i) => {'user': 'u${first + i}'});
      socket.push(pb.Answer(json: utf8.encode(jsonEncode(page))), socket.received.last.id);
    }
    expect((await readers).length, 260);
  });
}
