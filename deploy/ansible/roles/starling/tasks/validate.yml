# Checks the wanted state with the binary of the wanted package. Nothing is installed or restarted.
- name: Check the variables
  ansible.builtin.assert:
    that:
      - starling_site or starling_region is defined
      - starling_settings is mapping
      - starling_variables | starling_env_file is string
      - starling_backup_environment | starling_env_file is string
      - starling_backup_host in groups.starling
      - starling_backup_to is match('$|/|s3://')
      - starling_backup_flags is not string
    quiet: true

- name: Check the names
  ansible.builtin.import_tasks: names.yml

- name: Inspect the host
  ansible.builtin.import_tasks: inspect.yml

- name: Copy the package
  ansible.builtin.copy:
    src: "{{ starling_package }}"
    dest: /var/cache/edge-node.deb
    mode: "0644"
  register: starling_brought

- name: End the dry run if the package would change
  ansible.builtin.meta: end_host
  when: ansible_check_mode and starling_brought is changed

- name: Read the environment file
  ansible.builtin.command: cat /etc/starling/edge-node.env
  register: starling_env
  changed_when: false
  failed_when: false
  check_mode: false
  no_log: true

# A host without a node gets a temporary one for the check. If the package cannot be unpacked, the
# installed binary checks the settings, and apt then refuses the package. The script is on
# standard input, because it may contain secrets.
- name: Check the settings
  ansible.builtin.command:
    cmd: sh -c 'eval "$(cat)"'
    stdin: |
      set -eu
      {% for name, value in (starling_env.stdout | starling_unmanaged_variables | combine(starling_variables)).items() %}
      export {{ (name ~ '=' ~ value) | quote }}
      {% endfor %}
      fail() { echo "$*" >&2; exit 1; }
      work=$(mktemp -d /var/cache/edge-node.XXXXXX)
      trap 'rm -rf "$work"' EXIT
      chmod 755 "$work"
      dpkg-deb --extract /var/cache/edge-node.deb "$work" || true
      program=$(PATH=$work/usr/bin:$PATH command -v edge-node) || fail "starling_package is not a package of edge-node"

      known=$(env -i HOME="$work" "$program" config show | awk '$1 !~ /^(apps|peers|costs)$/ { gsub(/\./, "_", $1); print "STARLING_" toupper($1) }')
      for name in {{ starling_variables | difference(['STARLING_JOIN', 'STARLING_TOKEN']) | map('quote') | join(' ') }}; do
        echo "$known" | grep -qxF "$name" || fail "starling_settings sets $name, which this release does not read"
      done

      {% if starling_node.stat.exists %}
      # A node renews an expired certificate when it starts.
      result=$(runuser --user=starling -- "$program" config check /var/lib/starling/node.yaml 2>&1) ||
        case $result in *"has expired"*) ;; *) fail "$result" ;; esac
      {% else %}
      env -i HOME="$work" "$program" cluster init "$work/node" --regions fra >/dev/null 2>&1
      "$program" config check "$work/node/node.yaml" --cluster starling --node fra-1 --region fra --regions fra
      {% endif %}

      {% if starling_backs_up %}
      [ -e "$work/usr/lib/systemd/system/edge-node-backup.timer" ] || fail "this package has no backup timer: unset starling_backup_to"
      systemd-analyze calendar {{ starling_backup_schedule | quote }}
      "$program" backup create --keep={{ starling_backup_keep | quote }} {{ starling_backup_flags | map('quote') | join(' ') }} --help >/dev/null
      {% if starling_backup_key %}
      mkdir "$work/archive"
      printf %s {{ starling_backup_key | quote }} | "$program" backup list --from "$work/archive" --key /dev/stdin
      {% endif %}
      {% endif %}
  register: starling_validated
  changed_when: false
  failed_when: false
  check_mode: false
  no_log: true

- name: Report an invalid setting
  ansible.builtin.fail:
    msg: "{{ starling_validated.stderr }}"
  when: starling_validated.rc != 0
