import 'dart:async';
import 'dart:typed_data';

import 'package:starling/src/wire/codec.dart';
import 'package:starling/src/wire/frames.dart';
import 'package:starling/src/wire/im.g.dart' as pb;
import 'package:starling/starling.dart';

import 'runner.dart';

/// Waits until all microtasks have run.
Future<void> settle() => Future(() {});

final class FakeTimer implements Timer {
  FakeTimer(this.dueMs, this.callback);
  final int dueMs;
  final void Function() callback;
  @override
  bool isActive = true;
  @override
  int get tick => 0;
  @override
  void cancel() => isActive = false;
}

final class FakeSocket implements NodeSocket {
  FakeSocket(this._answer);
  final WireMessage? Function(WireMessage?) _answer;
  final controller = StreamController<Uint8List>();
  final received = <pb.Frame>[];
  @override
  int? closeCode;
  @override
  String? closeReason;
  @override
  Stream<Uint8List> get incoming => controller.stream;
  @override
  void close() => controller.close();
  @override
  void send(Uint8List message) {
    received.addAll(decodeFrames(message));
    if (_answer(received.last.body) case final body?) push(body, received.last.id);
  }

  void push(WireMessage body, [int id = 0]) => controller.add(encodeFrame(pb.Frame(id: id, body: body)));
}

/// A node, a storage and a clock in memory. Every room has the same [events], and no send is acknowledged.
final class FakePlatform implements Transport, Storage, ClientClock {
  final sockets = <FakeSocket>[], timers = <FakeTimer>[], events = <pb.Event>[];
  final values = <String, Map<String, Uint8List>>{};
  bool online = true, diskFull = false, liveLists = false;

  /// The hosts of all attempts to connect.
  final dialed = <String>[];

  /// How many further Hellos are refused.
  int refusals = 0;

  /// Replaces the response to History.
  WireMessage? history;
  @override
  int nowMs = 1000;

  Future<StarlingClient> open({String server = 'node.invalid', bool nearest = false}) async {
    final options = ClientOptions(
      servers: [server],
      nearest: nearest,
      token: () => 'a.b.c',
      transport: this,
      storage: this,
      clock: this,
    );
    final client = await StarlingClient.open(options, app: 'app', user: 'bob');
    cleanups.add(client.close);
    await settle();
    return client;
  }

  Future<void> advance(int ms) async {
    await settle();
    nowMs += ms;
    for (final timer in timers.toList().where((t) => t.isActive && t.dueMs <= nowMs)) {
      timer
        ..cancel()
        ..callback();
    }
    await settle();
  }

  WireMessage? _answer(WireMessage? request) => switch (request) {
    pb.Hello() when refusals-- > 0 => pb.Error(code: 'unauthenticated'),
    pb.Hello() => pb.Welcome(app: 'app', user: 'bob', limits: pb.Limits(inFlight: 8)),
    pb.Ping() => pb.Pong(),
    pb.Follow() => pb.Followed(recovered: true, epoch: 1, headSeq: events.length, list: liveLists),
    pb.History() =>
      history ?? pb.Page(epoch: 1, headSeq: events.length, events: events.skip(request.afterSeq).take(200).toList()),
    _ => null,
  };

  @override
  Future<NodeSocket> dial(Uri url, Future<void> abort) async {
    dialed.add(url.host);
    return online ? (sockets..add(FakeSocket(_answer))).last : throw Exception('no network');
  }

  @override
  Future<HttpReply> request(_, _, _, _, _) async => (status: 502, headers: <String, String>{}, body: '');
  @override
  bool isUntrusted(Object error) => false;
  @override
  Timer timer(Duration delay, void Function() callback) =>
      (timers..add(FakeTimer(nowMs + delay.inMilliseconds, callback))).last;
  @override
  Future<Map<String, Uint8List>> load(String owner) async => {...?values[owner]};
  @override
  Future<void> put(String owner, String key, Uint8List value) async =>
      diskFull ? throw Exception('disk full') : (values[owner] ??= {})[key] = value;
  @override
  Future<void> delete(String owner, String key) async => values[owner]?.remove(key);
}
