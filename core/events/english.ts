/**
 * The code and the English template of every phrase (see phrase.ts). Logs and traces use these texts. The dashboard has
 * the same codes in Spanish and French (dashboard/src/texts/events.ts).
 *
 * In a template, `{name}` is a number or a text that is never translated, and `{Name}` is another phrase.
 * A node appears as `#` and its id. A sentence without a subject is about the node or proxy that reports it.
 */
export const ENGLISH = {
  // Building blocks.
  verbatim: '{text}',
  list: '{First}; {Second}',
  'of-node': '#{node} {Fact}',
  'of-proxy': 'proxy: {Fact}',
  'one-entry': 'entry {first}',
  'several-entries': 'entries {first} to {last}',
  'one-request': '{count} request',
  'several-requests': '{count} requests',
  position: 'term {term}, index {index}',
  leader: 'leader',
  follower: 'follower',
  candidate: 'candidate',
  'pre-candidate': 'pre-candidate',
  learner: 'learner',

  // Raft: how a voter answers, and why.
  'pre-vote-granted': 'would vote for #{node}: I hear no leader, and {Reason}',
  'pre-vote-refused': 'refuses its pre-vote to #{node}: {Reason}',
  'pre-vote-withdrawn':
    'lets #{node} campaign first, because both ask for pre-votes at the same time',
  'vote-ignored': 'ignores the vote request of #{node}: {Reason}',
  'vote-refused': 'refuses its vote to #{node}: {Reason}',
  'vote-granted': 'votes for #{node} in term {term}: {Reason}',
  'both-logs-empty': 'both logs are empty',
  'candidate-log-empty': 'its log is empty',
  'voter-log-empty': 'my log is empty',
  'log-older': 'its last entry ({Candidate}) is older than mine ({Voter})',
  'log-up-to-date': 'its last entry ({Candidate}) is not older than mine ({Voter})',
  'already-voted': 'it has voted for {candidate} in term {term}',
  'term-has-leader': '#{node} leads in term {term}',
  'waits-for-data': 'it has no data yet, and others may have some',
  'older-term': 'its term {term} is older than mine, {ownTerm}',
  'voter-leads': 'I lead',
  'some-leader-alive': 'I hear from a leader',
  'leader-alive': 'I hear from the leader, #{node}',

  // Raft: campaigns.
  'pre-vote-started': 'asks for pre-votes: {Reason}',
  'leader-disconnected': 'the connection to the leader is lost',
  'election-timeout': 'its election timer has expired',
  'heartbeat-late': "the leader's heartbeat is late by more than {ms} ms",
  'election-started': 'asks for votes in term {term}: {Reason}',
  'transfer-from-leader': 'its leader transfers the leadership to it',
  'transfer-from': '#{node} transfers the leadership to it',
  'pre-vote-won': '{voters} would vote for it',
  'no-campaign': 'does not campaign: {Reason}',
  'installing-snapshot': 'a snapshot is about to take the place of its log',
  'log-incomplete': 'its disk lost entries up to {index}, which it had confirmed',
  'no-data': 'it has no data yet',
  'not-a-voter': 'it has no vote',
  'election-won': 'leads in term {term} by the votes of {voters} ({count} of {total})',
  'role-ended': 'stops being {Role}: {Reason}',
  'newer-term': 'sees term {term} of #{node}: mine is {ownTerm}',

  // Raft: replication, reads and snapshots.
  'old-leader-refused':
    'refuses a message of #{node}, which led in term {term}: this is term {ownTerm}',
  'entries-refused': 'refuses the entries of #{node} after ({Previous}): {Reason}',
  'log-ends': 'my log ends at {index}',
  'term-differs': 'my entry there is of term {term}',
  'log-truncated':
    'cuts its log from entry {index} of term {term} on: the leader has one of term {leaderTerm} there',
  probing:
    'searches for the last entry that #{node} shares: #{node} refused the entries after {refusedIndex}, and {Hint}; now from entry {nextIndex} on',
  'has-no-entry': 'has none',
  'has-entry': 'has ({Position})',
  'commit-delayed':
    'does not commit entry {index}, which a quorum has: it is of term {term}, and only entries of term {ownTerm} count',
  'first-commit': 'commits entry {index} and all before it',
  'reads-delayed': 'delays reads until it has committed an entry of its term',
  'reads-cancelled': 'cancels its reads: {leader} has not answered for an election timeout',
  'invalid-message': 'ignores a {type} of #{node}: {flaw}',
  'invalid-acknowledgement':
    'ignores #{node}, which acknowledges entry {index}: its own log ends at {lastIndex}',
  'sending-snapshot':
    'sends its snapshot {index} to #{node}, which needs entry {nextIndex}, before its first entry in memory',
  'receiving-snapshot':
    'receives the snapshot {index} ({bytes} bytes): its log ends at {lastIndex}',
  'snapshot-received': 'has installed the snapshot {index}',

  // Raft: the end of a leadership.
  'clock-outvoted': 'has a wrong clock, so #{node} should lead; correct the time of this host',
  'not-ready-to-lead': 'still applies its log, and another voter is ready to lead',
  'transfer-started': 'transfers the leadership to #{node}',
  'transfer-failed': 'does not transfer the leadership: {detail}',
  'steps-down': 'steps down: {Reason}',
  'disk-slow': 'its disk does not keep up',
  'disk-slow-no-transferee': 'its disk does not keep up, and no other voter answers',
  'quorum-lost': 'it has not heard from a quorum for an election timeout',
  'not-a-member': 'it is not a member any more',

  // Reports of a node.
  role: 'is {Role} in term {term}',
  'role-without-leader': 'is {Role} in term {term}, and knows no leader',
  'role-with-leader': 'is {Role} in term {term}, led by #{leader}',
  voters: 'knows the voters {voters}',
  'voters-and-learners': 'knows the voters {voters}, learners {learners}',
  'membership-refused': 'membership: {detail}',
  'snapshot-saved': 'snapshot of index {index} saved, {bytes} bytes',
  'snapshot-installed': 'snapshot of index {index} installed, {bytes} bytes',
  'snapshot-damaged': 'the snapshot of index {index} did not verify: {detail}',
  'snapshot-failed':
    'snapshot failed at entry {index}: {detail} · this is a bug, but no data is lost; see docs/runbooks.md#unreadable-entry',
  recovered: 'recovered its log up to entry {last}, and its snapshot up to entry {applied}',
  'recovered-with-repairs':
    'recovered its log up to entry {last}, and its snapshot up to entry {applied}; {detail}',
  'write-unknown': 'cannot tell whether a pending write will be committed: {code}',
  'write-refused': 'refuses a request: {code}',
  'request-error': 'a request has ended with an unexpected error',
  'command-refused':
    'command refused: {detail} · this is a bug, but no data is lost; see docs/runbooks.md#unreadable-entry',
  'no-disk-space':
    'disk full: {detail} · free some space, and the node takes part again by itself; until then it answers only stale reads',
  'disk-failed': 'disk failed: {detail}',
  'unreadable-entry': 'unreadable entry: {detail}',
  'state-differs': 'state differs: {detail}',
  'was-paused': 'has not run for {seconds} s: its process or its host was paused or overloaded',
  'state-agrees': 'its data no longer differs from that of other nodes',
  'entries-lost':
    'its disk lost the entries {first} to {last}, which were safely on it: an older copy of the directory was restored, or the drive confirmed what it never wrote · the leader sends them again; check the drive, and never start a node from a copy of its directory',

  // The write path and the read path. `{key}` is empty unless authentication is known to be disabled.
  'entry-sent':
    'entry {index} (term {term}): {operation} {key} · appended, not committed · sent to {nodes}',
  'entry-unsent':
    'entry {index} (term {term}): {operation} {key} · appended, not committed · to be sent when a follower is ready',
  'entry-appended': 'entry {index} (term {term}): {operation} {key} · appended, not committed',
  'entry-appended-late':
    'entry {index} (term {term}): {operation} {key} · appended, already committed',
  'entry-acknowledged': 'entry {index} acknowledged by #{node}',
  'entry-committed': 'entry {index} committed: on disk at {nodes} ({count} of {total})',
  'entry-applied': 'entry {index} committed and applied',
  'entry-discarded': 'entry {index} (term {term}): {operation} {key} · discarded',
  'entry-duplicate':
    'entry {index} is committed, but changes nothing: it is a retry of an earlier write',
  'entry-without-effect': 'entry {index} is committed, but changes nothing: {code}',
  'read-answered':
    'answers {operation} {key} as of entry {index}, confirmed as current (read index)',
  'parallel-read-answered':
    'answers {operation} {key} as of entry {index}; the proxy checks it with the leader',
  'stale-read-answered': 'answers {operation} as of entry {index}: the client allows a stale read',

  // Catching up.
  replaying: 'replays its log, and is at entry {index} of {last}; it cannot serve yet',
  'replay-ended': 'has ended its replay after {seconds} s',
  'follower-behind':
    'has found that #{node} had the log only up to entry {index}: it gets {Entries}',
  'follower-caught-up': 'sees that #{node} has caught up, at entry {index}',
  'catching-up': 'lacks the entries from {first} on, and gets them from #{leader}',
  'caught-up': 'has caught up: it got {Entries}',

  // The proxy: health.
  'node-healthy': '#{node} is healthy',
  'node-lost': '#{node} is lost: {detail}',
  'node-silent': '#{node} is silent: its connection is open, but nothing arrives',
  'node-stalled': '#{node} runs, but leaves requests unanswered',
  'node-stopping': '#{node} is stopping',
  'node-stopped': '#{node} has stopped',
  'node-behind': '#{node} is catching up',
  'node-without-leader': '#{node} runs, but knows no leader',
  'node-without-contact': '#{node} waits for its leader to confirm that it is current',
  'node-without-quorum': '#{node} believes that it leads, but no majority answers it',
  'node-refused': '#{node} is refused by other nodes · its own log says why',
  'node-problem': '#{node} has a problem: {detail}',
  'reaches-no-node': 'reaches no node · clients may try another proxy',
  'sees-no-leader':
    'has seen no leader for longer than an election takes · clients may try another proxy',
  'serves-again': 'withdraws its advice to try another proxy',
  'writes-lost':
    'the cluster has lost writes: it answered at revision {revision} after it had committed revision {committed}, so the proxy serves no keys · keep all data directories, and see docs/runbooks.md#writes-lost',

  // The proxy: routes and the queue.
  'leader-known': '#{leader} leads in term {term}, and gets the writes',
  'leader-unknown': 'has no leader to send writes to · requests will wait',
  'leader-unreachable': 'cannot reach the leader, #{leader} · tries to send writes through #{node}',
  readers: 'reads go to {nodes}',
  'no-readers': 'has no node for reads',
  holding: 'holds {Requests} until there is a leader',
  released: 'releases {Requests} after {ms} ms',
  'taken-back': 'takes {Requests} back from #{node}: {Reason}',
  'retry-lost': 'its connection is closed',
  'retry-silent': 'it is silent',
  'retry-unhealthy': 'it is not healthy',
  'retry-unanswered': 'it has not answered in time',
  'retry-deposed': 'another node gets the writes now',

  // The proxy: the result of a request.
  'request-served': '{operation} {key} → #{node} ({Role}) · {ms} ms',
  'request-slow': '{operation} {key} → #{node} ({Role}) · {ms} ms, which is slow',
  'request-held':
    '{operation} {key} → #{node} ({Role}) · {ms} ms · waited {waitedMs} ms in the queue',
  'request-retried':
    '{operation} {key} → #{node} ({Role}) · {ms} ms · attempt {attempts}, sent after {waitedMs} ms',
  'session-ended': '{operation} must be sent again in a new session',
  'request-refused': '{operation} is refused: {code}',
  'request-not-done': '{operation} has failed after {ms} ms, and changed nothing: {code}',
  'request-unknown': '{operation} has an unknown outcome after {ms} ms: {code}',

  // Summaries of the events that had no lines of their own.
  'summaries-begin': 'has too many {topic} lines · only summaries follow, until the traffic pauses',
  'entry-summary':
    'in the last {seconds} s, further entries appended: {count} · committed up to entry {index}',
  'answered-summary': 'in the last {seconds} s, further reads answered: {count}',
  'write-summary': 'in the last {seconds} s, further writes: {count} ({counts})',
  'read-summary': 'in the last {seconds} s, further reads: {count} ({counts})',
  'slow-summary': 'in the last {seconds} s, requests that took over a second: {count} ({counts})',
  'refused-summary': 'in the last {seconds} s, further refused requests: {count} ({counts})',
  'failed-summary': 'in the last {seconds} s, further failed requests: {count} ({counts})',

  // Processes.
  'process-up': 'runs',
  'process-down': 'is down',
  'process-paused': 'is paused',
  exited: 'has exited',
  'start-refused': 'refuses to start: {detail}',
  'connection-refused': 'refuses the connection of #{node}: its disk was wiped or swapped',
  unreachable: 'does not answer the proxy',
  'needs-restart': '#{node} must be restarted: {detail}',

  // Injected faults.
  'disk-stalls': 'has a disk that does not respond',
  'disk-full': 'has a full disk',
  'disk-fails': 'has a disk that fails',
  'disk-works': 'has a working disk again',
  'cut-from-clients': 'sends nothing to proxies and clients',
  'cut-from-node': 'sends nothing to #{node}',
  'isolated-from-all': '#{node} is isolated from all others',
  'isolated-from': '#{node} is isolated from {peers}',
  'cannot-send-to-all': '#{node} cannot send to any node',
  'cannot-send-to': '#{node} cannot send to {peers}',
  'cannot-receive-from-all': '#{node} cannot receive from any node',
  'cannot-receive-from': '#{node} cannot receive from {peers}',
  'message-loss': "{percent} % of Raft's messages are lost",

  // What an action of the user has done.
  killed: 'is killed',
  'power-lost': 'loses power',
  started: 'is started',
  resumed: 'is resumed',
  'stop-requested': 'is asked to stop',
  wiped: 'has a new, empty disk',
  healed: 'all faults are removed',
  'timeout-requested': 'has its election timer set to zero',
  'transfer-requested': 'gets the request to transfer the leadership to #{node}',
  'link-cut': 'the link from #{from} to #{to} is cut',
  'link-restored': 'the link from #{from} to #{to} is restored',
  isolated: 'is isolated from all other nodes',
  'message-dropped': 'a message from #{from} to #{to} is lost',
  'network-changed': 'messages take {ms} ms ± {jitter} %, and {Loss}',
  joins: 'joins the cluster, first as a learner',
  leaves: 'leaves the cluster',
  'switched-off': 'is switched off, because it is no longer a member',
  'timers-aligned': 'all election timers expire in {ms} ms',
  'timers-aligned-with-leader':
    'all election timers expire in {ms} ms, unless the leader restarts them',

  // What the user has asked a running cluster to do.
  'dashboard-action': 'command from the dashboard: {Action}',
  'dashboard-action-failed': 'dashboard: {Action} failed: {detail}',
  'request-via-proxy': '{type} {key} through the proxy',
  'request-at-node': '{type} {key} at #{node}',
  'do-kill': 'kill #{node}',
  'do-stop': 'stop #{node}',
  'do-start': 'start #{node}',
  'do-pause': 'pause #{node}',
  'do-resume': 'resume #{node}',
  'do-isolate': 'isolate #{node}',
  'do-remove-node': 'remove #{node}',
  'do-add-node': 'add a node',
  'do-expire': 'expire the election timer of #{node}',
  'do-transfer': 'transfer the leadership to #{node}',
  'do-cut': 'cut the link from #{from} to #{to}',
  'do-heal-link': 'restore the link from #{from} to #{to}',
  'do-break-disk': 'break the disk of #{node}',
  'do-repair-disk': 'repair the disk of #{node}',
  'do-heal': 'remove all faults',

  // Why the playground refuses an action.
  'no-such-node': 'there is no node {node}',
  'not-running': 'the node is not running',
  'already-in-state': 'the node is already {state}',
  'disk-unchanged': 'its disk already has the state "{state}"',
  'not-paused': 'the node is not paused',
  'still-paused': 'the node is paused; resume or kill it first',
  'still-starting': 'the node is still starting; wait, or kill it',
  'still-running': 'the node is running; stop or kill it first',
  'no-faults': 'there are no faults',
  'no-election-timer': 'the leader has no election timer',
  'too-few-timers': 'fewer than two election timers are running',
  'no-leader': 'there is no leader',
  'link-to-itself': 'a link needs two different nodes',
  'link-already-cut': 'the link is already cut',
  'link-not-cut': 'the link is not cut',
  'message-arrived': 'the message has already arrived',
  'message-reliable': 'only Raft messages can be dropped; other messages use reliable streams',
  'network-unchanged': 'the network is like this already',
  'too-many-nodes': 'the maximum is {count} nodes',
  'no-spare-node': 'this playground cannot have more new nodes; start a new one',
  'last-voter': 'it is the only voting node',
  'membership-changing': 'a membership change is in progress; wait until it is complete',

  // Warnings about the settings of the playground.
  'timeout-too-short':
    'the election timeout must be at least {ms} ms, which is {count} heartbeats: otherwise followers replace a healthy leader',
  'elections-impossible':
    'an answer takes {ms} ms, longer than any election timeout: no node can win an election',
  'elections-unreliable': 'answers may take longer than the election timeout: elections often fail',
  'elections-slow': 'most messages need several attempts: elections take long',

  // Calls in the playground, and their results.
  set: 'set {key} = {value}',
  'set-if-absent': 'set {key} = {value} if the key does not exist',
  'set-if-equal': 'set {key} = {value} if the value is {expected}',
  get: 'get {key}',
  'stale-get': 'stale get {key}',
  delete: 'delete {key}',
  'call-to-proxy': 'call {call}: {Request}, sent to the proxy',
  'call-to-node': 'call {call}: {Request}, sent to #{node}',
  'call-answered': 'call {call}, {Request}: {Result}, answered by #{node} at revision {revision}',
  'call-failed': 'call {call}, {Request}: {Failure}',
  done: 'done',
  'no-such-key': 'no such key',
  'condition-false': 'the condition was false',
  'not-done-no-leader': 'not done, because there is no leader',
  'not-done-timeout': 'not done in time',
  'not-done': 'not done ({code})',
  refused: 'refused ({code})',
  unknown: 'unknown outcome ({code})',

  // Violated safety properties. The part of a code after `property:` is the name that the checkers use.
  violated: 'violated property: {Violation}',
  violation: '{Property}: {detail}',
  'property:InvariantBroken': 'a node has found a contradiction in its own state, and stops',
  'property:acknowledged means committed':
    'a write must be committed before the client gets its answer',
  'property:commit durability': 'a committed entry must be on the disks of a majority',
  'property:commit of the own term': 'a leader must count copies only for entries of its own term',
  'property:one vote a term': 'a node must vote only once in a term',
  'property:durable is on disk': 'an entry must be on disk before it counts as durable',
  'property:durable stays durable': 'a durable entry must survive a restart',
  'property:elected by a majority': 'a leader must have the votes of a majority',
  'property:election safety': 'a term must have at most one leader',
  'property:equal state': 'all nodes must have the same data',
  'property:leader completeness': 'a leader must have all committed entries',
  'property:log matching': 'two logs that share an entry must be equal up to it',
  'property:monotonic': 'a node must apply only committed entries, and never go back',
  'property:state machine safety': 'all nodes must commit the same entries',
} as const;
