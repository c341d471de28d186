- name: Validate the package and the settings
  ansible.builtin.include_tasks: validate.yml
  when: starling_validated is not defined

- name: Look for backups that this role has scheduled
  ansible.builtin.stat:
    path: "{{ starling_backup_drop_in }}"
  register: starling_scheduled

# This comes first, because an older package has no timer to disable.
- name: End the scheduled backups
  ansible.builtin.include_tasks: no_backup.yml
  when: starling_scheduled.stat.exists and not starling_backs_up

- name: Install the package
  ansible.builtin.apt:
    deb: /var/cache/edge-node.deb
    allow_downgrade: true

- name: Configure the node
  ansible.builtin.blockinfile:
    path: /etc/starling/edge-node.env
    block: "{{ starling_variables | starling_env_file }}{{ starling_revision }}"

- name: Inspect the host
  ansible.builtin.import_tasks: inspect.yml

- name: Create or join the cluster
  ansible.builtin.include_tasks:
    file: "{{ 'site' if starling_site else 'bootstrap' }}.yml"
  when: not starling_node.stat.exists and not ansible_check_mode

- name: Run the wanted package with the wanted settings
  ansible.builtin.import_tasks: service.yml

- name: Schedule backups
  ansible.builtin.include_tasks: backup.yml
  when: starling_backs_up
