- name: Create the cluster
  ansible.builtin.command:
    argv:
      - runuser
      - --user=starling
      - --
      - edge-node
      - cluster
      - init
      - /var/lib/starling
      - --listen={{ starling_listen }}
      - --regions={{ starling_ordinary_hosts | map(attribute='starling_region') | unique | join(',') }}
      - "{{ ('--open-app' if starling_open_app | bool else '--app=demo') if starling_demo_app | bool else '--no-app' }}"
    creates: /var/lib/starling/node.yaml
  vars:
    starling_ordinary_hosts: "{{ groups.starling | map('extract', hostvars) | rejectattr('starling_site', 'defined') | list }}"

- name: Show the next step
  ansible.builtin.debug:
    msg: Move /var/lib/starling/offline to offline storage. It holds the root key, which can admit any node to this cluster.
