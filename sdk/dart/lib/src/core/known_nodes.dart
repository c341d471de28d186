import 'dart:convert';
import 'dart:typed_data';

import '../errors.dart';
import '../json.dart';
import '../limits.dart';
import '../options.dart';
import '../sha256.dart';
import '../tasks.dart';
import '../wire/codec.dart';
import 'store.dart';

/// It names no user, because the record is read before a node has named one.
const _owner = ['nodes'];
const _version = 1;

/// Limits the use of stored addresses, because a name can pass to another owner.
const _maxAgeMs = 30 * Duration.millisecondsPerDay;

/// How many learned addresses are tried before the configured ones.
const _earlyFallbacks = 2;

/// `last` is the address of the last session.
typedef _Record = ({int savedMs, String last, List<String> nodes, String state});

/// Returns an origin as `host:port`.
String addressOf(Uri origin) => origin.hasPort ? origin.authority : '${origin.authority}:${origin.port}';

/// Parses an address that a node has sent. Returns null unless it uses TLS.
Uri? parseLearned(String address) {
  final origin = parseOrigin(address);
  return origin?.scheme == 'https' ? origin : null;
}

/// The configured addresses, and those that the search for the nearest node has found.
final class KnownNodes {
  KnownNodes(this._options, Serial queue)
    : given = _options.servers.map(parseOrigin).nonNulls.toSet(),
      _store = _options.storage == null ? null : Store(_options.storage!, queue, _owner);

  final ClientOptions _options;
  final Set<Uri> given;
  final Store? _store;
  late final String _key = hashedName(given.join(' '));
  _Record? _record;

  /// Reads the stored record on first use, and deletes expired ones. An unreadable storage counts as empty.
  late final Future<void> loaded = _load().onError<StarlingError>((_, _) {});

  String get state => _record?.state ?? '';

  /// A learned address may have passed to another cluster, so its failures never end the client.
  bool isLearned(Uri origin) => _options.nearest && !given.contains(origin);

  /// Returns all addresses, in the order to try them. Learned ones come first only if one has worked.
  Set<Uri> order() {
    final record = _record;
    if (record == null) return given;
    final last = parseLearned(record.last), nodes = record.nodes.map(parseLearned).nonNulls;
    return {?last, if (!given.contains(last)) ...nodes.take(_earlyFallbacks), ...given, ...nodes};
  }

  /// Keeps the advice of the node at [origin]. After a failed write, only this client knows it.
  void remember(Uri origin, List<String> nodes, String state) {
    final kept = nodes.take(maxAlternates).toList();
    final record = _record = (savedMs: _options.clock.nowMs, last: addressOf(origin), nodes: kept, state: state);
    _store?.put(_key, () => _encode(record));
    _store?.flush().ignore();
  }

  /// Deletes the stored records, which show roughly where the user was.
  Future<void> clear() async => _store?.clear();

  Future<void> _load() async {
    if (_store == null) return;
    for (final MapEntry(:key, :value) in (await _store.load()).entries) {
      final record = parseOrNull(decodeText(value), (value) => _decode(Json(value)));
      if (record == null) continue;
      if ((_options.clock.nowMs - record.savedMs).abs() >= _maxAgeMs) {
        _store.delete(key);
      } else if (key == _key) {
        _record = record;
      }
    }
    _store.flush().ignore();
  }
}

Uint8List _encode(_Record r) => utf8.encode(
  jsonEncode({'version': _version, 'saved_ms': r.savedMs, 'last': r.last, 'nodes': r.nodes, 'state': r.state}),
);

_Record? _decode(Json j) => j.number('version') == _version
    ? (savedMs: j.number('saved_ms'), last: j.text('last'), nodes: j.list<String>('nodes'), state: j.text('state'))
    : null;
