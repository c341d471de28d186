import 'dart:async';
import 'dart:typed_data';

import '../errors.dart';
import '../limits.dart';
import '../model/enums.dart';
import '../platform.dart';
import '../tasks.dart';
import '../wire/codec.dart';
import '../wire/frames.dart';
import '../wire/im.g.dart';

typedef _Handler = ({void Function(WireMessage) onBody, void Function(StarlingError) onError});

int randomDelayMs(Goaway goaway) => goaway.afterMinMs + jitter(goaway.afterMaxMs - goaway.afterMinMs);

/// Matches requests with responses on one connection. It does not reconnect.
final class Session {
  Session(this.origin, this._socket) {
    _socket.incoming.listen(
      _receive,
      onError: (Object e) => close(unavailable('$e', e)),
      onDone: () => close(_closeError()),
    );
  }

  final Uri origin;
  final NodeSocket _socket;
  final _decoder = FrameDecoder();
  final _handlers = <int, _Handler>{};
  final ended = Completer<StarlingError>(), goaway = Completer<Goaway>();

  /// Completes when the node asks for a new token. Whoever answers replaces it.
  Completer<void> expiring = Completer();

  /// Completes with the milliseconds until a search for the nearest node. Whoever searches replaces it.
  Completer<int> searchRequest = Completer();
  late final Welcome welcome;
  void Function(List<UserState>)? onPresence;
  int messagesReceived = 0, _lastId = 0, _unansweredBytes = 0;

  bool get isOpen => !ended.isCompleted;
  bool get isMidFrame => _decoder.isMidFrame;
  bool get isCongested => _unansweredBytes > maxUnansweredBytes;

  void requestSearch([int delayMs = 0]) {
    if (!searchRequest.isCompleted) searchRequest.complete(delayMs);
  }

  /// Sends a frame that has no response.
  void send(WireMessage body) {
    final bytes = encodeFrame(Frame(id: ++_lastId, body: body));
    _unansweredBytes += bytes.length;
    if (isOpen) _socket.send(bytes);
  }

  /// Sends a request on an open session and returns its ID. [onBody] gets each response, and the pushes of a
  /// subscription. [onError] ends the request, also when the session ends.
  int call(WireMessage request, void Function(StarlingError) onError, void Function(WireMessage) onBody) {
    send(request);
    _handlers[_lastId] = (onBody: onBody, onError: onError);
    return _lastId;
  }

  Future<T> request<T extends WireMessage>(Scope scope, WireMessage request) async {
    scope.check();
    if (oversized(request.encode().length) case final error?) throw error;
    if (!isOpen) throw _lost(await ended.future);
    if (isCongested && request is! Ping && request is! Refresh) throw unavailable('the send buffer is full');
    final response = Completer<WireMessage>();
    final id = call(request, response.completeError, (body) {
      if (!response.isCompleted) response.complete(body);
    });
    try {
      final body = await scope.wait(response.future);
      return body is T ? body : throw StarlingError('protocol_error', 'the node sent a response of the wrong type');
    } finally {
      _handlers.remove(id);
    }
  }

  /// Ends a subscription, or the read of a streamed message.
  void unfollow(int id) {
    if (_handlers.remove(id) != null) send(Unfollow(follow: id));
  }

  /// Ends the session. Open requests fail with `unavailable`, because their outcome is unknown.
  void close(StarlingError reason) {
    if (!isOpen) return;
    ended.complete(reason);
    _socket.close();
    for (final id in _handlers.keys.toList()) {
      _handlers.remove(id)?.onError(_lost(reason));
    }
  }

  StarlingError _lost(StarlingError reason) => unavailable('connection lost: ${reason.reason}', reason);

  /// Converts the close frame, whose reason is "code: message".
  StarlingError _closeError() {
    final code = _socket.closeCode ?? 0,
        match = RegExp(r'^([a-z_]+): (.*)', dotAll: true).firstMatch(_socket.closeReason ?? '');
    if (match == null || code ~/ 1000 != 3) return unavailable('the connection closed with code $code');
    return StarlingError.fromWire(Error(code: match[1]!, message: match[2]!, retryable: code < 3500));
  }

  void _receive(Uint8List message) {
    messagesReceived++;
    _unansweredBytes = 0;
    try {
      _decoder.add(message).takeWhile((_) => isOpen).forEach(_dispatch);
    } on FormatException catch (e) {
      close(StarlingError('protocol_error', 'cannot decode a frame from $origin: ${e.message}', e));
    }
  }

  void _dispatch(Frame frame) {
    final body = frame.body;
    if (body == null) return; // A frame of a newer release.
    switch (body) {
      case Error():
        (frame.id == 0 ? close : _handlers.remove(frame.id)?.onError)?.call(StarlingError.fromWire(body));
      case Goaway(search: true):
        requestSearch(randomDelayMs(body));
      case Goaway():
        if (!goaway.isCompleted) goaway.complete(body);
      case Expiring():
        if (!expiring.isCompleted) expiring.complete();
      case Signals(follow: 0):
        onPresence?.call(body.states);
      case Events(:final follow) || Signals(:final follow) || ListUpdate(:final follow):
        _handlers[follow]?.onBody(body);
      case Followed() || Delta(last: false):
      case Ack() when body.level == AckLevel.accepted.index:
        _handlers[frame.id]?.onBody(body);
      default:
        _handlers.remove(frame.id)?.onBody(body);
    }
  }
}
