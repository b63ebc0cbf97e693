#!/usr/bin/env bash
# restore.sh URL: makes this stopped node the first one of a new cluster, with the data of a backup.
# restore.sh --join: prepares any other stopped node to join that cluster. Both keep the old data on the volume.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd -P)
# shellcheck source=lib/say.sh
. "$here/lib/say.sh"
# shellcheck source=lib/configuration.sh
. "$here/lib/configuration.sh"
# shellcheck source=lib/software.sh
. "$here/lib/software.sh"
# shellcheck source=lib/volume.sh
. "$here/lib/volume.sh"
# shellcheck source=lib/settings.sh
. "$here/lib/settings.sh"
# shellcheck source=lib/restore.sh
. "$here/lib/restore.sh"

main() {
  [[ $# == 1 && ($1 == --join || $1 == s3://?*) ]] || fail 2 'usage: restore.sh s3://BUCKET/FILE | --join'
  read_configuration
  is_node || fail 2 "this host is a $ROLE, but only nodes have data"
  if systemctl is-active -q relevo-node.service; then fail 1 'relevo-node is running; stop it on every host first, and run this script again'; fi
  if [[ $1 == --join ]]; then
    STATE=joining write_settings
    sync -f "$SETTINGS"
    set_data_aside
  else
    aws s3 cp --only-show-errors "$1" - | replace_data -
  fi
  say "$NAME is ready for its start"
}

main "$@"
