#!/bin/sh
# Lets a real etcd write a snapshot for the tests: make-fixture.sh FOLDER_OF_ETCD_AND_ETCDCTL FILE.gz
set -eu
bin=$1 output=$2 folder=$(mktemp -d)
"$bin/etcd" --data-dir "$folder/data" --bcrypt-cost 4 2> "$folder/log" &
trap 'kill $!; wait; rm -r "$folder"' EXIT
ctl() { ETCDCTL_API=3 "$bin/etcdctl" "$@" > /dev/null; }
post() { curl -fsS -o /dev/null "127.0.0.1:2379/v3/$1" -d "$2"; }
until ctl endpoint health 2> /dev/null; do sleep 1; done

post lease/grant '{"ID": "9223372036854775807", "TTL": 3600}'
post lease/grant '{"ID": "-5", "TTL": 7200}'
# Revisions 2 to 5.
ctl put kept 1
ctl put kept 2
ctl put gone early
ctl del gone
# 6: enough keys for a tree with a branch.
{ echo; for n in $(seq 100 219); do echo "put many/$n value-of-$n"; done; echo; echo; } | ctl txn
# 7 and 8, which is compacted.
ctl put z 1
printf '\ndel z\nput kept 3\n\n\n' | ctl txn
# 9 to 13.
printf '\nput b 1\nput a 1\ndel many/100\n\n\n' | ctl txn
ctl put --lease 7fffffffffffffff a 2
post kv/put '{"key": "/wA=", "value": "gAo=", "lease": "-5"}'
head -c 70000 /dev/zero | tr '\0' x | ctl put large
ctl del b
ctl compact --physical 8

ctl user add root:secret
ctl user grant-role root root
ctl user add zoë:other
ctl user add by-certificate --no-password
ctl role add app
ctl role grant-permission app read --prefix many/
ctl role grant-permission app readwrite a
ctl user grant-role zoë app
ctl auth enable
ctl --user root:secret snapshot save "$folder/snapshot"
gzip -9n < "$folder/snapshot" > "$output"
