import 'dart:convert';
import 'dart:io';
import 'dart:mirrors';
import 'dart:typed_data';

import 'package:starling/src/cache/folding.dart';
import 'package:starling/src/core/text_buffer.dart';
import 'package:starling/src/json.dart';
import 'package:starling/src/sha256.dart';
import 'package:starling/src/wire/codec.dart';
import 'package:starling/src/wire/im.g.dart' as pb;
import 'package:starling/starling.dart';

import 'runner.dart';

Uint8List _bytes(String hex) =>
    Uint8List.fromList([for (var i = 0; i < hex.length; i += 2) int.parse(hex.substring(i, i + 2), radix: 16)]);

/// Follows one step of a vector's path.
Object? _field(Object? value, String step) {
  final name = step.replaceAllMapped(RegExp('_(.)'), (m) => m[1]!.toUpperCase());
  if (value is List) return value[int.parse(name)];
  if (value is! pb.Frame || '${value.body.runtimeType}'.toLowerCase() != name.toLowerCase()) {
    return reflect(value).getField(Symbol(name)).reflectee;
  }
  return value.body;
}

void encodingTests() {
  test('a join names all its users', () async {
    final event = pb.Event(kind: Kind.join.index, user: 'ann')..detail = pb.Detail(users: ['ann', 'ben']);
    expect((event.changesAccess('ben'), event.changesAccess('cid')), (true, false));
    expect(Message.fromWire('r', event).users, ['ann', 'ben']);
  });

  for (final vector in objectsOf(jsonDecode(File('../conformance/vectors/frames.json').readAsStringSync()), (j) => j)) {
    test("Go's vector: ${vector.text('name')}", () async {
      pb.Frame read() => decode(pb.Frame(), _bytes(vector.text('hex')));
      if (vector.flag('malformed')) return thrown<FormatException>(read).then<void>((_) {});
      expect(read().encode(), _bytes(vector.text('encoded')));
      Json(vector.fields['fields']).fields.forEach((path, text) {
        final got = path.split('.').fold<Object?>(read(), _field);
        expect(
          (path, got),
          (
            path,
            switch (got) {
              int() => BigInt.parse('$text').toSigned(64),
              List<int>() => _bytes('$text'),
              _ => text,
            },
          ),
        );
      });
    });
  }

  test("enums have the schema's numbers, and tolerate newer values", () {
    const enums = {
      'Kind': Kind.values,
      'Role': Role.values,
      'Access': Access.values,
      'AckLevel': AckLevel.values,
      'StreamState': StreamState.values,
      'State': PresenceState.values,
      'Visibility': HistoryVisibility.values,
    };
    pb.enumValues.forEach(
      (name, values) => expect({for (final v in enums[name]!) v.index: v.name}, {...values, 0: 'unknown'}),
    );
    final m = Message.fromWire(
      'r',
      pb.Event(
        kind: 999,
        detail: pb.Detail(role: -1, metadata: '[', attachments: '[1]'),
      ),
    );
    expect((m.kind, m.role, m.metadata, m.attachments.length), (Kind.unknown, null, null, 0));
  });

  test("SHA-256 gives NIST's examples", () {
    expect(hashedName('abc'), 'ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad');
    expect(
      hashedName('abcdbcdecdefdefgefghfghighijhijkijkljklmklmnlmnomnopnopq'),
      '248d6a61d20638b8e5c026930c3e6039a33ce45964ff2167f6ecedd419db06c1',
    );
    final hash = Sha256();
    List.filled(1000, utf8.encode('a' * 1000)).forEach(hash.add);
    expect(hash.finish(), 'cdc76e5c9914fb9281a1c7e284d73e67f1809a48a497200e046d39ccc7112cd0');
  });

  test('text is measured and ordered as UTF-8', () {
    final text = TextBuffer(8);
    expect(['\ufeff\ud83d', '\ude00', 'é'].map(text.append).toList(), [true, true, false]);
    expect(text.from(0), '\ufeff😀');
    expect(directRoomId('😀', '\uff21'), 'dm/3/\uff21/😀');
  });

  test('invalid servers are refused', () async {
    for (final server in ['', 'a b', 'host:port', 'host:99999', 'ftp://host', 'host/path', 'user:secret@host']) {
      expect(
        '${await thrown<StarlingError>(() => ClientOptions(servers: [server], guestOf: 'app'))}'.contains('secret'),
        false,
      );
    }
    expect(ClientOptions(servers: ['[::1]:7400', 'wss://Host:443/'], guestOf: 'app').servers.length, 2);
  });
}
