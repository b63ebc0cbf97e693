#!/usr/bin/env bash
# on-node-24.sh COMMAND...: runs the command with Node 24 first on the PATH. Clusters start their nodes and proxies with
# the Node of the program that starts them, so these use it too. Exit status 77 if this machine can't get Node 24.
set -euo pipefail

if [[ $(node --version) != v24.* ]]; then
  # The package has the program itself.
  package=node-$(node --print 'process.platform + "-" + process.arch')
  folder=$(cd "$(dirname "$0")/../.." && pwd)/results/node-24
  export PATH=$folder/node_modules/$package/bin:$PATH
  [[ -x $folder/node_modules/$package/bin/node ]] ||
    npm install --loglevel=error --no-save --no-audit --no-fund --prefix "$folder" "$package@24" || true
  hash -r
fi
if [[ $(node --version) != v24.* ]]; then
  echo 'NOT RUN: this machine has no Node 24, and npm could not install it'
  exit 77
fi
echo "Node $(node --version)"
exec "$@"
