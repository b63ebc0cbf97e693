#!/usr/bin/env bash
# Stops Relevo on this host, and removes its programs, units, settings and certificates: remove.sh [--delete-data]
# Without the option, the data and its owner stay, and the next installation continues with them.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd -P)
# shellcheck source=lib/say.sh
. "$here/lib/say.sh"
# shellcheck source=lib/software.sh
. "$here/lib/software.sh"
# shellcheck source=lib/data.sh
. "$here/lib/data.sh"
# shellcheck source=lib/settings.sh
. "$here/lib/settings.sh"

main() {
  local unit
  [[ $* == '' || $* == --delete-data ]] || fail 2 'usage: install.sh remove [--delete-data]'
  for unit in "$UNITS"/relevo-*.service; do
    [[ -e $unit ]] || continue
    systemctl disable -q --now "${unit##*/}"
    rm -rf "$unit" "$unit.d"
  done
  systemctl daemon-reload
  rm -rf "$HOME_OF_RELEASES" "$SETTINGS" "$COMMAND" "$COMMAND-dashboard"
  if [[ -e $DATA_ROOT && $* == '' ]]; then
    say "Relevo is removed. Its data is still in $DATA_ROOT; to delete it: sudo bash install.sh remove --delete-data"
    return
  fi
  if mountpoint -q "$DATA_ROOT"; then find "$DATA_ROOT" -mindepth 1 -delete; else rm -rf "$DATA_ROOT"; fi
  # The user relevo-archive stays, like its archive. Otherwise a new user could get its id, and own those files.
  if id relevo >/dev/null 2>&1; then userdel relevo; fi
  say 'Relevo is removed, and this host has none of its data'
}

main "$@"
