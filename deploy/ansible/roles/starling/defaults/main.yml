# Each host also needs starling_region in the inventory.

# Path of the deb package on the control machine.
starling_package: edge-node.deb

# Listen address. On the first host, set an address that the other hosts can reach.
starling_listen: 0.0.0.0:7400

# Additional keys from docs/reference/config.md, such as {reachability: outbound}.
# {max_feature_level: 1} holds the feature level, so that an upgrade can be rolled back.
starling_settings: {}

# Drain a node even if rooms become unavailable. Required for clusters of one or two nodes.
starling_force: false
