import 'dart:async';
import 'dart:convert';
import 'dart:math';

import '../errors.dart';
import '../json.dart';
import '../limits.dart';
import '../platform.dart';
import '../tasks.dart';
import '../wire/codec.dart';
import '../wire/im.g.dart';
import 'known_nodes.dart';
import 'session.dart';

const _query = 'nodes.nearest';
const _stepTimeoutMs = 10000, _minIntervalMs = 1000, _retryDelayMs = 60000;

/// The first request of a measurement also opens the connection.
const _probeRequests = 3, _probeTimeoutMs = 3000, _probeStatus = 204;

/// A node that is this many times nearer than the present one ends the other measurements.
const _clearGain = 4;
const _unreachable = -1.0;

final class _Advice {
  _Advice(Json j)
    : state = j.text('state'),
      nodes = j.list('nodes'),
      probe = j.list('probe'),
      move = j.text('move'),
      againMs = j.number('again_ms');

  final String state, move;
  final List<String> nodes, probe;
  final int againMs;
}

/// One session's side of "Nearest node" in docs/reference/protocol.md.
final class NearestSearch {
  NearestSearch(this._scope, this._session, this._known, this._transport, this._moveTo);

  final Scope _scope;
  final Session _session;
  final KnownNodes _known;
  final Transport _transport;

  /// Replaces the session, or throws.
  final Future<void> Function(Uri) _moveTo;

  /// The shortest round trip of the present search.
  double _rttMs = double.infinity;

  /// Searches now, and again when that is due or requested.
  Future<void> run() async {
    while (true) {
      var waitMs = _retryDelayMs;
      try {
        waitMs = await _search();
      } on StarlingError catch (e) {
        if (!e.retryable) return; // such as an older node
      }
      final due = _scope.after(waitMs, _session.requestSearch);
      final delayMs = await _scope.wait(_session.searchRequest.future);
      due.cancel();
      if (delayMs > 0) await _scope.pause(ms: delayMs);
      _session.searchRequest = Completer();
    }
  }

  /// Follows the node's advice, and returns the time until the next search.
  Future<int> _search() async {
    _rttMs = double.infinity;
    await _timed<Pong>(Ping());
    var probes = <String, double>{};
    for (var step = 0; step < maxSearchSteps; step++) {
      final advice = await _ask(probes);
      _known.remember(_session.origin, advice.nodes, advice.state);
      probes = {};
      if (advice.probe.isNotEmpty) {
        probes = await _measureAll(advice.probe.take(maxProbeUrls));
      } else if (advice.move.isEmpty) {
        return max(_minIntervalMs, advice.againMs);
      } else if (parseLearned(advice.move) case final target?) {
        await _moveTo(target).onError<StarlingError>((_, _) {});
      }
    }
    return _retryDelayMs;
  }

  Future<_Advice> _ask(Map<String, double> probes) async {
    final report = {'state': _known.state, 'address': addressOf(_session.origin), 'rtt_ms': _rttMs, 'probes': probes};
    final answer = await _timed<Answer>(Query(what: _query, args: [jsonEncode(report)]));
    return parseOrNull<_Advice>(decodeText(answer.json), (value) => _Advice(Json(value))) ??
        (throw StarlingError('protocol_error', 'cannot decode the response to $_query'));
  }

  Future<T> _timed<T extends WireMessage>(WireMessage request) async {
    final watch = Stopwatch()..start();
    final response = await _scope.timeout(_stepTimeoutMs, 'response', (s) => _session.request<T>(s, request));
    _rttMs = min(_rttMs, watch.elapsedMicroseconds / 1000);
    return response;
  }

  /// Measures concurrently. It leaves out the URLs that are unfinished when one is clearly nearer.
  Future<Map<String, double>> _measureAll(Iterable<String> urls) => _scope.run((scope) async {
    Future<(String, double)> result(String url) async {
      try {
        return (url, await scope.timeout(_probeTimeoutMs, 'response', (s) => _measure(s, Uri.parse(url))));
      } on Object {
        return (url, _unreachable);
      }
    }

    final times = <String, double>{};
    await for (final (url, ms) in Stream.fromFutures(urls.map(result))) {
      times[url] = ms;
      if (ms != _unreachable && ms < _rttMs / _clearGain) break;
    }
    return times;
  });

  Future<double> _measure(Scope scope, Uri url) async {
    if (url.scheme != 'https') return _unreachable;
    final abort = scope.done;
    var least = double.infinity;
    for (var i = 0; i < _probeRequests; i++) {
      final watch = Stopwatch()..start();
      final reply = await scope.wait(_transport.request('GET', url, {}, [], abort));
      if (reply.status != _probeStatus) return _unreachable;
      least = min(least, watch.elapsedMicroseconds / 1000);
    }
    return least;
  }
}
