import 'dart:convert';

import '../core/connection.dart';
import '../json.dart';
import '../model/enums.dart';

/// How nodes reach a device.
final class PushTarget {
  PushTarget._(this._fields);

  /// Firebase Cloud Messaging, with a registration token or a Firebase installation ID.
  PushTarget.fcm(String token, {bool isInstallationId = false})
    : this._({'provider': 'fcm', 'address': token, if (isInstallationId) 'fid': true});

  /// Apple's push service, with the device token in hexadecimal. Development builds use the [sandbox].
  PushTarget.apns(String token, {bool sandbox = false})
    : this._({'provider': 'apns', 'address': token.toLowerCase(), 'environment': sandbox ? 'sandbox' : 'production'});

  /// UnifiedPush, with the endpoint URL and the keys in base64url.
  PushTarget.unifiedPush(String endpoint, {required String p256dh, required String auth})
    : this._({'provider': 'unifiedpush', 'address': endpoint, 'p256dh': p256dh, 'auth': auth});

  /// Nodes only store the address, and your backend sends the notifications.
  PushTarget.other(String address) : this._({'provider': 'other', 'address': address});

  final Map<String, Object> _fields;

  /// Returns a target whose badge counts unread thread replies. Use it if your app can mark threads as read.
  PushTarget withThreadBadge() => PushTarget._({..._fields, 'thread_badge': true});

  /// Returns an APNs target that names its bundle ID. Use it if the app has several.
  PushTarget withTopic(String bundleId) => PushTarget._({..._fields, 'topic': bundleId});
}

/// A registered device. [host] is the push server of a Web Push or UnifiedPush device.
final class PushDevice {
  PushDevice._(Json j)
    : device = j.text('device'),
      provider = j.text('provider'),
      host = j.text('host'),
      registeredMs = j.number('registered_ms');
  final String device, provider, host;
  final int registeredMs;
}

/// A daily period without notifications, such as `QuietHours('22:00', '07:00', 'Europe/Berlin')`.
final class QuietHours {
  const QuietHours(this.start, this.end, this.timeZone);
  QuietHours._(Json j) : this(j.text('start'), j.text('end'), j.text('time_zone'));
  final String start, end, timeZone;

  Map<String, String> toJson() => {'start': start, 'end': end, 'time_zone': timeZone};
}

/// When a user is notified. [level] applies to the conversations without their own.
final class PushPreferences {
  PushPreferences._(Json j)
    : level = NotifyLevel.values.asNameMap()[j.text('level')] ?? NotifyLevel.all,
      quietHours = j.fields['quiet_hours'] == null ? null : QuietHours._(Json(j.fields['quiet_hours']));
  final NotifyLevel level;
  final QuietHours? quietHours;
}

/// Manages the devices that receive the user's push notifications. The default device is `ClientOptions.device`.
final class Push {
  Push(this._connection);
  final Connection _connection;

  /// Adds or replaces a device. Call it at each start. [exclusive] removes its address from the app's other users.
  Future<PushDevice> register(PushTarget target, {String? device, bool exclusive = false}) =>
      _connection.query('push.register', [
        device ?? _connection.options.device,
        jsonEncode({...target._fields, if (exclusive) 'exclusive': true}),
      ], PushDevice._);

  /// Removes a device, if it is registered. Call it at sign-out, before closing the client.
  Future<void> unregister({String? device}) =>
      _connection.execute('push.unregister', [device ?? _connection.options.device]);
  Future<List<PushDevice>> devices() =>
      _connection.query('push.devices', [], (j) => j.objects('devices', PushDevice._));
  Future<PushPreferences> preferences() => _connection.query('push.preferences', [], PushPreferences._);

  /// Sets the user's default level. `Room.setNotify` overrides it for one conversation.
  Future<PushPreferences> setLevel(NotifyLevel level) => _change({'level': level.name});

  /// Sets the user's quiet hours. Null removes them.
  Future<PushPreferences> setQuietHours(QuietHours? hours) =>
      _change({'quiet_hours': hours ?? const QuietHours('', '', '')});

  /// Returns the app's public VAPID key in base64url, for UnifiedPush. It is empty if the app has none.
  Future<String> vapidKey() => _connection.query('push.key', [], (j) => j.text('key'));

  Future<PushPreferences> _change(Map<String, Object> fields) =>
      _connection.query('push.preferences.set', [jsonEncode(fields)], PushPreferences._);
}
