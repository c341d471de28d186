starling_given_variables: "{{ {'listen': starling_listen} | combine(starling_settings) | starling_variables }}"

starling_is_private: "{{ starling_site is truthy or starling_given_variables.STARLING_REACHABILITY | default('') == 'outbound' }}"
starling_has_name: "{{ starling_domain is truthy and not starling_is_private }}"

# The other nodes inherit the shared name and the source of their certificates from the first host.
starling_shares_name: "{{ starling_domain is truthy and inventory_hostname == groups.starling[0] }}"
starling_name_settings:
  public_address: "{{ starling_public_name ~ ':' ~ starling_public_port if starling_has_name else '' }}"
  shared_address: "{{ starling_domain ~ ':' ~ starling_public_port if starling_shares_name else '' }}"
  acme.names: "{{ starling_domain if starling_shares_name and starling_acme | bool else '' }}"

starling_variables: >-
  {{ starling_name_settings | dict2items | selectattr('value') | items2dict | starling_variables | combine(starling_given_variables) }}

# This variable is written with the settings. A process that has it was started with them.
starling_revision: "ANSIBLE_SETTINGS_SHA256={{ starling_variables | starling_env_file | hash('sha256') }}"

starling_backs_up: "{{ starling_backup_to | length > 0 and inventory_hostname == starling_backup_host }}"
starling_backup_drop_in: /etc/systemd/system/edge-node-backup.timer.d/ansible.conf
