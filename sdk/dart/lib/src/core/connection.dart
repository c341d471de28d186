import 'dart:async';
import 'dart:convert';

import '../errors.dart';
import '../json.dart';
import '../limits.dart';
import '../options.dart';
import '../tasks.dart';
import '../wire/codec.dart';
import '../wire/im.g.dart';
import 'connector.dart';
import 'known_nodes.dart';
import 'nearest_search.dart';
import 'session.dart';

const _pongTimeoutMs = 5000;

/// A session that lasts this long resets the backoff.
const _stableAfterMs = 10000;

/// Keeps a session open with one of several nodes.
final class Connection {
  Connection(this.options, this.app, this.user) : scope = Scope(options.clock) {
    _connector = Connector(options, known, failFast: user.isEmpty);
  }

  final ClientOptions options;

  /// Ends when the client closes, with that reason.
  final Scope scope;

  /// Empty until they are known. A session for another user closes the client.
  String app, user;
  late final state = Cell<ClientState>(scope, const Connecting());
  final storageQueue = Serial();
  late final KnownNodes known = KnownNodes(options, storageQueue);
  late final Connector _connector;
  final _wake = Notifier();
  Set<Uri> _alternates = {};
  Scope? _job;
  Session? _current;

  /// The session that replaces the current one after a Goaway or a search.
  Session? _successor;
  int _failures = 0;

  Session? get session => _current?.isOpen == true ? _current : null;
  String get inbox => 'inbox/$user';
  int get nowMs => options.clock.nowMs;

  /// Calls a function with the current session and each later one.
  void onSession(Scope scope, void Function(Session) use) {
    void offer() {
      if (session case final open? when scope.isActive) use(open);
    }

    state.watch(scope, offer);
    offer();
  }

  /// Starts connecting. If already started, it skips the backoff or checks the connection.
  void resume() {
    session?.requestSearch();
    if (_job != null || !scope.isActive) return _wake.notify();
    _failures = 0;
    state.value = const Connecting();
    _job = scope.launch(_run, onError: close);
  }

  void suspend() => _stop(unavailable('the client was suspended'), const Suspended());

  void close(StarlingError error) {
    _stop(error, Closed(error));
    scope.cancel(error);
  }

  /// Runs work within the request timeout, because an application cannot cancel a future.
  Future<T> bounded<T>(Future<T> Function(Scope) work) => scope.run((scope) {
    final ms = options.requestTimeout.inMilliseconds;
    scope.after(ms, () {
      final state = this.state.value, cause = state is Connecting ? state.lastError : null;
      scope.cancel(unavailable(['no response within $ms ms', ?cause?.reason].join(': '), cause));
    });
    return work(scope);
  });

  Future<Session> awaitSession(Scope scope) async {
    while (session == null) {
      await scope.pause(until: state);
    }
    return session!;
  }

  /// Repeats an idempotent request until a node answers it, or until the scope or else the request timeout ends.
  Future<T> request<T extends WireMessage>(WireMessage body, [Scope? scope]) async {
    if (scope == null) return bounded((scope) => request<T>(body, scope));
    for (var attempts = 0; ; attempts++) {
      try {
        return await (await awaitSession(scope)).request<T>(scope, body);
      } on StarlingError catch (e) {
        // The quotas of functions last until the next UTC day.
        if (!e.retryable || e.quota.startsWith('function_')) rethrow;
        await scope.pause(ms: retryDelay(attempts, e));
      }
    }
  }

  Future<void> execute(String what, List<String> args) => request<Answer>(Query(what: what, args: args));

  /// Runs a query and converts its response. A response that is an array becomes the field `items`.
  Future<T> query<T>(String what, List<String> args, T Function(Json) convert, [Scope? scope]) async {
    final answer = await request<Answer>(Query(what: what, args: args), scope);
    try {
      final Object? value = jsonDecode(decodeText(answer.json));
      return convert(Json(value is List ? {'items': value} : value));
    } on Object catch (e) {
      throw StarlingError('protocol_error', 'cannot decode the response to $what', e);
    }
  }

  /// Resolves a link that is relative to the latest session's node.
  String resolve(String link) => link.startsWith('/') ? '${_current?.origin ?? known.given.first}$link' : link;

  void _stop(StarlingError reason, ClientState next) {
    if (!scope.isActive) return;
    _job?.cancel();
    _current?.close(reason);
    _successor?.close(reason);
    _job = _successor = null;
    state.value = next;
  }

  Future<void> _run(Scope job) async {
    if (options.nearest) await job.wait(known.loaded);
    while (true) {
      StarlingError error;
      try {
        error = await _serve(job, _successor ?? await _connector.connect(job, {...known.order(), ..._alternates}));
      } on StarlingError catch (e) {
        if (e.code == 'unavailable' && !e.retryable) rethrow;
        error = e;
      }
      job.check();
      if (error.isFatal) throw error;
      if (error.code == 'conflict' || error.code == 'token_expired') _connector.resumeToken = '';
      if (_successor != null) continue;
      state.value = Connecting(error);
      await job.pause(ms: reconnectDelay(_failures++, error), until: _wake);
    }
  }

  /// Uses a session until it ends, and returns the reason.
  Future<StarlingError> _serve(Scope job, Session session) {
    _successor = null;
    final welcome = session.welcome;
    // A guest gets a new name whenever its session cannot be resumed.
    if (user.isNotEmpty && options.token != null && (welcome.app, welcome.user) != (app, user)) {
      final names = 'user ${welcome.user} of app ${welcome.app}, not user $user of app $app';
      session.close(StarlingError('forbidden', 'the token is for $names: create a new client for another user'));
    }
    if (!job.isActive) session.close(unavailable('the client has stopped'));
    if (!session.isOpen) return session.ended.future;
    app = welcome.app;
    user = welcome.user;
    _current = session;
    state.value = Connected(welcome.node, welcome.region);
    return job.run((scope) {
      for (final task in [_keepAlive, _refreshTokens, _migrate, if (_connector.searchesAt(session.origin)) _search]) {
        scope.launch((scope) => task(scope, session));
      }
      scope.after(_stableAfterMs, () => _failures = 0);
      return session.ended.future;
    });
  }

  Future<void> _keepAlive(Scope scope, Session session) async {
    while (true) {
      final earlier = session.messagesReceived;
      await scope.pause(ms: options.heartbeat.inMilliseconds, until: _wake);
      final before = session.messagesReceived;
      try {
        await scope.timeout(_pongTimeoutMs, 'response to a ping', (s) => session.request<Pong>(s, Ping()));
      } on StarlingError catch (e) {
        // On a slow link, the pong can be behind other messages, and a frame can pause for a lost packet.
        if (session.messagesReceived == (session.isMidFrame ? earlier : before)) session.close(e);
      }
    }
  }

  Future<void> _refreshTokens(Scope scope, Session session) async {
    while (true) {
      await scope.wait(session.expiring.future);
      session.expiring = Completer();
      await _retry(scope, () => _connector.refresh(scope, session));
    }
  }

  /// Handles a Goaway: connects to another node within the given time, and only then leaves this one.
  Future<void> _migrate(Scope scope, Session session) async {
    final goaway = await scope.wait(session.goaway.future);
    final parse = options.nearest ? parseLearned : parseOrigin;
    _alternates = goaway.alternates.take(maxAlternates).map(parse).nonNulls.toSet();
    final others = {..._alternates, ...known.order()}..remove(session.origin);
    await scope.pause(ms: randomDelayMs(goaway));
    final targets = others.isEmpty ? known.given : others;
    await _retry(scope, () => _move(scope, session, targets, 'the node is shutting down'));
  }

  Future<void> _search(Scope scope, Session session) {
    Future<void> moveTo(Uri target) => _move(scope, session, {target}, 'another node suits the client better');
    return NearestSearch(scope, session, known, options.transport, moveTo).run();
  }

  /// Ends a session once one of the targets has accepted its successor.
  Future<void> _move(Scope scope, Session session, Set<Uri> targets, String reason) async {
    final next = await _connector.connect(scope, targets);
    if (!scope.isActive || _successor != null) return next.close(unavailable('the client has moved on'));
    _successor = next;
    session.close(unavailable(reason));
  }

  Future<T> _retry<T>(Scope scope, Future<T> Function() work) async {
    for (var attempts = 0; ; attempts++) {
      try {
        return await work();
      } on StarlingError catch (e) {
        await scope.pause(ms: reconnectDelay(attempts, e));
      }
    }
  }
}
