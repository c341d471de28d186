import 'dart:async';
import 'dart:convert';
import 'dart:io';
import 'dart:typed_data';

import 'errors.dart';
import 'limits.dart';
import 'platform.dart';
import 'sha256.dart';

/// The default [Transport], on `dart:io`.
final class IoTransport implements Transport {
  /// The function returns a new client on each call, with your proxy or TLS settings. The SDK closes it.
  const IoTransport([this._newClient = HttpClient.new]);

  /// Trusts the certificates in a PEM text, such as a private CA, instead of the system's.
  factory IoTransport.trustCertificates(String pem) {
    final context = SecurityContext();
    try {
      context.setTrustedCertificatesBytes(utf8.encode(pem));
    } on TlsException catch (e) {
      throw StarlingError('bad_request', 'invalid certificates: must be PEM text', e);
    }
    return IoTransport(() => HttpClient(context: context));
  }

  static final _clientsByAbort = Expando<HttpClient>();
  final HttpClient Function() _newClient;

  @override
  Future<NodeSocket> dial(Uri url, Future<void> abort) async => _IoSocket(
    await WebSocket.connect(
      '$url',
      protocols: ['im.1.pb'],
      compression: CompressionOptions.compressionOff,
      customClient: _clientUntil(abort),
    ),
  );

  @override
  Future<HttpReply> request(
    String method,
    Uri url,
    Map<String, String> headers,
    List<int> body,
    Future<void> abort,
  ) async {
    final client = _clientsByAbort[abort] ??= _clientUntil(abort);
    final request = await client.openUrl(method, url);
    headers.forEach(request.headers.set);
    request
      ..followRedirects = false
      ..contentLength = body.length
      ..add(body);
    final response = await request.close();
    final received = <String, String>{};
    response.headers.forEach((name, values) => received[name] = values.join(', '));
    final bytes = await response.expand((chunk) => chunk).take(maxHttpBodyBytes).toList();
    return (status: response.statusCode, headers: received, body: utf8.decode(bytes, allowMalformed: true));
  }

  @override
  bool isUntrusted(Object error) => error is TlsException && '$error'.contains('CERTIFICATE_VERIFY_FAILED');

  HttpClient _clientUntil(Future<void> abort) {
    final client = _newClient();
    unawaited(abort.then((_) => client.close(force: true)));
    return client;
  }
}

final class _IoSocket implements NodeSocket {
  _IoSocket(this._socket) {
    _socket.done.ignore(); // A failed write also ends the incoming stream.
  }

  static const _normalClose = 3000;
  final WebSocket _socket;

  @override
  Stream<Uint8List> get incoming =>
      _socket.map((message) => message is String ? utf8.encode(message) : message as Uint8List);
  @override
  int? get closeCode => _socket.closeCode;
  @override
  String? get closeReason => _socket.closeReason;

  @override
  void send(Uint8List message) {
    if (_socket.readyState == WebSocket.open) _socket.add(message);
  }

  @override
  void close() => _socket.close(_normalClose).ignore();
}

/// A [Storage] with one file per value. It does not encrypt. Use a folder that the system does not back up.
final class FileStorage implements Storage {
  const FileStorage(this.directory);

  static const _partial = '.partial';
  static final _key = RegExp(r'^[A-Za-z0-9-]+$');
  final Directory directory;

  @override
  Future<Map<String, Uint8List>> load(String owner) async {
    final folder = _folderOf(owner), values = <String, Uint8List>{};
    if (!await folder.exists()) return values;
    for (final file in (await folder.list().toList()).whereType<File>()) {
      final name = file.uri.pathSegments.last;
      if (_key.hasMatch(name)) values[name] = await file.readAsBytes();
      if (name.endsWith(_partial)) await file.delete();
    }
    return values;
  }

  @override
  Future<void> put(String owner, String key, Uint8List value) async {
    final path = _pathOf(owner, key);
    await _folderOf(owner).create(recursive: true);
    final partial = await File(path + _partial).writeAsBytes(value, flush: true);
    await partial.rename(path);
  }

  @override
  Future<void> delete(String owner, String key) async {
    final file = File(_pathOf(owner, key));
    if (await file.exists()) await file.delete();
  }

  Directory _folderOf(String owner) => Directory('${directory.path}/${hashedName(owner)}');

  String _pathOf(String owner, String key) => _key.hasMatch(key)
      ? '${_folderOf(owner).path}/$key'
      : throw ArgumentError.value(key, 'key', 'must consist of letters, digits and hyphens');
}
