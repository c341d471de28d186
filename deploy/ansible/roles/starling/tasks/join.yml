# The second host is also a signer. Without a signer, the cluster stops when its certificates expire.
- name: Create a join token
  ansible.builtin.command: >-
    edge-node join-token create --data /var/lib/starling --region {{ starling_region }}
    {{ '--signer' if inventory_hostname == groups.starling[1] else '' }}
  delegate_to: "{{ groups.starling[0] }}"
  register: starling_token
  changed_when: true
  no_log: true

- name: Save the join token on the host
  ansible.builtin.lineinfile:
    path: /etc/starling/edge-node.env
    regexp: ^STARLING_TOKEN=
    line: STARLING_TOKEN={{ starling_token.stdout | default('') }}
  no_log: true
