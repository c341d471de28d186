- name: Create the folder of the archive
  ansible.builtin.file:
    path: "{{ starling_backup_to }}"
    state: directory
    owner: starling
    mode: u+rwx
  when: starling_backup_to is match('/')

- name: Save the backup key
  ansible.builtin.copy:
    content: "{{ starling_backup_key }}"
    dest: /etc/starling/backup.key
    owner: starling
    mode: "0400"
  when: starling_backup_key | length > 0
  no_log: true

- name: Configure the backups
  vars:
    starling_flags: "{{ ['--keep=' ~ starling_backup_keep] + (['--key=/etc/starling/backup.key'] if starling_backup_key else []) + starling_backup_flags }}"
    starling_backup: {BACKUP_TO: "{{ starling_backup_to }}", BACKUP_FLAGS: "{{ starling_flags | map('quote') | join(' ') }}"}
  ansible.builtin.copy:
    content: "{{ starling_backup_environment | combine(starling_backup) | starling_env_file }}"
    dest: /etc/starling/backup.env
    mode: "0600"
  diff: false

- name: Create the folder of the schedule
  ansible.builtin.file:
    path: "{{ starling_backup_drop_in | dirname }}"
    state: directory
    mode: "0755"

- name: Set the schedule
  ansible.builtin.copy:
    content: |
      [Timer]
      OnCalendar=
      OnCalendar={{ starling_backup_schedule }}
    dest: "{{ starling_backup_drop_in }}"
    mode: "0644"

# Each run reloads, because an interrupted one may have written the schedule without that.
- name: Start the backup timer
  ansible.builtin.systemd:
    name: edge-node-backup.timer
    enabled: true
    state: started
    daemon_reload: true
