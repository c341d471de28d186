# The first two hosts are signers. Without a signer, the cluster stops when its certificates expire.
- name: Create a join token
  ansible.builtin.command: >-
    edge-node join-token create --data /var/lib/starling --region {{ starling_region | quote }}
    {{ '--signer' if inventory_hostname in groups.starling[:2] else '' }}
  delegate_to: "{{ starling_members[0] }}"
  register: starling_token
  changed_when: true
  failed_when: false
  no_log: true

- name: Report why there is no token
  ansible.builtin.fail:
    msg: "{{ starling_token.stderr }}"
  when: starling_token.rc != 0

- name: Save the join token on the host
  ansible.builtin.lineinfile:
    path: /etc/starling/edge-node.env
    regexp: ^STARLING_TOKEN=
    line: STARLING_TOKEN={{ starling_token.stdout }}
  no_log: true
