# The lab: real hosts (Debian 12, systemd, sshd) for the demo and the integration tests.
# This file does not start alone. `npm run lab -- up` builds their image and adds test/lab/cgroup-v1.yml or cgroup-v2.yml, whichever this machine needs.
# Its variables are test/lab/hosts.ts's: several labs may stand side by side.
x-host: &host
  image: $LAB_IMAGE
  # systemd needs these, and no more; `privileged` would let a host reach the machine it runs on. SYS_PTRACE lets root read
  # /proc/PID/exe of other users' processes, as on any other host.
  cap_add: [SYS_ADMIN, NET_ADMIN, SYS_NICE, SYS_PTRACE]
  security_opt: ['seccomp=unconfined', 'apparmor=unconfined']
  tmpfs: [/run, /run/lock, /tmp]
  stop_signal: SIGRTMIN+3
  stop_grace_period: 5s
  extra_hosts:
    - node1:$LAB_NET4.11
    - node2:$LAB_NET4.12
    - node3:$LAB_NET4.13
    - node4:$LAB_NET4.14
    - node5:$LAB_NET4.15
    - node6:$LAB_NET4.16
    - node7:$LAB_NET4.17
    - bastion:$LAB_NET4.10

services:
  node1:
    <<: *host
    container_name: $LAB_HOSTS-node1
    hostname: node1
    ports: ['127.0.0.1:${LAB_PORTS}11:22']
    networks: { lab: { ipv4_address: $LAB_NET4.11, ipv6_address: '$LAB_NET6::11' } }
  node2:
    <<: *host
    container_name: $LAB_HOSTS-node2
    hostname: node2
    ports: ['127.0.0.1:${LAB_PORTS}12:22']
    networks: { lab: { ipv4_address: $LAB_NET4.12, ipv6_address: '$LAB_NET6::12' } }
  node3:
    <<: *host
    container_name: $LAB_HOSTS-node3
    hostname: node3
    ports: ['127.0.0.1:${LAB_PORTS}13:22']
    networks: { lab: { ipv4_address: $LAB_NET4.13, ipv6_address: '$LAB_NET6::13' } }
  node4:
    <<: *host
    container_name: $LAB_HOSTS-node4
    hostname: node4
    ports: ['127.0.0.1:${LAB_PORTS}14:22']
    networks: { lab: { ipv4_address: $LAB_NET4.14, ipv6_address: '$LAB_NET6::14' } }
  node5:
    <<: *host
    container_name: $LAB_HOSTS-node5
    hostname: node5
    ports: ['127.0.0.1:${LAB_PORTS}15:22']
    networks: { lab: { ipv4_address: $LAB_NET4.15, ipv6_address: '$LAB_NET6::15' } }
  # Its sshd forbids forwarding (test/lab/image/boot.sh).
  node6:
    <<: *host
    container_name: $LAB_HOSTS-node6
    hostname: node6
    ports: ['127.0.0.1:${LAB_PORTS}16:22']
    networks: { lab: { ipv4_address: $LAB_NET4.16, ipv6_address: '$LAB_NET6::16' } }
  # Its sshd answers the bastion alone (test/lab/image/boot.sh), so nothing is published.
  node7:
    <<: *host
    container_name: $LAB_HOSTS-node7
    hostname: node7
    networks: { lab: { ipv4_address: $LAB_NET4.17, ipv6_address: '$LAB_NET6::17' } }
  bastion:
    <<: *host
    container_name: $LAB_HOSTS-bastion
    hostname: bastion
    ports: ['127.0.0.1:${LAB_PORTS}10:22']
    networks: { lab: { ipv4_address: $LAB_NET4.10, ipv6_address: '$LAB_NET6::10' } }

networks:
  lab:
    name: $LAB_PROJECT
    enable_ipv6: true
    driver: bridge
    # A name of its own, so that a bridge which a killed engine left over is recognised.
    driver_opts: { com.docker.network.bridge.name: $LAB_BRIDGE }
    ipam:
      config:
        - { subnet: $LAB_NET4.0/24, gateway: $LAB_NET4.1 }
        - { subnet: '$LAB_NET6::/64', gateway: '$LAB_NET6::1' }
