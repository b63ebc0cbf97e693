// What readers ask about the main sections, in words that the text lacks or does not stress. The keys are the page
// and the heading. Synonyms and other forms of a word need not be listed.
export const TOPICS = {
  Relevo: {
    Relevo: 'overview introduction purpose, why a proxy, guarantees',
    'Try it': 'quick start, first example, demo of a failover',
    'Relevo, etcd or Consul?':
      'comparison, alternative to Redis, Consul or ZooKeeper, use cases, production',
  },
  'Getting started': {
    'Install and start':
      'first steps, download, run locally on a laptop, start a cluster, Node.js version, npm, hello world',
    'The prompt':
      'list of commands, help, look inside a node, simulate a failure or a partition, disconnect a node',
    'Stop the cluster, or start afresh':
      'empty store, throw away, clear or delete everything, all keys, restart, exit, keep data',
    'The dashboard': 'web interface, browser, see the cluster, watch an election, replay',
    'An election in slow motion':
      'who becomes the leader, how it is chosen, election timeout, step by step',
    'One service in each terminal': 'separate processes, manually',
    'Special systems':
      'operating system, Windows, Mac, Linux, supported platforms, npm start fails',
  },
  'Use Relevo from a program': {
    'Connect from Node.js, put and get':
      'example code, JavaScript API, program, store JSON, read and write a value',
    'Binary values, lists, timeouts and cancelling':
      'store images, files or blobs, search keys by prefix',
    'Linearizable and stale reads':
      'consistency, old or outdated value from a follower, read your writes',
    'Atomic updates':
      'transaction, counter, compare and swap, concurrent writes, race, several keys',
    'Locks and elections': 'distributed lock, one worker runs a job',
    'Errors and retries': 'timeout, duplicate write, applied twice, exactly once, idempotent',
    'Other languages': 'Java, Rust, Ruby, PHP, dotnet, programming language',
  },
  "Your team's settings": {
    'Staging and production': 'feature flags, shared configuration',
    'A rollout': 'zero downtime, rolling restart of replicas, canary',
    'Environment variables for any program': 'envconsul, restart after a change',
    'Files and shell scripts': 'confd, reload a configuration file',
    'Service discovery': 'register, health check',
  },
  'Data files': {
    'Data files':
      'where data is stored or saved, location, path, format, persistent, edit the files by hand',
  },
  Limits: {
    'Not tested': 'production ready, stable, mature, reliable',
    'Size and speed': 'maximum size of a value or a key, number of keys, capacity of data',
    'Disks and restores': 'lose data, lose a write',
  },
  Performance: {
    Speed: 'requests, reads and writes per second',
    Failover: 'how long an election takes, time, downtime',
    'How to size a host': 'hardware requirements, memory, disk space, instance size',
  },
  'Clients of etcd': {
    'Clients of etcd': 'etcdctl, compatible, drop-in replacement',
    'What differs from etcd': 'features that are not supported, missing',
  },
  'Set up production': {
    'Set up production': 'two proxies, redundancy, run as a service in the background',
  },
  'Operate a cluster': {
    'How many nodes to run': 'cluster size, single node, two, three, five, seven, fault tolerance',
    'What happens when a node fails':
      'leader, follower or proxy fails, new leader, failover, clients find the leader, lose data or writes, follower is behind or lags, comes back',
    'Deploy on your own servers': 'several machines, network, remote',
    'Check the cluster': 'status, is it running, who is the current leader, problem',
    Logs: 'log file, log level, debug output',
    'Add a node': 'join, grow, more nodes',
    'Replace a node': 'dead or broken server',
  },
  'Relevo on five EC2 instances': {
    'With one command':
      'deploy, how long it takes, AWS account, credentials, IAM permissions, region, availability zones, quota, ssh, VPC',
    'Stop the costs': 'price per month, cheap, budget, free tier, delete AWS resources, clean up',
    'Keep the cluster': 'instance type, second proxy, production on AWS',
  },
  'TLS and users': {
    'Enable TLS with certificates': 'secure the cluster, encrypt traffic and connections',
    'Users and roles': 'set a password, login, add a user, read-only access, restrict, secure',
  },
  'Back up, restore and undo': {
    'Make a backup': 'save a copy of the data, dump',
    'Undo a mistake': 'deleted or overwritten key, old value, roll back, who changed it',
    'Keep an archive': 'automatic backup, schedule, daily, nightly, point in time',
  },
  Runbooks: {
    Runbooks: 'troubleshooting, help, problem, stuck, node does not start',
    'Cannot connect': 'port in use, address in use, EADDRINUSE, ECONNREFUSED, unreachable',
    'Quorum lost': 'two nodes fail, cluster is unavailable, writes hang',
  },
  'Teach with Relevo': {
    'The course':
      'learn Raft, beginner, how elections and replication work, interactive, prerequisites of students',
    Lessons: 'playground, simulator, class offline, projector, slides, language, translation',
    'A plan for three classes':
      'lesson plan, syllabus, curriculum, university, lab, demo for students',
    'Grade the homework': 'solutions, automatic marks',
  },
};
