/**
 * Creates the data directory of a node, at its first start or from a backup. identity.json is written last. A directory
 * without that file counts as blank, so a first start that crashes can simply be repeated.
 */
import { term, type Vote } from '../../raft/index.js';
import { encodeIdentity, encodeVote } from '../metadata-files.js';
import { BEGINNING } from '../log/notes-and-headers.js';
import { IDENTITY, LOG, README, segmentPath, SNAPSHOTS, VOTE } from '../paths.js';
import { RULES } from '../rules.js';
import { newSegment } from '../log/segments.js';
import { performAll, type Steps } from '../disk/steps.js';
import type { ChainPosition } from '../log/log-state.js';
import type { DiskOperation, Identity } from '../types.js';
import { newFile, replaceFile } from '../disk/file-operations.js';

/** The content of README.txt, for people who look into the directory. */
const README_TEXT = `This is the data directory of one Relevo node. Everything in it is text.

  cat keys.txt                          the current keys and values
  grep -hE '"(put|delete)":' log/*      the writes of clients, also those in transactions
  grep -h '"leader":' log/*             the leader of each term
  relevo inspect                        the log in words; --follow shows new entries, --cluster compares the nodes

When all nodes are up to date, the first three print the same on each. Only a long log loses its oldest files to
a snapshot, on each node at its own time. An entry is a request: a write may have been refused, and one that
was sent again (same "session" and "seq") took effect once. npm start tests a failover by deleting the key
"\\u0000relevo\\u0000probe".

keys.txt        "# revision N", then "key = value" for each key. It is only for you: the node never reads it.
log/            the Raft log. The name of a file is the index of its first entry. The entries are equal on
                all nodes; the files are not, because of their first line and their notes.
  {"log":         the first line of a file
  {"note":        how far this node had synced its log, and which entries it knew to be committed
  {"index":       an entry. The field after "term" says what kind it is:
                    keys       "put": "modify": "delete": "txn": "range": "compact":
                    leaders    "no-op": "begin-epoch":   a new leader commits these, and says who it is
                    leases     "grant": "revoke": "expire-lease": "expire-keys": "expire-key":
                    sessions   "open-session": "close-session": "expire-session":   they make retries safe
                    users      "auth": "login": "expire-login":
                    cluster    "snapshot": "membership": "member": "change-member": "format": "alarm":
  {"cut":         in cut.json, while entries are being removed
snapshots/      the whole state after the entry that the name gives. Equal names have equal contents on all
                nodes. It is empty until the log has grown long, or writes have paused for five minutes.
  {"snapshot": {"state": {"end":   its first two lines, and its last
  {"key": {"key64":                a current key
  {"old":                          an earlier value of a key, or a deletion
  {"stamp":                        when revisions were written, and by whom
  {"session": {"lease": {"member": a session of a client, a lease, a node
  {"auth": {"user": {"role": {"login":   users and their rights
identity.json   {"identity": the ids of the cluster, of the node and of this directory
vote.json       {"vote": the current term, and the id of the node that this one voted for in it
committed.json  {"committed": a committed entry. If the log ends before it, a file is missing
lock.json       {"lock": the process that uses this directory, or used it last; it answers on lock-*.sock
addresses.json  the last IP addresses of other nodes, if they have host names
quarantine/     only if needed: files that recovery removed or another program changed, each with the reason

docs/files.md in Relevo's source has examples, and core/storage/FORMAT.md the exact format.

Change nothing here by hand: log, snapshot, identity and vote have checksums, and the node refuses to start
if one is wrong. Do not copy this directory to make a second node.
`;

/**
 * Creates the directory. `writeContents` writes an empty log by default. For a restore, `writeContents` also writes the
 * snapshot.
 */
export function* initialise(
  identity: Identity,
  vote: Vote,
  writeContents: () => Steps<void> = () => performAll(emptyLog(identity, BEGINNING)),
): Steps<void> {
  const readme = new TextEncoder().encode(README_TEXT);
  yield* performAll([
    { op: 'make-directory', path: '.' },
    { op: 'make-directory', path: LOG },
    { op: 'make-directory', path: SNAPSHOTS },
    ...newFile(README, readme),
  ]);
  yield* writeContents();
  yield* performAll([
    { op: 'sync-directory', path: LOG },
    { op: 'sync-directory', path: SNAPSHOTS },
    ...replaceFile(VOTE, encodeVote({ owner: identity, vote }), '.', RULES),
    ...replaceFile(IDENTITY, encodeIdentity(identity), '.', RULES),
  ]);
}

/**
 * Makes the directory of a node without data blank, so that it can be initialised for another cluster. The vote is
 * reset first, because recovery reports damage if it finds a term above 0 without identity.json.
 */
export function* forget(identity: Identity): Steps<void> {
  const vote = { term: term(0), votedFor: null };
  yield* performAll([
    ...replaceFile(VOTE, encodeVote({ owner: identity, vote }), '.', RULES),
    { op: 'remove', path: IDENTITY },
    { op: 'sync-directory', path: '.' },
  ]);
}

/** Replaces identity.json before the node runs. */
export function replaceIdentity(identity: Identity): Steps<void> {
  return performAll(replaceFile(IDENTITY, encodeIdentity(identity), '.', RULES));
}

/** Returns the operations that create a log whose first entry follows `after`. */
export function emptyLog(identity: Identity, after: ChainPosition): readonly DiskOperation[] {
  const { header, segment } = newSegment(identity, after);
  return newFile(segmentPath(segment.first), header);
}
