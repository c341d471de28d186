"""The asyncio realtime client. The package `starling` exports its public names."""
