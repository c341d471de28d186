import 'dart:async';

import '../errors.dart';
import '../options.dart';
import '../tasks.dart';
import '../wire/im.g.dart';
import 'known_nodes.dart';
import 'session.dart';

/// The next node is tried in parallel if the previous one has not connected after this time.
const _headStartMs = 1000;
const _dialTimeoutMs = 10000, _helloTimeoutMs = 10000, _tokenTimeoutMs = 30000;
final _jwt = RegExp(r'^[\w=-]+\.[\w=-]+\.[\w=-]+$');

/// Opens authenticated sessions, with the last resume token or a new token.
final class Connector {
  Connector(this._options, this._known, {required this.failFast});

  final ClientOptions _options;
  final KnownNodes _known;
  String resumeToken = '';

  /// Until the first session, treat a failing token provider and untrusted certificates as configuration errors.
  bool failFast;

  /// Whether a session with this node searches for the nearest one.
  bool searchesAt(Uri origin) => _options.nearest && origin.scheme == 'https';

  /// Returns a session with the first node that accepts the client.
  Future<Session> connect(Scope scope, Set<Uri> origins) async {
    final remaining = origins.toList();
    while (true) {
      final hello = Hello(device: _options.device, agent: _options.agent, resume: resumeToken);
      if (hello.resume.isEmpty)
        hello
          ..app = _options.guestOf ?? ''
          ..token = await _token(scope);
      final session = await _dialAny(scope, remaining);
      hello.nearest = searchesAt(session.origin);
      try {
        session.welcome = await scope.timeout(
          _helloTimeoutMs,
          'response from ${session.origin}',
          (s) => session.request<Welcome>(s, hello),
        );
        resumeToken = session.welcome.resumeToken;
        failFast = false;
        return session;
      } on StarlingError catch (e) {
        session.close(e);
      }
      var error = await scope.wait(session.ended.future);
      if (hello.resume.isNotEmpty && error.category == ErrorCategory.unauthenticated) {
        resumeToken = '';
        continue;
      }
      if (_known.isLearned(session.origin) && (!error.retryable || error.code == 'token_expired')) {
        error = unavailable('${session.origin} refused the session: $error', error);
      }
      if (error.code == 'token_expired') {
        throw StarlingError('unauthenticated', 'the token provider returned an expired token', error);
      }
      remaining.remove(session.origin);
      if (error.isFatal || remaining.isEmpty) throw error;
    }
  }

  /// Gives a session a new token. A guest sends an empty one.
  Future<void> refresh(Scope scope, Session session) async {
    final token = await _token(scope);
    resumeToken = (await session.request<Refreshed>(scope, Refresh(token: token))).resumeToken;
  }

  Future<String> _token(Scope scope) async {
    final provider = _options.token;
    if (provider == null) return '';
    final String token;
    try {
      token = (await scope.timeout(_tokenTimeoutMs, 'token', (_) => Future.sync(provider))).trim();
    } on Object catch (e) {
      scope.check();
      // The text of another exception can quote a response that contains the token.
      final message = 'the token provider failed: ${e is StarlingError ? e.reason : e.runtimeType}';
      throw failFast ? StarlingError('unauthenticated', message, e) : unavailable(message, e);
    }
    return _jwt.hasMatch(token) ? token : throw unavailable('the token provider failed: the result is not a JWT');
  }

  /// Races the nodes with staggered starts, as in RFC 8305.
  Future<Session> _dialAny(Scope parent, List<Uri> origins) async {
    final failures = <Uri, Object>{}, settled = Notifier(), race = parent.child();
    Session? winner;
    Future<void> attempt(Uri origin) async {
      try {
        await race.timeout(_dialTimeoutMs, 'connection', (scope) async {
          final url = Uri.parse('$origin/ws?split=true'.replaceFirst('http', 'ws'));
          final session = Session(origin, await _options.transport.dial(url, scope.done));
          if (!scope.isActive || winner != null) return session.close(unavailable('another node was faster'));
          winner = session;
        });
      } on Object catch (e) {
        failures[origin] = e;
      }
      settled.notify();
    }

    try {
      for (var next = 0; winner == null && failures.length < origins.length; next++) {
        if (next < origins.length) unawaited(attempt(origins[next]));
        await race.pause(ms: _headStartMs, until: settled);
      }
      return winner ?? (throw _dialError(failures));
    } on StarlingError catch (e) {
      winner?.close(e);
      rethrow;
    } finally {
      race.cancel();
    }
  }

  StarlingError _dialError(Map<Uri, Object> failures) {
    final message = failures.entries.map((f) => 'cannot connect to ${f.key}: ${f.value}').join('; ');
    final cause = failures.values.first;
    if (!failures.values.every(_options.transport.isUntrusted)) return unavailable(message, cause);
    final hint = '$message; for a private CA, use IoTransport.trustCertificates';
    // After the first session, the operator may be in the middle of replacing a certificate.
    final isFinal = failFast && !failures.keys.every(_known.isLearned);
    return isFinal ? StarlingError('unavailable', hint, cause) : unavailable(hint, cause);
  }
}
