#!/busybox sh
# shellcheck shell=dash
# The first process of the virtual machine. It makes the host's files its read-only root, with an empty disk on /run
# and only cgroup v2, and runs /run/command from that disk. If a step fails, the kernel panics, and QEMU exits.
set -e
/busybox mkdir -p /bin /root
/busybox --install -s /bin
# A driver for instructions that the emulated CPU lacks fails to load. A mount fails if a necessary one is missing.
for driver in /drivers/*; do insmod "$driver" || true; done
mount -t 9p -o ro,trans=virtio,cache=loose,msize=524288 root /root
mount -t proc proc /root/proc
mount -t sysfs sysfs /root/sys
mount -t cgroup2 cgroup2 /root/sys/fs/cgroup
mount -t devtmpfs devtmpfs /root/dev
mount -t ext4 /root/dev/vda /root/run
echo +memory >/root/sys/fs/cgroup/cgroup.subtree_control
ifconfig lo up
exec switch_root /root /bin/sh /run/command
