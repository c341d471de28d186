- name: Stop the backup timer
  ansible.builtin.systemd:
    name: edge-node-backup.timer
    enabled: false
    state: stopped

- name: Remove the schedule
  ansible.builtin.file:
    path: "{{ starling_backup_drop_in }}"
    state: absent
