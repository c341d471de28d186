# The first two hosts of each region are signers. Without a signer, a region stops when its certificates expire.
- name: Create a join token
  ansible.builtin.command: >-
    edge-node join-token create --data /var/lib/starling --region {{ starling_region | quote }}
    {% for host in groups.starling if not hostvars[host].starling_site | default('')
    and hostvars[host].starling_region | default(starling_region) == starling_region %}
    {{ '--signer' if host == inventory_hostname and loop.index <= 2 else '' }}
    {% endfor %}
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
