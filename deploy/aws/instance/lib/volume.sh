# shellcheck shell=bash
# Attaches, checks and mounts the data volume of a node, for bootstrap.sh. A node that restarts with a blank volume has
# lost its vote and its log, so it could vote twice in a term. Therefore only a new node accepts a blank volume, and the
# data on a volume must belong to this node.

readonly DATA_ROOT=${RELEVO_DATA_ROOT:-/var/lib/relevo}
readonly FSTAB=${RELEVO_FSTAB:-/etc/fstab}
readonly MARKER=$DATA_ROOT/VOLUME

prepare_volume() {
  local device output
  mkdir -p "$DATA_ROOT"
  if [[ -n $VOLUME_ID$DEVICE ]]; then
    if ! mountpoint -q "$DATA_ROOT"; then
      retry "${RELEVO_ATTACH_SECONDS:-300}" "the volume ${VOLUME_ID:-$DEVICE}" attach_volume
      device=$(volume_device)
      take_volume "$device"
      mount_volume "$device"
    fi
    # If the volume was enlarged, grow the file system too.
    output=$(resize2fs "$(findmnt -no SOURCE "$DATA_ROOT")" 2>&1) || say "cannot resize the file system: $output"
  fi
  check_marker
  check_data
  # Recursive, because a manual start leaves files of another user, and the user relevo may have another id on a new
  # instance. A running node may delete a file meanwhile.
  chown -fhR relevo:relevo "$DATA_ROOT" || true
  chown relevo:relevo "$DATA_ROOT"
  chmod 0750 "$DATA_ROOT"
}

# Finds the device by the volume's id if the system shows that (Nitro), otherwise by where it was attached.
volume_device() {
  local by_id=/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_${VOLUME_ID/-/}
  if [[ -n $VOLUME_ID && -b $by_id ]]; then
    echo "$by_id"
  elif [[ -n $DEVICE && -b $DEVICE ]]; then
    echo "$DEVICE"
  else
    return 1
  fi
}

# Fails until the device exists, so the caller retries.
# A terminated instance holds the volume for a few more seconds. It may still be writing, so wait and never force the
# detach.
attach_volume() {
  volume_device >/dev/null && return
  [[ -n $VOLUME_ID ]] || { echo "there is no block device $DEVICE"; return 1; }
  aws ec2 attach-volume --volume-id "$VOLUME_ID" --instance-id "$INSTANCE_ID" --device "${DEVICE:-/dev/sdf}"
  echo "attaching $VOLUME_ID"
  return 1
}

# Formats the blank volume of a new node. Any other volume must have the label of this node.
take_volume() {
  local device=$1 label found
  label=relevo-$NAME
  if is_blank "$device"; then
    [[ $STATE == new ]] || fail 3 "$device is empty, but $NAME already had data. Refused, because a node that lost" \
      'its votes could damage the cluster. Attach the right volume, or see docs/runbooks/volume-lost.md'
    say "$device is empty and $NAME is new; creating a file system"
    mkfs.ext4 -q -L "$label" "$device"
    return
  fi
  found=$(blkid -p -s LABEL -o value "$device" || true)
  [[ $found == "$label" ]] ||
    fail 4 "$device has the label '$found' instead of '$label'. Refused, because it belongs to another node"
}

# Blank means: no signature of a file system or a partition table, and only zero bytes at the beginning.
is_blank() {
  local status=0
  blkid -p "$1" >/dev/null 2>&1 || status=$?
  ((status == 2)) && cmp -s -n 65536 "$1" /dev/zero
}

mount_volume() {
  local device=$1
  sed -i "\\|[[:space:]]${DATA_ROOT}[[:space:]]|d" "$FSTAB"
  # nofail: a host without its volume still boots, so that an operator can log in. The service requires the mount.
  echo "$device $DATA_ROOT ext4 noatime,nofail,x-systemd.device-timeout=60 0 2" >>"$FSTAB"
  systemctl daemon-reload
  mount --fstab "$FSTAB" "$DATA_ROOT"
  say "$device is mounted at $DATA_ROOT"
}

# The marker file says whose data the volume has. The label is not enough, because two clusters may use the same names.
check_marker() {
  local own
  own="cluster=$CLUSTER node=$NODE_ID name=$NAME"
  if [[ -s $MARKER && ! -L $MARKER ]]; then
    [[ $(<"$MARKER") == "$own" ]] && return
    say "the volume belongs to: $(<"$MARKER")"
    if mountpoint -q "$DATA_ROOT"; then umount "$DATA_ROOT"; fi
    fail 4 "this host is: $own. Refused, because the volume belongs to another node"
  fi
  [[ $STATE != existing ]] || fail 5 "$MARKER is missing, but $NAME already had data. Refused; see docs/runbooks/volume-lost.md"
  # The directory belongs to the service, so root must not follow a link in it.
  rm -f "$MARKER"
  (set -o noclobber && echo "$own" >"$MARKER")
  sync -f "$DATA_ROOT"
}

check_data() {
  [[ $STATE == existing && ! -e $DATA_ROOT/data/identity.json ]] || return 0
  fail 5 "$DATA_ROOT/data has no identity.json, but $NAME already had data. Refused;" \
    'see docs/runbooks/volume-lost.md'
}
