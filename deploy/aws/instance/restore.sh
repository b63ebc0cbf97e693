#!/usr/bin/env bash
# restore.sh URL CLUSTER_NAME: makes this node a member of a new cluster that starts with the data of a backup.
# Run it on every node and proxy with the same arguments, while none of them runs. The old data is kept beside the new
# data. The cluster gets a new id, so a forgotten node cannot bring in old data.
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
  local url=${1:-} new_name=${2:-} unit others
  [[ $# == 2 && $new_name =~ ^[a-z][a-z0-9-]{0,30}$ ]] || fail 2 'usage: restore.sh URL CLUSTER_NAME'
  read_configuration
  [[ $CLUSTER_NAME != "$new_name" ]] || fail 2 "the cluster already has the name $new_name; choose a new name for the restored one"
  unit=$(unit_of_role)
  [[ -n $unit ]] || fail 2 "this host is a $ROLE, but only nodes and proxies can be restored"
  if systemctl is-active -q "$unit"; then fail 1 "$unit is running; stop it on every host first, and run this script again"; fi
  if is_node; then
    aws s3 cp --only-show-errors "$url" - | replace_data - --cluster-name "$new_name"
  fi
  others=$(sed '/^CLUSTER_NAME=/d' "$CONFIGURATION")
  printf '%s\n' "$others" "CLUSTER_NAME=$new_name" | write_file "$CONFIGURATION" 0644
  read_configuration
  if is_node; then STATE=$(sed -n 's/^CLUSTER_STATE=//p' "$SETTINGS/relevo-node/.env"); fi
  write_settings
  sync -f "$SETTINGS"
  say "$NAME now belongs to $new_name; start $unit after you have restored all hosts"
}

main "$@"
