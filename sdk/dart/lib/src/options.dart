import 'dart:async';

import 'errors.dart';
import 'io.dart';
import 'platform.dart';

/// The settings of a client. The constructor throws `bad_request` if they are invalid.
final class ClientOptions {
  ClientOptions({
    required List<String> servers,
    this.token,
    this.guestOf,
    this.storage,
    this.device = '',
    this.agent = 'starling-dart',
    this.heartbeat = const Duration(seconds: 10),
    this.requestTimeout = const Duration(minutes: 1),
    this.transport = const IoTransport(),
    this.clock = const ClientClock(),
    this.nearest = false,
  }) : servers = List.unmodifiable(servers) {
    if (servers.isEmpty) throw badRequest('servers is empty: list at least one address');
    for (final (index, server) in servers.indexed) {
      if (parseOrigin(server) != null) continue;
      final name = server.contains(RegExp('[@?]')) ? 'at index $index' : '"$server"'; // These can have secrets.
      throw badRequest('invalid server $name: must be host:port, or a URL without credentials, a path or a query');
    }
    if ((token == null) == (guestOf ?? '').isEmpty) throw badRequest('set either token or guestOf');
    if (heartbeat.inSeconds < 1) throw badRequest('invalid heartbeat $heartbeat: must be at least a second');
    if (requestTimeout <= Duration.zero) throw badRequest('invalid requestTimeout $requestTimeout: must be positive');
  }

  /// Node addresses as `host:port` or URLs, in order of preference. An `http:` URL connects without TLS.
  final List<String> servers;

  /// Returns a new token for the user. The client calls it to connect, and again before the token expires.
  final FutureOr<String> Function()? token;

  /// The app to join as a guest, instead of [token].
  final String? guestOf;

  /// Stores unsent messages across restarts. By default they are only in memory.
  final Storage? storage;

  /// Identifies this device among the user's devices. Keep it the same across restarts.
  final String device;

  /// The name and version of your program.
  final String agent;

  /// The time between pings, which detect a dead connection.
  final Duration heartbeat;

  /// How long `connect` and requests retry before they throw `unavailable`. Sends, uploads and streams have no limit.
  final Duration requestTimeout;
  final Transport transport;
  final ClientClock clock;

  /// Learns the cluster's other addresses, and moves to the nearest healthy node in the background. With [storage], a
  /// later client starts there. Without TLS or behind a proxy, the client stays on [servers].
  final bool nearest;
}

/// Parses `host:port` or a URL. Returns null if it is invalid, or has more than a scheme, host and port.
Uri? parseOrigin(String server) {
  final url = Uri.tryParse(server.contains('://') ? server.replaceFirst(RegExp('^ws'), 'http') : 'https://$server');
  if (url == null || !['http', 'https'].contains(url.scheme) || url.host.isEmpty || url.host.contains('%')) return null;
  return url.port <= 65535 && [url.origin, '${url.origin}/'].contains('$url') ? Uri.parse(url.origin) : null;
}

/// The state of a client's connection. Flutter already uses the name `ConnectionState`.
sealed class ClientState {
  const ClientState();
}

/// The client is trying to connect. [lastError] says why the previous connection or attempt failed.
final class Connecting extends ClientState {
  const Connecting([this.lastError]);
  final StarlingError? lastError;
}

/// The client has a session with this node.
final class Connected extends ClientState {
  const Connected(this.node, this.region);
  final String node, region;
}

/// The client has no connection, and opens none until `resume`.
final class Suspended extends ClientState {
  const Suspended();
}

/// The final state: after `close`, or an error that reconnecting cannot fix.
final class Closed extends ClientState {
  const Closed(this.error);
  final StarlingError error;
}
