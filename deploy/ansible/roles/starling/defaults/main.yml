# Each host also needs starling_region in the inventory, or else starling_site.

# Path of the deb package on the control machine.
starling_package: edge-node.deb

# Listen address. On the first host, set an address that the other hosts can reach.
starling_listen: 0.0.0.0:7400

# The name that users open, such as chat.example.com. If it is set, each host also gets a name of its
# own, except sites and hosts with {reachability: outbound}.
starling_domain: ""

# The host's own name, and the port at which clients reach it. fra-1 becomes fra-1.chat.example.com.
starling_public_name: "{{ inventory_hostname | starling_subdomain(starling_domain) }}"
starling_public_port: "{{ starling_given_variables.STARLING_LISTEN.split(':') | last }}"

# Get certificates for these names from Let's Encrypt, whose terms you accept. The public port must be 443.
starling_acme: false

# Additional keys from docs/reference/config.md, such as {reachability: outbound, trusted_proxies: [10.0.0.8]}.
# {max_feature_level: 1} holds the feature level, so that an upgrade can be rolled back.
# Without starling_domain, calls need {call_address: "PUBLIC_HOST:7400"} if clients cannot reach the cluster address.
starling_settings: {}

# Drain a node even if rooms become unavailable. Required for clusters of one or two nodes.
starling_force: false

# Create the app "demo" with a new cluster.
starling_demo_app: true

# Make that app open: a message to an unused room ID creates a room that all its users can read.
starling_open_app: false

# The archive for scheduled backups: s3://BUCKET/PREFIX, or a folder on the backup host. Empty means no backups.
starling_backup_to: ""
starling_backup_host: "{{ groups.starling[0] }}"

# When to back up, as a systemd calendar event, and how many backups to keep (0: all).
starling_backup_schedule: hourly
starling_backup_keep: 48

# The output of "edge-node backup key", which encrypts the archive. Keep it in Ansible Vault.
starling_backup_key: ""

# More flags for "edge-node backup create", such as [--endpoint=https://s3.example.com], and its
# environment, such as {AWS_ACCESS_KEY_ID: ..., AWS_SECRET_ACCESS_KEY: ...}.
starling_backup_flags: []
starling_backup_environment: {}

# The on-premises site of this host, and the apps that the site starts with. A site has one host or three.
starling_site: ""
starling_site_apps: []

# More flags for "edge-node sites join", such as [--domain=chat.plant.example].
starling_site_flags: []

# Folder of the root CA on the first host, if it is not /var/lib/starling/offline. A new site needs it.
starling_offline: ""
