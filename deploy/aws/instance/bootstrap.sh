#!/usr/bin/env bash
# Sets up this host with the release that contains this script. install.sh starts it, with its own arguments.
# They become /etc/relevo/instance.conf (lib/configuration.sh). A second run changes nothing.
# Exit status: 0 the service runs; 1 something failed; 2 wrong arguments; 5 the node had data, and it is missing;
# 6 the service does not start.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd -P)
# shellcheck source=lib/say.sh
. "$here/lib/say.sh"
# shellcheck source=lib/configuration.sh
. "$here/lib/configuration.sh"
# shellcheck source=lib/software.sh
. "$here/lib/software.sh"
# shellcheck source=lib/data.sh
. "$here/lib/data.sh"
# shellcheck source=lib/settings.sh
. "$here/lib/settings.sh"
# shellcheck source=lib/arguments.sh
. "$here/lib/arguments.sh"
# shellcheck source=lib/restore.sh
. "$here/lib/restore.sh"
# shellcheck source=lib/archive.sh
. "$here/lib/archive.sh"

release=$(cd "$here/.." && pwd -P)
CERTIFICATES='' NEW_ARCHIVE_ENV='' NEW_SETTINGS='' REPLACES_DATA='' RESTORE='' RESTORE_OPTIONS=()
[[ $(id -u) == 0 ]] || fail 1 'this script needs root; run it with sudo'
refuse_other_release "$release"
configure "$@"
read_configuration

install_node
make_user relevo
use_release "$release"
if is_node; then prepare_data_root; fi
if [[ $TLS == on ]]; then copy_certificates "$CERTIFICATES"; fi
write_settings "$NEW_SETTINGS"
write_archive_settings "$NEW_ARCHIVE_ENV"
# This comes before the units, so that a reboot after a failed restore does not start an empty node.
if [[ -n $RESTORE ]]; then
  replace_data "$RESTORE" "${RESTORE_OPTIONS[@]}"
  if [[ $NODES == *,* ]]; then say 'do not restore the other nodes: install them as usual, and add --replace-data if they have data'; fi
elif [[ -n $REPLACES_DATA ]]; then
  set_data_aside
fi
install_units
# After a power cut a new unit could be empty, and systemd ignores an empty one.
sync -f "$UNITS" "$SETTINGS" "$HOME_OF_RELEASES"
for_each_service start_service
print_versions
for_each_service wait_for_service
set_up_archive
