#!/bin/sh
# Serves Podman's API until standard input closes. engine.py starts this in new network, mount and
# PID namespaces. Usage: engine.sh VOLUME_DIRECTORY NAME_SERVER
set -eu
[ "$PPID" = 1 ] || { echo "This script must run in its own namespaces." >&2 && exit 1; }

# The file can be a link into /run.
resolver=$(readlink -m /etc/resolv.conf)
for directory in /run /dev/shm /etc/containers /var/lib /var/tmp; do
    mount -n -t tmpfs -o mode=755 none $directory
done
echo "nameserver $2" >/run/resolv.conf
case $resolver in
/run/*) install -D /run/resolv.conf "$resolver" ;;
*) mount -n --bind /run/resolv.conf "$resolver" ;;
esac
# crun rejects hybrid cgroups. The containers need no cgroups.
umount -n /sys/fs/cgroup/unified 2>/dev/null || true
ip link set lo up

cd /etc/containers
cat >containers.conf <<END
[containers]
cgroups = "disabled"
default_ulimits = []
log_driver = "k8s-file"
http_proxy = false
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
runtime = "crun"
volume_path = "$1"
[network]
network_backend = "netavark"
END
cat >storage.conf <<END
[storage]
driver = "$(grep -ow overlay /proc/filesystems || echo vfs)"
graphroot = "/var/lib/containers"
runroot = "/run/containers"
END
printf '[[registry]]\nlocation = "127.0.0.1:5000"\ninsecure = true\n' >registries.conf
echo '{"default": [{"type": "insecureAcceptAnything"}]}' >policy.json
cat >registry.yaml <<END
version: 0.1
storage: {filesystem: {rootdirectory: /var/lib/registry}}
http: {addr: "127.0.0.1:5000"}
END

mkdir /run/bin
cat >/run/bin/docker <<'END'
#!/bin/sh
[ "$1" = compose ] || exec podman "$@"
shift
exec docker-compose "$@"
END
printf '#!/bin/sh\nexec "$@"\n' >/run/bin/sudo
chmod +x /run/bin/*

docker-registry serve registry.yaml >/run/registry.log 2>&1 &
podman system service --time=0 unix:///run/podman.sock >&2 &
until [ -S /run/podman.sock ]; do
    kill -0 $!
    sleep 0.1
done
echo ready
cat >/dev/null
