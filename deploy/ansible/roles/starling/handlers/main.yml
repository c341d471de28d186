# The node exits after it has transferred its leaderships and clients. A drain is refused while
# another node is down, so this handler retries.
- name: Drain the node
  ansible.builtin.command: edge-node drain --data /var/lib/starling {{ '--force' if starling_force else '' }}
  register: starling_drained
  until: starling_drained is succeeded
  retries: 30
  delay: 2
  changed_when: true
  when: ansible_facts.services['edge-node.service'].state | default('') == 'running'
