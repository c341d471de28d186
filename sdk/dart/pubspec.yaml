name: starling
description: The Starling chat client for Dart and Flutter.
version: 0.8.0
repository: https://github.com/starling-im/starling
publish_to: none
environment:
  sdk: ^3.8.0
