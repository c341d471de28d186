import 'dart:async';
import 'dart:convert';
import 'dart:io';

import 'package:starling/src/wire/im.g.dart' as pb;
import 'package:starling/starling.dart';

import 'fakes.dart';
import 'runner.dart';

const _stay = '{"state":"s","nodes":["d:1","e:1","f:1"],"again_ms":3600000}';

extension on FakePlatform {
  /// Answers the latest query, and returns its argument.
  Future<String> answer(String text) async {
    await settle();
    final node = sockets.last, request = node.received.lastWhere((frame) => frame.body is pb.Query);
    node.received.remove(request);
    node.push(pb.Answer(json: utf8.encode(text)), request.id);
    await settle();
    return (request.body! as pb.Query).args.first;
  }

  Future<StarlingClient> settleAtC() async {
    final client = await open(nearest: true);
    await answer('{"move":"c:1"}');
    await answer(_stay);
    dialed.clear();
    return client;
  }
}

void nearestTests() {
  _searchTests();
  _recordTests();
}

void _searchTests() {
  test('failed probes and moves keep the session, and nothing goes without TLS', () async {
    final fake = FakePlatform();
    await fake.open(nearest: true);
    fake.online = false;
    expect((await fake.answer('{"probe":["https://c:1/p"]}')).contains('"node.invalid:443"'), true);
    expect((await fake.answer('{"move":"c:1"}')).contains('"https://c:1/p":-1'), true);
    await fake.answer('{"move":"http://d:1"}');
    await fake.answer(_stay);
    expect((fake.dialed, fake.sockets.single.controller.isClosed), (['node.invalid', 'c'], false));
  });

  test('a session without TLS does not search', () async {
    final fake = FakePlatform();
    await fake.open(server: 'http://node.invalid', nearest: true);
    expect((fake.sockets.single.received.single.body! as pb.Hello).nearest, false);
  });

  test('resume and a goaway search again, and observed avatars follow a move', () async {
    final fake = FakePlatform(), client = await fake.open(nearest: true), avatars = <String>[];
    await fake.answer(_stay);
    client.profiles.observe(['bob']).listen((profiles) => avatars.add(profiles['bob']!.avatar));
    await fake.answer('{"profiles":[{"user":"bob","avatar":"/b"}]}');
    client.resume();
    await fake.answer(_stay);
    fake.sockets.single.push(pb.Goaway(search: true));
    await fake.answer('{"move":"c:1"}');
    expect(avatars, ['https://node.invalid/b', 'https://c:1/b']);
  });

  test('the requests of a probe share a connection', () async {
    final server = await HttpServer.bind(InternetAddress.loopbackIPv4, 0), ports = <int>{}, abort = Completer<void>();
    cleanups.addAll([server.close, abort.complete]);
    server.listen((request) {
      ports.add(request.connectionInfo!.remotePort);
      (request.response..statusCode = HttpStatus.noContent).close().ignore();
    });
    for (var i = 0; i < 3; i++) {
      await const IoTransport().request('GET', Uri.http('127.0.0.1:${server.port}'), {}, [], abort.future);
    }
    expect(ports.length, 1);
  });
}

void _recordTests() {
  test('the refusal of a remembered address is not final', () async {
    final fake = FakePlatform();
    await (await fake.settleAtC()).close();
    fake.refusals = 3;
    expect((await fake.open(nearest: true)).state.value is Connected, true);
    expect(fake.dialed, ['c', 'd', 'e', 'node.invalid']);
  });

  test('expired, newer and damaged records are not used', () async {
    final fake = FakePlatform();
    await (await fake.settleAtC()).close();
    final stored = fake.values.values.single, valid = utf8.decode(stored.values.single);
    for (final text in [valid.replaceFirst('"version":1', '"version":2'), '{', valid]) {
      if (text == valid) fake.nowMs += const Duration(days: 30).inMilliseconds;
      stored[stored.keys.single] = utf8.encode(text);
      await (await fake.open(nearest: true)).close();
    }
    expect((fake.dialed.toSet(), stored.length), ({'node.invalid'}, 0));
  });

  test('signing out deletes the addresses', () async {
    final fake = FakePlatform();
    await (await MessageCache.open(await fake.settleAtC(), fake, CacheOptions(cluster: 'c'))).clear();
    expect(fake.values['["nodes"]']?.length, 0);
  });
}
