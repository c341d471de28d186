import 'dart:async';
import 'dart:convert';

import '../core/connection.dart';
import '../errors.dart';
import '../json.dart';
import '../limits.dart';
import '../model/message.dart';
import '../tasks.dart';
import 'presence.dart';

/// A user's public profile. Users write these values, so display them as text.
final class Profile {
  const Profile(
    this.user, {
    this.name = '',
    this.avatar = '',
    this.fields = const {},
    this.version = 0,
    this.known = true,
    this.restricted = false,
  });
  final String user, name;

  /// An absolute URL, or empty.
  final String avatar;
  final Map<String, String> fields;
  final int version;

  /// False if the app has never seen this user.
  final bool known;

  /// A residency rule keeps the profile out of the node's region, so its values are empty.
  final bool restricted;
}

/// One page of users. [cursor] continues the list, and is empty on the last page.
final class UserPage {
  const UserPage(this.users, this.cursor, this.incomplete);
  final List<Profile> users;
  final String cursor;
  final bool incomplete;
}

/// Reads and changes profiles. It has no cache.
final class Profiles {
  Profiles(this._connection, this._presence);
  final Connection _connection;
  final Presence _presence;

  /// Returns a user's profile. With [fresh], it includes every earlier change.
  Future<Profile> get(String user, {bool fresh = false}) async => (await getAll([user], fresh: fresh))[user]!;

  /// Returns profiles by user ID, with one request per 200 users.
  Future<Map<String, Profile>> getAll(Iterable<String> users, {bool fresh = false}) async =>
      _profiles(await _load(users, fresh, null));

  /// Emits profiles by user ID, and again after each change. They count toward the limit of [Presence.watch].
  Stream<Map<String, Profile>> observe(Iterable<String> users) => _connection.scope.latest((scope, emit) async {
    final loaded = await _load(users, false, scope);
    var profiles = _profiles(loaded);
    emit(profiles);
    _connection.onSession(scope, (_) {
      final moved = _profiles(loaded);
      if (moved.values.any((p) => p.avatar != profiles[p.user]?.avatar)) emit(profiles = moved);
    });
    final versions = {for (final profile in profiles.values) profile.user: profile.version};
    final states = StreamIterator(_presence.watch(users));
    scope.onCancel(states.cancel);
    while (await states.moveNext()) {
      final changed = {
        for (final s in states.current.values)
          if (versions[s.user] != s.profileVersion) s.user: s.profileVersion,
      };
      versions.addAll(changed);
      if (changed.isEmpty) continue;
      loaded.addAll(await _load(changed.keys, true, scope));
      emit(profiles = _profiles(loaded));
    }
  });

  /// Changes the user's profile. Null leaves a value, and an empty string removes it. [clear] first removes everything.
  Future<Profile> update({String? name, String? avatar, Map<String, String>? fields, bool clear = false}) =>
      _connection.query('users.set', [
        '',
        jsonEncode({'name': ?name, 'avatar': ?avatar, 'fields': ?fields, 'clear': clear}),
      ], _profile);

  /// Uploads a JPEG, PNG, GIF or WebP image of at most 45 KiB as the user's avatar. Scale it to 256 pixels first.
  Future<Profile> setAvatar(List<int> image) async {
    if (image.length > maxAvatarBytes) throw tooLarge('an avatar', image.length, maxAvatarBytes);
    return _connection.query('users.avatar.set', ['', base64.encode(image)], _profile);
  }

  /// Lists or searches the app's users, if the app allows that.
  Future<UserPage> list({String query = '', String cursor = '', int limit = 0}) => _connection.query('users.list', [
    query,
    cursor,
    '$limit',
  ], (j) => UserPage(j.objects('users', _profile), j.text('cursor'), j.flag('incomplete')));

  /// Leaves the links of uploaded avatars relative.
  Future<Map<String, Profile>> _load(Iterable<String> users, bool fresh, Scope? scope) async {
    final found = <String, Profile>{}, remaining = users.toSet();
    List<Profile> parse(Json j) => [
      ...j.objects('profiles', _parse),
      for (final user in j.list<String>('unknown')) Profile(user, known: false),
    ];
    while (remaining.isNotEmpty) {
      final batch = remaining.take(maxProfilesPerRequest).toList();
      for (final profile in await _connection.query(
        'users.profiles',
        [jsonEncode(batch), if (fresh) 'fresh'],
        parse,
        scope,
      )) {
        if (remaining.remove(profile.user)) found[profile.user] = profile;
      }
      if (remaining.containsAll(batch)) throw unavailable('the profile of "${batch.first}" is unavailable');
    }
    return found;
  }

  Map<String, Profile> _profiles(Map<String, Profile> loaded) => {for (final p in loaded.values) p.user: _resolve(p)};

  Profile _profile(Json j) => _resolve(_parse(j));

  Profile _resolve(Profile p) => Profile(
    p.user,
    name: p.name,
    avatar: _connection.resolve(p.avatar),
    fields: p.fields,
    version: p.version,
    known: p.known,
    restricted: p.restricted,
  );

  Profile _parse(Json j) => Profile(
    j.text('user'),
    name: j.text('name'),
    avatar: j.text('avatar'),
    fields: Map.from(Json(j.fields['fields']).fields),
    version: j.number('version'),
    restricted: j.flag('restricted'),
  );
}

/// An entry of the user's block list.
final class Block {
  Block._(Json j) : user = j.text('user'), sinceMs = j.number('since_ms');
  final String user;
  final int sinceMs;
}

/// Blocks users and reports messages.
final class Moderation {
  Moderation(this._connection);
  final Connection _connection;

  /// Stops a user's direct messages, invitations and mention alerts. Their messages in shared rooms still arrive.
  Future<void> block(String user) => _connection.execute('users.block', [user]);
  Future<void> unblock(String user) => _connection.execute('users.unblock', [user]);

  /// Returns the whole block list, sorted by user ID.
  Future<List<Block>> blocks() async {
    final all = <Block>[];
    while (true) {
      final (page, more) = await _connection.query('users.blocks', [
        '',
        all.lastOrNull?.user ?? '',
      ], (j) => (j.objects('blocks', Block._), j.flag('more')));
      all.addAll(page);
      if (!more || page.isEmpty) return all;
    }
  }

  /// Reports a message to the app's moderators. [reason] is a short label that your app defines, such as `spam`.
  Future<void> report(Message message, String reason, {String note = ''}) =>
      _connection.execute('reports.add', [message.room, '${message.seq}', reason, note]);
}
