import 'dart:async';
import 'dart:typed_data';

/// Stores unsent messages or a cache across restarts. A client makes one call at a time. `owner` identifies the app and
/// user. Keys consist of ASCII letters, digits and hyphens. Values contain message text, but no tokens.
/// The addresses of `ClientOptions.nearest` have an owner of their own.
abstract interface class Storage {
  /// Returns all keys and values of an owner.
  Future<Map<String, Uint8List>> load(String owner);

  /// Stores a value, either completely or not at all.
  Future<void> put(String owner, String key, Uint8List value);

  /// Removes a value, if it exists.
  Future<void> delete(String owner, String key);
}

/// An open WebSocket.
abstract interface class NodeSocket {
  /// The node's binary messages. When it is done, [closeCode] and [closeReason] have the node's close frame, if any.
  Stream<Uint8List> get incoming;
  int? get closeCode;
  String? get closeReason;

  /// Queues a message. After the end of the connection, it does nothing.
  void send(Uint8List message);
  void close();
}

/// An HTTP response, with header names in lower case.
typedef HttpReply = ({int status, Map<String, String> headers, String body});

/// Reaches nodes. When `abort` completes, an unfinished call should release its connection.
abstract interface class Transport {
  /// Opens a WebSocket with the subprotocol `im.1.pb`.
  Future<NodeSocket> dial(Uri url, Future<void> abort);

  /// Makes a request of an upload or a probe, and follows no redirect. Consecutive calls with the same [abort] should
  /// share a connection, because probes measure its round trip.
  Future<HttpReply> request(String method, Uri url, Map<String, String> headers, List<int> body, Future<void> abort);

  /// Whether an error of [dial] means that the node's certificate is not trusted.
  bool isUntrusted(Object error);
}

/// The system's time and timers. Implement it to control time in tests.
interface class ClientClock {
  const ClientClock();

  int get nowMs => DateTime.now().millisecondsSinceEpoch;

  Timer timer(Duration delay, void Function() callback) => Timer(delay, callback);
}
