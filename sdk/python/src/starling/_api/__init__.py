"""The runtime of the server API. The module `starling.api` exports its public names."""
