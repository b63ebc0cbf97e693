# shellcheck shell=bash
# Prepares and checks the folder that holds the data of a node, for bootstrap.sh. A node that restarts without its data
# has lost its vote and its log, so it could vote twice in a term.

readonly DATA_ROOT=${RELEVO_DATA_ROOT:-/var/lib/relevo}
# It says whose data this is. relevo-node.service does not start without it, for example if a volume is not mounted.
readonly MARKER=$DATA_ROOT/VOLUME

prepare_data_root() {
  mkdir -p "$DATA_ROOT"
  # A restore brings the data of a new cluster, so the old data may be missing.
  if [[ $STATE == existing && -z $RESTORE ]]; then
    [[ -s $MARKER && ! -L $MARKER ]] || refuse_lost_data "$MARKER is missing"
    [[ -e $DATA_ROOT/data/identity.json ]] || refuse_lost_data "$DATA_ROOT/data has no identity.json"
  fi
  if [[ ! -s $MARKER || -L $MARKER ]]; then write_marker; fi
  # Recursive, because a manual start leaves files of another user, and the user relevo may have another id on a new
  # host. A running node may delete a file meanwhile.
  chown -fhR relevo:relevo "$DATA_ROOT" || true
  chown relevo:relevo "$DATA_ROOT"
  chmod 0750 "$DATA_ROOT"
}

# refuse_lost_data REASON
refuse_lost_data() {
  fail 5 "$1, but $NAME already had data. It must not start empty. Mount its volume, or replace the node: see docs/operate.md#replace-a-node"
}

write_marker() {
  # The directory belongs to the service, so root must not follow a link in it.
  rm -f "$MARKER"
  (set -o noclobber && echo "node=$NODE_ID" >"$MARKER")
  sync -f "$DATA_ROOT"
}

# Prints the id of the node whose data this host has; nothing if it has none.
marked_id() {
  if [[ -r $MARKER ]]; then sed -n 's/.*node=\([0-9]*\).*/\1/p' "$MARKER"; fi
}
