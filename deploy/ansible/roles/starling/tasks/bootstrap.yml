# The first host creates the cluster only if no other host has a node. A site cannot admit nodes.
- name: Look for the cluster on the other hosts
  ansible.builtin.stat:
    path: /var/lib/starling/node.yaml
    get_checksum: false
  delegate_to: "{{ item }}"
  loop: "{{ groups.starling | reject('equalto', inventory_hostname) | list }}"
  when: not hostvars[item].starling_site | default('')
  ignore_unreachable: true
  register: starling_others

- name: Choose how the node starts
  vars:
    starling_members: "{{ starling_others.results | default([]) | selectattr('stat', 'defined') | selectattr('stat.exists') | map(attribute='item') | list }}"
    starling_unreachable: "{{ starling_others.results | default([]) | select('unreachable') | map(attribute='item') | list }}"
  block:
    - name: Refuse to create a second cluster
      ansible.builtin.assert:
        that: starling_members or (inventory_hostname == groups.starling[0] and not starling_unreachable)
        fail_msg: >-
          No reachable host has a node. Only {{ groups.starling[0] }} creates the cluster, and only if it can
          check all other hosts. Unreachable: {{ starling_unreachable | join(', ') or 'none' }}.
        quiet: true

    - name: Create or join the cluster
      ansible.builtin.include_tasks:
        file: "{{ 'join' if starling_members else 'found' }}.yml"
