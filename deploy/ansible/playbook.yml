# Deploys the hosts in the group starling, one at a time. The first host creates the cluster and
# the others join it. Later runs apply upgrades and configuration changes.
- name: Deploy Starling nodes
  hosts: starling
  serial: 1
  become: true
  gather_facts: false
  roles:
    - starling
