starling_variables: "{{ {'listen': starling_listen} | combine(starling_settings) | starling_variables }}"

# This variable is written with the settings. A process that has it was started with them.
starling_revision: "ANSIBLE_SETTINGS_SHA256={{ starling_variables | starling_env_file | hash('sha256') }}"

starling_backs_up: "{{ starling_backup_to | length > 0 and inventory_hostname == starling_backup_host }}"
starling_backup_drop_in: /etc/systemd/system/edge-node-backup.timer.d/ansible.conf
