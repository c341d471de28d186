- name: Check the shared name and the host's own name
  ansible.builtin.assert:
    that:
      - starling_domain is match(starling_dns_name)
      - starling_public_name is match(starling_dns_name)
      - starling_public_name != starling_domain
    fail_msg: >-
      starling_domain ({{ starling_domain }}) and starling_public_name ({{ starling_public_name }}) must be
      two different lowercase DNS names, without scheme or port.
    quiet: true
  vars:
    starling_dns_name: "[a-z0-9-]+([.][a-z0-9-]+)*$"
  when: starling_has_name

- name: Check that an ACME challenge can reach the host
  ansible.builtin.assert:
    that: starling_has_name and starling_public_port | int == 443
    fail_msg: >-
      starling_acme needs starling_domain and port 443. On a new host, use that port in starling_listen.
      Otherwise forward it to the node, and set starling_public_port to 443.
    quiet: true
  when: starling_acme | bool and not starling_is_private
