- name: Check for an existing node
  ansible.builtin.stat:
    path: /var/lib/starling/node.yaml
    get_checksum: false
  register: starling_node

# The first line is stopped, starting, ready, draining or unresponsive. The line "current" follows
# if the process runs the installed binary with the wanted settings.
- name: Inspect the running process
  ansible.builtin.shell: |
    for file in $(grep -lszxF /var/lib/starling /proc/[0-9]*/cmdline); do
      process=${file%/*}
      case $(tr '\0' ' ' <"$file") in *"edge-node run "*) ;; *) continue ;; esac
      [ "$process/root" -ef / ] || continue # in a container
      state=$(edge-node health --live --data /var/lib/starling) || state=unresponsive
      echo "${state##* }"
      if grep -qzxF {{ starling_revision }} "$process/environ" && cmp -s "$process/exe" "$(command -v edge-node)"; then
        echo current
      fi
      exit 0
    done
    echo stopped
  register: starling_state
  changed_when: false
  check_mode: false
