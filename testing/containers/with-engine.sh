#!/usr/bin/env bash
# with-engine.sh COMMAND...: runs the command with the Docker of this machine. If there is none,
# it starts a private engine, whose networks, mounts and processes are in namespaces that end with the command.
# Exit status 77 if it can do neither.
set -euo pipefail
cd "$(dirname "$0")/../.."
HERE=testing/containers
CACHE=/var/cache/relevo-engine
ROOT=$CACHE/debian
CGROUP=relevo-engine
ISOLATED=(unshare --mount --net --pid --fork --kill-child)

install_engine() {
  local stamp
  stamp=$(cat $HERE/install-engine.sh package-lock.json | sha256sum)
  if grep -qsxF "$stamp" $ROOT/stamp; then return; fi
  echo "Installing a private Docker engine in $CACHE (3 GB, a few minutes). Its log is install.log there."
  rm -rf --one-file-system $ROOT
  unshare --mount bash $HERE/install-engine.sh $ROOT >$CACHE/install.log 2>&1 || { tail $CACHE/install.log; exit 1; }
  echo "$stamp" >$ROOT/stamp
}

mount_cgroups() {
  if [[ -e /sys/fs/cgroup/cgroup.controllers ]]; then
    mount --bind /sys/fs/cgroup $ROOT/sys/fs/cgroup
    return
  fi
  # Version 1. Without the memory controller, the containers stay within the caller's limit.
  mount -t tmpfs cgroups $ROOT/sys/fs/cgroup
  for name in cpu cpuacct cpuset devices freezer pids; do
    mount --bind -o X-mount.mkdir /sys/fs/cgroup/$name $ROOT/sys/fs/cgroup/$name
  done
}

# Docker does not work in a chroot, so this changes the root of the namespace.
enter_root() {
  mount --bind $ROOT $ROOT
  mount --bind -o X-mount.mkdir . $ROOT/source
  mount --rbind /dev $ROOT/dev
  mount -t proc proc $ROOT/proc
  mount -t sysfs sys $ROOT/sys
  mount -t tmpfs run $ROOT/run
  mount_cgroups
  cd $ROOT
  pivot_root . mnt
  umount --lazy /mnt
  cd /source
  ip link set lo up
}

start_engine() {
  dockerd --dns 127.0.0.1 --cgroup-parent /$CGROUP >/var/log/docker.log 2>&1 &
  timeout 120 sh -c 'until docker info; do sleep 1; done' &>/dev/null || { tail /var/log/docker.log; exit 1; }
  local base path='ENV PATH=/usr/local/bin:/usr/bin'
  base=$(sed -n 's/^ARG BASE=//p' deploy/docker/Dockerfile)
  docker import --change "$path" /amd64.tar "$base" >/dev/null
  docker import --change "$path" --platform linux/arm64 /arm64.tar "arm64v8/$base" >/dev/null
  echo "The engine is private. Its images $base are stand-ins, made from packages of Debian and npm."
}

clean_up() {
  rm -rf --one-file-system $ROOT/var/lib/docker
  find /sys/fs/cgroup/{,*/}$CGROUP -depth -type d -delete 2>/dev/null || true
}

if [[ $1 == --inside ]]; then
  # This is process 1 of the namespace. When it exits, the kernel ends all others.
  trap 'exit 143' INT TERM HUP
  enter_root
  start_engine
  "${@:2}" &
  wait $!
elif docker info &>/dev/null; then
  exec "$@"
elif [[ $EUID == 0 && $(uname -sm) == 'Linux x86_64' ]] && command -v debootstrap >/dev/null && "${ISOLATED[@]}" true; then
  mkdir -p $CACHE
  exec 9>$CACHE/lock
  flock 9
  install_engine
  clean_up
  trap clean_up EXIT
  trap 'exit 143' INT TERM HUP
  env -i HOME=/run PATH=/usr/local/bin:/usr/sbin:/usr/bin "${ISOLATED[@]}" bash $HERE/with-engine.sh --inside "$@"
else
  echo 'NOT RUN: no Docker engine answers. Start Docker; or, on Linux for x86, install debootstrap and run this as root.'
  exit 77
fi
