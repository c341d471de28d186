# Three hosts tolerate the loss of one. The first host creates the cluster.
starling:
  vars:
    starling_package: edge-node_1.0.0_amd64.deb
    starling_region: fra
  hosts:
    fra-1:
      ansible_host: 203.0.113.5
      starling_listen: 203.0.113.5:7400
    fra-2:
      ansible_host: 203.0.114.6
    cupboard:
      ansible_host: 192.168.1.2
      starling_settings: {reachability: outbound}
