#!/usr/bin/env bash
# on-node.sh NODE NPM COMMAND...: runs the command with these releases of Node and npm first on the PATH.
# Clusters start their processes with the Node of the program that starts them, so these use it too.
# Exit status 77 if npm can't get the releases.
set -euo pipefail

# The package has the program itself.
package=node-$(node --print 'process.platform + "-" + process.arch')
folder=$(cd "$(dirname "$0")/../.." && pwd)/results/node-$1-npm-$2
if [[ ! -e $folder/installed ]]; then
  if ! npm install --loglevel=error --no-save --no-audit --no-fund --prefix "$folder" "$package@$1" "npm@$2" >&2; then
    echo "NOT RUN: npm could not install Node $1 with npm $2"
    exit 77
  fi
  touch "$folder/installed"
fi
export PATH=$folder/node_modules/$package/bin:$folder/node_modules/.bin:$PATH
echo "Node $(node --version), npm $(npm --version)" >&2
[[ $(node --version) == v$1* ]]
shift 2
exec "$@"
