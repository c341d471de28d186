# The node exits after it has transferred its leaderships and clients. A drain is refused while
# another node is down, so this task retries. It also finishes a drain that an earlier run began.
- name: Drain the node
  ansible.builtin.shell: >-
    edge-node drain --data /var/lib/starling {{ '--force' if starling_force | bool else '' }}
    || { [ {{ starling_state.stdout_lines[0] }} = draining ] && ! edge-node health --live --data /var/lib/starling; }
  register: starling_drained
  until: starling_drained is succeeded
  retries: 30
  delay: 2
  changed_when: true
  when: starling_state.stdout_lines in [['ready'], ['unresponsive'], ['draining'], ['draining', 'current']]

- name: Start the node
  ansible.builtin.systemd:
    name: edge-node
    enabled: true
    state: "{{ 'started' if 'current' in starling_state.stdout_lines and 'draining' not in starling_state.stdout_lines else 'restarted' }}"
    no_block: "{{ starling_together | default(false) }}"

- name: Wait until the node has caught up, or is ready if its release cannot tell
  ansible.builtin.shell: |
    case $(edge-node health --help) in
    *--caught-up*) edge-node health --caught-up --data /var/lib/starling ;;
    *) edge-node health --data /var/lib/starling ;;
    esac
  register: starling_health
  until: starling_health is succeeded
  retries: 150
  delay: 2
  changed_when: false
  when: starling_state.stdout_lines != ['ready', 'current']
