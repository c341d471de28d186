import 'client.dart';
import 'cluster.dart';
import 'encoding.dart';
import 'inbox.dart';
import 'nearest.dart';
import 'runner.dart';

Future<void> main(List<String> arguments) {
  encodingTests();
  clientTests();
  inboxTests();
  nearestTests();
  if (arguments.contains('--cluster')) clusterTests();
  return runTests();
}
