# Deploys the hosts in the group starling. The first host creates the cluster and the others join
# it. Later runs apply upgrades and configuration changes.
- name: Validate all hosts, and start the nodes that are down
  hosts: starling
  any_errors_fatal: true
  become: true
  gather_facts: false
  tasks:
    # The next play fails at such a host. An offline site must not hold up the hosts before it.
    - name: Look for hosts that are unreachable
      ansible.builtin.ping:
      ignore_unreachable: true
      register: starling_ping

    - name: Leave out a host that is unreachable
      ansible.builtin.meta: end_host
      when: starling_ping is unreachable

    - name: Validate the package and the settings
      ansible.builtin.include_role:
        name: starling
        tasks_from: validate

    # These start together: after a power failure, none is ready before a quorum runs. And while
    # one is down, no other node can drain.
    - name: Deploy a node that is down
      ansible.builtin.include_role:
        name: starling
      vars:
        starling_together: true
      when: starling_node.stat.exists and starling_state.stdout_lines[0] in ['stopped', 'starting', 'draining']

- name: Deploy one host at a time
  hosts: starling
  serial: 1
  become: true
  gather_facts: false
  roles:
    - starling
