import 'client.dart';
import 'cluster.dart';
import 'encoding.dart';
import 'inbox.dart';
import 'runner.dart';

Future<void> main(List<String> arguments) {
  encodingTests();
  clientTests();
  inboxTests();
  if (arguments.contains('--cluster')) clusterTests();
  return runTests();
}
