galaxy_info:
  author: The Starling authors
  description: Installs a Starling node from its package
  license: Apache-2.0
  min_ansible_version: "2.14"
  platforms:
    - name: Debian
      versions: [bookworm]
dependencies: []
