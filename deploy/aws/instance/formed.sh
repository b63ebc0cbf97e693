#!/usr/bin/env bash
# Waits, without a time limit, until this node is part of a cluster that has a leader.
# Then records outside the data directory that the node is no longer new. From then on it founds no cluster,
# and install.sh refuses it without its data.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd -P)
# shellcheck source=lib/say.sh
. "$here/lib/say.sh"
# shellcheck source=lib/configuration.sh
. "$here/lib/configuration.sh"
# shellcheck source=lib/settings.sh
. "$here/lib/settings.sh"

read_configuration
readonly DOT_ENV=$SETTINGS/relevo-node/.env

until answers "$(http_port)" /readyz; do sleep "${RELEVO_RETRY_SECONDS:-2}"; done
sed 's/^CLUSTER_STATE=.*/CLUSTER_STATE=existing/' "$DOT_ENV" | write_file "$DOT_ENV"
sed 's/^STATE=.*/STATE=existing/' "$CONFIGURATION" | write_file "$CONFIGURATION" 0644
say "$NAME has joined $CLUSTER_NAME; its state is now existing"
