# shellcheck shell=bash
# Gives a stopped node the data of a backup or an archive, or empties it to join a restored one, for bootstrap.sh.

# replace_data SOURCE OPTIONS...: the arguments are those of relevo restore.
# The new data is written beside the old data, which is moved aside only after that has succeeded.
# The body is a subshell, because of its trap and its directory.
replace_data() (
  work=$DATA_ROOT/restoring data=$DATA_ROOT/data
  rm -rf "$work"
  mkdir -m 0700 "$work"
  trap 'rm -rf "$work"' EXIT
  target=$work/data
  # A mount point can't be renamed.
  if mountpoint -q "$data"; then target=$data; fi
  # The .env of this directory has the quota of the node. /tmp may be in memory, so it is not used for copies.
  cd "$SETTINGS/relevo-node" || exit
  output=$(TMPDIR=$work "$COMMAND" restore "$1" "$target" "${@:2}") ||
    fail 1 "the restore has failed; the data of this host is unchanged, and the node was not started"
  sed -e "s|^$target:|$data:|" -e '/^next: /d' <<<"$output"
  chown -hR relevo:relevo "$target"
  if [[ $target != "$data" ]]; then
    set_data_aside
    mv -T "$target" "$data"
  fi
  sync -f "$data"
)

# Leaves the node without data, and deletes nothing.
set_data_aside() {
  local data=$DATA_ROOT/data old
  [[ -e $data ]] || return 0
  old=$DATA_ROOT/before-restore-$(date -u +%Y%m%dT%H%M%SZ)
  if mountpoint -q "$data"; then
    mkdir -m 0700 "$old"
    find "$data" -mindepth 1 -maxdepth 1 ! -name lost+found -exec mv -t "$old" {} +
  else
    mv -T "$data" "$old"
  fi
  sync -f "$old"
  say "the old data is now in $old"
}
