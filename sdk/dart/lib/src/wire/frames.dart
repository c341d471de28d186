import 'dart:typed_data';

import '../errors.dart';
import '../limits.dart';
import 'codec.dart';
import 'im.g.dart';

const _version = 1, _headerBytes = 6;

/// The header, and the fields that are set when a frame is sent.
const _overheadBytes = 40;

Uint8List encodeFrame(Frame frame) {
  final payload = frame.encode();
  return Uint8List(_headerBytes + payload.length)
    ..[0] = _version
    ..buffer.asByteData().setUint32(2, payload.length)
    ..setAll(_headerBytes, payload);
}

/// Returns an error if a node would end the session for a request of this size.
StarlingError? oversized(int bytes) => bytes + _overheadBytes <= maxSentFrameBytes
    ? null
    : tooLarge('a request', bytes + _overheadBytes, maxSentFrameBytes);

/// Decodes whole frames, or throws a [FormatException].
List<Frame> decodeFrames(Uint8List bytes) {
  final decoder = FrameDecoder(), frames = decoder.add(bytes);
  return decoder.isMidFrame ? throw const FormatException('truncated frame') : frames;
}

/// Decodes a stream of frames that can be split anywhere.
final class FrameDecoder {
  final _rest = BytesBuilder(copy: false);

  bool get isMidFrame => _rest.isNotEmpty;

  /// Returns the frames that are now complete, or throws a [FormatException].
  List<Frame> add(Uint8List piece) {
    final frames = <Frame>[];
    var bytes = (_rest..add(piece)).takeBytes();
    while (bytes.length >= _headerBytes) {
      final version = bytes[0], flags = bytes[1], length = ByteData.sublistView(bytes).getUint32(2);
      if (version != _version || flags != 0 || length > maxReceivedFrameBytes) {
        throw FormatException('invalid header: version $version, flags $flags, length $length');
      }
      final end = _headerBytes + length;
      if (end > bytes.length) break;
      frames.add(decode(Frame(), Uint8List.sublistView(bytes, _headerBytes, end)));
      bytes = Uint8List.sublistView(bytes, end);
    }
    if (bytes.isNotEmpty) _rest.add(bytes);
    return frames;
  }
}
